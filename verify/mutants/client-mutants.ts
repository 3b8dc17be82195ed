// Ways to break the retries, sessions, watches and leases of `synod/client`, which `npm run sim -- client` must find.
import type { Mutant } from "./mutant.js";

const CALLS = "src/client/calls/calls.ts";
const SESSIONS = "src/client/calls/write-session.ts";
const LEASES = "src/client/coordination/leases.ts";

export const CLIENT_MUTANTS: readonly Mutant[] = [
  {
    name: "client unnumbered",
    what: "a write is repeated without its session and number",
    file: CALLS,
    find: "{ ...metadata, ...write?.metadata }",
    replace: "metadata",
    caughtBy: { search: "client", check: "exactlyOnce" },
  },
  {
    name: "client new session",
    what: "a write that was cut off is sent again in a new session after the old one has expired",
    file: SESSIONS,
    find: "if (write.isCutOff)",
    replace: "if (write.isCutOff && !(error instanceof SessionClosed))",
    caughtBy: { search: "client", check: "toldTheTruth" },
  },
  {
    name: "client certain",
    what: "a write that was cut off is reported as not executed when no member can be reached any more",
    file: SESSIONS,
    find: "if (write.isCutOff)",
    replace: "if (write.isCutOff && !(error instanceof Unavailable))",
    caughtBy: { search: "client", check: "toldTheTruth" },
  },
  {
    name: "client deadline",
    what: "an attempt may last beyond the deadline of its call",
    file: CALLS,
    find: "Math.min(attemptMs, leftMs)",
    replace: "attemptMs",
    caughtBy: { search: "client", check: "endsInTime" },
  },
  {
    name: "client stale read",
    what: "every read is sent as a serializable one",
    file: "src/client/store/remote-store.ts",
    find: "{ ...request, serializable }",
    replace: "{ ...request, serializable: true }",
    caughtBy: { search: "client", check: ["rightErrors", "linearizable"] },
  },
  {
    name: "client watch gap",
    what: "a watch continues on another stream from the present, not from its next revision",
    file: "src/client/store/event-queue.ts",
    find: "startRevision: this.#nextRevision,",
    replace: "startRevision: 0,",
    caughtBy: { search: "client", check: "rightErrors" },
  },
  {
    name: "client watch login",
    what: "a watch ends when its token has expired",
    file: "src/client/store/watch-stream.ts",
    find: "return stream.logOut();",
    replace: "return false;",
    caughtBy: { search: "client", check: "watchLasts" },
  },
  {
    name: "client lease time",
    what: "a lease that is not renewed counts as held for twice its time",
    file: LEASES,
    find: "clock.at(this.#endsAt,",
    replace: "clock.at(this.#endsAt + ttlMs,",
    caughtBy: { search: "client", check: "leaseKept" },
  },
  {
    name: "client spares",
    what: "a client that is closed goes on opening spare connections",
    file: "src/client/connection/connections.ts",
    find: "this.#spareTimer !== null || this.#isClosed",
    replace: "this.#spareTimer !== null",
    caughtBy: { search: "client", check: "leavesNothing" },
  },
];
