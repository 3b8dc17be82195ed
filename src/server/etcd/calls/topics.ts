// What the members of the server ask each other outside the log. The numbers travel between releases.

export const ServerTopic = {
  /** The alarms of all members: see `alarm-board.ts`. */
  alarms: 64,
} as const;
