// The hardest kinds of sick members, which the seeds of a campaign draw only now and then.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../src/base/random.js";
import { type Case, drawCase, sickMember } from "./sick-member.js";

const CASES = 25;
const drain = () => new Promise<void>((resolve) => setImmediate(resolve));

const holdsLongLease = ({ role, leaseMs }: Case) => role !== "follower" && leaseMs >= 1500;
const isNoticed = ({ sickness }: Case) => ["crashes in a loop", "has links that close"].includes(sickness);

const KINDS: Readonly<Record<string, (drawn: Case) => boolean>> = {
  "R6: the others serve although the holder of a lease keeps losing its connections": (drawn) =>
    holdsLongLease(drawn) && isNoticed(drawn),
  "R6 silence: the others serve although the holder of a lease keeps falling silent": (drawn) =>
    holdsLongLease(drawn) && !isNoticed(drawn),
  "E7: leadership stays away from a preferred member that is well just long enough to get it": (drawn) =>
    drawn.role === "preferred leader" && drawn.upMs > 3500,
};

for (const [name, fits] of Object.entries(KINDS)) {
  test(name, async () => {
    for (let seed = 1, tried = 0; tried < CASES; seed += 1) {
      const drawn = drawCase(new Random(seed));
      if (!fits(drawn)) continue;
      tried += 1;
      assert.equal((await sickMember({ seed, drain }, drawn)).violation?.message, undefined, `seed ${seed}`);
    }
  });
}
