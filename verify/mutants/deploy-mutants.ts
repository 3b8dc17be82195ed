// Ways to let an edited command or a wrong clock do harm (C1 to C3, T1), which `npm run sim -- deploys` must find.
import type { Mutant } from "./mutant.js";

const CLOCK = "src/library/replica/time/cluster-clock.ts";

export const DEPLOY_MUTANTS: readonly Mutant[] = [
  {
    name: "C1 at rest",
    what: "the last slot before a pause gets no digest",
    file: "src/library/replica/state/digesting.ts",
    find: "if (slot <= this.#lastSlot || !this.#isComparable)",
    replace: "if (true)",
    caughtBy: { search: "deploys", check: "comparesSoon" },
  },
  {
    name: "C2 unchecked",
    what: "a replay is not compared with the digest from before the crash",
    file: "src/library/replica/startup/replay.ts",
    find: "if (await executor.differsFrom(before, pause))",
    replace: "if (false)",
    caughtBy: { search: "deploys", check: "keepsThePast" },
  },
  {
    name: "C2 behind",
    what: "a replica that has caught up with the edited program vouches for the past",
    file: "src/library/replica/health/known-past.ts",
    find: "if (slot > this.#missedUpTo)",
    replace: "if (true)",
    caughtBy: { search: "deploys", check: "keepsThePast" },
  },
  {
    name: "C2 saved",
    what: "a state is saved although its replay has differed",
    file: "src/library/replica/state/committer.ts",
    find: "if (!isWell || this.#isSuspended ||",
    replace: "if (!isWell ||",
    caughtBy: { search: "deploys", check: "keepsThePast" },
  },
  {
    name: "C3 old digests",
    what: "digests from before the operator's choice still count",
    file: "src/paxos/extensions/divergence/steps.ts",
    find: "p.digests.forgetAll();",
    replace: "",
    caughtBy: { search: "deploys", check: "differs from another one again" },
  },
  {
    name: "T1 own clock",
    what: "a replica goes by its own clock, whatever the others say",
    file: CLOCK,
    find: "return wall + this.#correctionMs;",
    replace: "return wall;",
    caughtBy: { search: "deploys", check: "keepsTime" },
  },
  {
    name: "T1 later",
    what: "of two clocks that disagree, the later one counts",
    file: CLOCK,
    find: "clocks[Math.floor((clocks.length - 1) / 2)]",
    replace: "clocks[Math.floor(clocks.length / 2)]",
    caughtBy: { search: "deploys", check: "keepsTime" },
  },
  {
    name: "T1 late answer",
    what: "a clock that is ahead goes by the latest time that a late answer allows",
    file: CLOCK,
    find: "aheadMs: least - own",
    replace: "aheadMs: closest - own",
    caughtBy: { tests: "src/library/replica/time/cluster-clock.test.ts" },
  },
  {
    name: "T1 unconfirmed",
    what: "a command gets its time before another clock has been compared",
    file: "src/library/replica/time/timekeeper.ts",
    find: "return this.#clock.isKnown && !this.#hasTimeOfBadBackup;",
    replace: "return !this.#hasTimeOfBadBackup;",
    caughtBy: { search: "deploys", check: "keepsTime" },
  },
];
