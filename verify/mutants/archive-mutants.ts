// Bugs for the archive of the log, by the rules of docs/internals/backups.md.
import type { Mutant } from "./mutant.js";

const LIBRARY = "src/library";

export const ARCHIVE_MUTANTS: readonly Mutant[] = [
  {
    name: "archive gap",
    what: "a chain skips a missing piece",
    file: `${LIBRARY}/node/backup/archive/chains.ts`,
    find: "isFirst(piece) ? undefined :",
    replace:
      "isFirst(piece) ? undefined : pieces.findLast((each) => each.backup === piece.backup && each.slot < piece.after && !pieces.some(({ id }) => id === piece.parent)) ??",
    caughtBy: { search: "archive", check: "a route has every slot up to its end" },
  },
  {
    name: "archive short latest",
    what: "the latest state is that before a missing piece",
    file: `${LIBRARY}/node/rewind/archive-route.ts`,
    find: "archive.pieces.some(isLater)",
    replace: "false",
    caughtBy: { search: "archive", check: "neverSkips" },
  },
  {
    name: "archive twice",
    what: "a replay starts without the sessions, so a command that was chosen twice runs twice",
    file: `${LIBRARY}/node/rewind/replaying.ts`,
    find: "return meta;",
    replace: "return { ...meta, sessions: new Sessions() };",
    caughtBy: { search: "archive", check: "gives another state than the cluster had" },
  },
  {
    name: "archive restored",
    what: "a restored cluster takes the backups of its predecessor for its own, and continues their chain",
    file: `${LIBRARY}/node/backup/series.ts`,
    find: "this.#ownAmong(await to.list()).filter",
    replace: "(await to.list()).filter",
    also: [
      {
        file: `${LIBRARY}/node/backup/archive/chain-writer.ts`,
        find: "await log.hasPassed(chain.end)",
        replace: "chain.end.slot <= log.end.slot",
      },
    ],
    caughtBy: { search: "archive", check: "ownChain" },
  },
  {
    name: "archive other past",
    what: "a member continues a chain without comparing its own log",
    file: `${LIBRARY}/node/backup/archive/chain-writer.ts`,
    find: "await log.hasPassed(chain.end)",
    replace: "chain.end.slot <= log.end.slot",
    caughtBy: {
      search: "archive",
      scenario: "two-histories",
      check: "gives another state than the cluster had",
    },
  },
  {
    name: "archive cleans needed",
    what: "cleaning keeps only the chain of the newest backup",
    file: `${LIBRARY}/node/backup/archive/cleaning.ts`,
    find: "(await from.list()).filter",
    replace: "(await from.list()).slice(-1).filter",
    caughtBy: { search: "archive", check: "keepsNeededPieces" },
  },
  {
    name: "archive not held",
    what: "the log is compacted whether it is archived or not",
    file: `${LIBRARY}/replica/state/executed-log.ts`,
    find: "this.#hold.releasedOf(slot, this.#heldAfter)",
    replace: "slot",
    caughtBy: { search: "archive", scenario: "lone-replica-restarts", check: "holdsLog" },
  },
  {
    name: "archive early time",
    what: "a slot gets the time of the one before it",
    file: `${LIBRARY}/replica/state/executed-log.ts`,
    find: "time: this.wallNow() + 1",
    replace: "time: this.end?.time ?? this.wallNow()",
    caughtBy: { search: "archive", check: "nothingLater" },
  },
  {
    name: "archive unverified",
    what: "a piece counts without being read back",
    file: `${LIBRARY}/node/backup/archive/chain-writer.ts`,
    find: "(await readIntactPiece(place.pieces, named)) === null",
    replace: "false",
    caughtBy: { search: "archive", check: "cannot reach slot" },
  },
  {
    name: "archive any history",
    what: "a rewind picks one of two histories",
    file: `${LIBRARY}/node/rewind/archive-route.ts`,
    find: "other !== stop.chain &&",
    replace: "false &&",
    caughtBy: { search: "archive", scenario: "two-histories", check: "neverSkips" },
  },
];
