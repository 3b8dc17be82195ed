// Planted bugs in the sessions of clients, in which writes may be repeated.
import type { Mutant } from "./mutant.js";

const SESSIONS = "src/server/kv/state/client-sessions.ts";

export const SESSION_MUTANTS: readonly Mutant[] = [
  {
    name: "X4",
    what: "a repeated write is executed again",
    file: SESSIONS,
    find: "if (answer !== undefined)",
    replace: "if (false)",
    caughtBy: { search: "cluster", check: "exactlyOnce" },
  },
  {
    name: "X4 stored",
    what: "a restart forgets the answers of writes that may be repeated",
    file: SESSIONS,
    find: "for (const [number, answer] of answers)\n            this.#keep(session, number, answer);",
    replace: "",
    caughtBy: { search: "cluster", check: "sameResults" },
  },
  {
    name: "X4 confirmed",
    what: "a write is executed after its client has confirmed the answer",
    file: SESSIONS,
    find: "if (number <= session.settled || number > session.settled + SESSION_WINDOW)",
    replace: "if (number > session.settled + SESSION_WINDOW)",
    caughtBy: { search: "cluster", scenario: "late-messages", check: "exactlyOnce" },
  },
];
