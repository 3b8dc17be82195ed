// How many commands the leader may put into one slot, judging by how long they have lately taken on this replica.
// Replies, linearizable reads and commits all wait for the end of a slot, so a slot of slow commands must be short.

/** About how long the commands of one slot should take. */
const SLOT_MS = 50;

export class SlotLimit {
  readonly #most: number;
  /** The sample: the commands since the last estimate, and the time that they have taken. */
  private sampleCommands = 0;
  private sampleMs = 0;
  /** From 1 to `most`. */
  commands: number;

  constructor(most: number) {
    this.#most = most;
    this.commands = most;
  }

  /** A command has taken `ms`, in all of its steps. */
  add(ms: number): void {
    this.sampleCommands += 1;
    this.sampleMs += ms;
    const isTooLong = this.sampleMs > SLOT_MS;
    if (isTooLong) this.commands = Math.max(1, Math.floor((this.sampleCommands * SLOT_MS) / this.sampleMs));
    // The limit rises before the sample is complete, so that one pause of the process costs only a few rounds.
    else if (this.sampleCommands > this.commands) this.commands = this.sampleCommands;
    if (!isTooLong && this.sampleCommands < this.#most) return;
    this.sampleCommands = 0;
    this.sampleMs = 0;
  }
}
