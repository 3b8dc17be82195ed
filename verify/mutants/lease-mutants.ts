// Planted bugs in how leases are timed, and in which keys end with them.
import type { Mutant } from "./mutant.js";

const KEEPER = "src/server/kv/expiry/lease-keeper.ts";
const LEASES = "src/server/kv/state/leases.ts";

export const LEASE_MUTANTS: readonly Mutant[] = [
  {
    name: "M35",
    what: "a lease is renewed while it is being ended",
    file: KEEPER,
    find: "if (!this.#expired.has(lease))",
    replace: "if (true)",
    caughtBy: { search: "cluster", scenario: "deposed-leaders", check: "leaseKept" },
  },
  {
    name: "F18 unconfirmed",
    what: "a leader renews leases without asking a quorum whether it still leads",
    file: KEEPER,
    find: 'await this.#options.replica.read({ kind: "lease", id, keys: false, caller: MEMBER });',
    replace: "",
    caughtBy: { search: "cluster", scenario: "deposed-leaders", check: "leaseKept" },
  },
  {
    name: "F18",
    what: "what an earlier leader found to be expired ends under the next one",
    file: "src/server/kv/state/mvcc-store.ts",
    find: "if (ballot !== this.leases.begun)",
    replace: "if (ballot === 0)",
    caughtBy: { search: "cluster", scenario: "deposed-leaders", check: "leaseKept" },
  },
  {
    name: "F18 afresh",
    what: "a new leader counts the time of a lease from when it was granted",
    file: KEEPER,
    find: "this.#isFirst ? this.#leases.remainingMs(lease.id) : undefined",
    replace: "0",
    caughtBy: { search: "cluster", check: "leaseKept" },
  },
  {
    name: "F18 begin",
    what: "a new leader renews leases before earlier expiries are void",
    file: KEEPER,
    find: "while (this.#leases.begun !== this.#ballot) {",
    replace: "while (false) {",
    also: [
      {
        file: "src/server/kv/state/mvcc-store.ts",
        find: "if (ballot !== this.leases.begun)",
        replace: "if (ballot < this.leases.begun)",
      },
    ],
    caughtBy: { search: "cluster", scenario: "deposed-leaders", check: "progress" },
  },
  {
    name: "F18 checkpoint",
    what: "a renewal leaves the lease's checkpoint for the next leader",
    file: KEEPER,
    find: "if (this.#checkpoints.has(lease))",
    replace: "if (false)",
    caughtBy: { search: "cluster", check: "leaseKept" },
  },
  {
    name: "M60 both",
    what: "a key stays on its old lease when it moves to another",
    file: LEASES,
    find: "if (before !== undefined)",
    replace: "if (before !== undefined && id === 0n)",
    caughtBy: { search: "cluster", check: ["watchReliable", "watchResumable", "watchOrdered"] },
  },
  {
    name: "M60 old",
    what: "a key that has a lease never moves to another",
    file: LEASES,
    find: "if (before?.id === id)",
    replace: "if (before !== undefined && id !== 0n)",
    caughtBy: { search: "cluster", check: ["watchReliable", "watchResumable", "watchOrdered"] },
  },
  {
    name: "M60 none",
    what: "a key stays on its lease when it is put without one",
    file: LEASES,
    find: "if (before?.id === id)",
    replace: "if (before?.id === id || id === 0n)",
    caughtBy: { search: "cluster", check: ["watchReliable", "watchResumable", "watchOrdered"] },
  },
];
