// What the replicas of a database ask each other outside the log. The numbers travel between releases.

export const SqlTopic = {
  /** Which replica may write: see `sql/writers/lock-keeper.ts`. */
  writeLock: 8,
  /** To any member. What its SQLite makes of an entry: see `sqlite/create-database/sessions/mixed-versions.ts`. */
  trial: 19,
  /** To any member. For whom to keep the write lock: see `sqlite/create-database/sessions/reservation.ts`. */
  reservation: 30,
  /** To any member. The free space on its disk: see `sqlite/create-database/sessions/room.ts`. */
  room: 31,
  /** To any member. Whether its program answers: see `database/replica/serving/program-watchdog.ts`. */
  program: 32,
  /** To any member. For how long it has held the write lock: see `database/replica/sessions/lock-holds.ts`. */
  lockHold: 33,
  /** To any member. Whatever its supervisor answers: see `volume/ownership/supervisor.ts`. */
  supervisor: 34,
} as const;
