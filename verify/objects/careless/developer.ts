// A developer who makes an ordinary change or an ordinary mistake, in a cluster that has come through its faults.
// Whatever is not refused must lose no money.
//
// The developer renames a field under load, merges a migration late, or deletes a type and uses its name again. Other
// runs roll back a typo, a command that kills its process, or a crash loop. Without other faults, the rename must fail
// no call. `../scenarios.ts` has a scenario for each mistake.
import { demand } from "../../server/checks/answers.js";
import type { Cluster } from "../cluster.js";
import { injectFault } from "../faults.js";
import { ACCOUNTS } from "./account.js";
import { Bank } from "./bank.js";

/** The faults of a story come within this time. */
const STORY_MS = 5000;
/** Long enough for an election, and for the new leader to stop waiting for the old program. */
const AWAY_MS = 3000;
/** Long enough for every node to have saved its state. */
const SAVED_MS = 4000;
/** One leader without a suspicion, one with the work among others, and two with that work alone. */
const MOST_CRASHES = 4;
const MOST_CRASHES_BY_EFFECT = 5;
const FIRST_PAUSE_MS = 60_000;

function withFaults({ cluster }: Bank, work: Promise<unknown>): Promise<unknown> {
  const length = cluster.site.dice.fork("story").below(3);
  return Promise.all([work, ...Array.from({ length }, () => injectFault(cluster, STORY_MS))]);
}

/** The last node with the old release dies before its turn, and comes back with that release. */
async function renameField(bank: Bank): Promise<void> {
  const { cluster } = bank;
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("story");
  const release = { migrations: [2] };
  const last = dice.pick(cluster.withState);
  const rollOut = async (): Promise<void> => {
    await bank.deploy(release, last);
    const backAt = log.now + AWAY_MS;
    last.downUntil = Number.POSITIVE_INFINITY;
    last.stop(false);
    bank.absent = last;
    // The others must not wait for it to come back.
    if (bank.mustServe) await bank.call("ann", "deposit", 1);
    last.downUntil = backAt;
    await cluster.whole();
    bank.absent = null;
    await log.sleep(1000);
    await bank.deploy(release);
  };
  bank.mustServe = cluster.hasSpareCopy && dice.decide("renameMustServe", 0.6);
  await bank.underLoad(() => (bank.mustServe ? rollOut() : withFaults(bank, rollOut())));
  bank.mustServe = false;
  cluster.model.reached.add("a field is renamed under load");
}

/** Migration 2 comes from another branch, after 3 is in force. The developer then gives it the number 4. */
async function mergeLate(bank: Bank): Promise<void> {
  const { cluster } = bank;
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("story");
  await bank.deploy({ migrations: [3] });
  await log.sleep(AWAY_MS);
  await bank.call(dice.pick(ACCOUNTS), "deposit", 1);
  const merged = { migrations: [2, 3] };
  cluster.refusedAccount = merged;
  for (const release of [merged, { migrations: [3, 4] }]) {
    cluster.account = release;
    for (const machine of cluster.machines) {
      machine.account = release;
      machine.stop(false);
    }
    await log.sleep(AWAY_MS);
  }
}

async function rollBackTypo(bank: Bank): Promise<void> {
  const thereAndBack = async (): Promise<void> => {
    await bank.deploy({ migrations: [], bug: "typo" });
    await bank.call("ann", "topUp", 5);
    await bank.call("bob", "claim", 3);
    await Promise.all(Array.from({ length: 8 }, () => bank.use()));
    await bank.deploy({ migrations: [] });
  };
  await bank.underLoad(() => withFaults(bank, thereAndBack()));
  await bank.checkMoney(async () => {
    for (const letter of await bank.pending({ dead: true })) {
      await bank.insist((node) => node.retry(letter));
      bank.cluster.model.reached.add("a dead letter is retried after a rollback");
    }
  });
}

/** An alarm, an effect or a message kills every process that runs it. */
async function rollBackCrash(bank: Bank): Promise<void> {
  const { cluster } = bank;
  await bank.deploy({ migrations: [], bug: "crash" });
  const command = cluster.site.dice.fork("story").choose("killer", ["remind", "topUp", "pay"] as const);
  const mostCrashes = command === "topUp" ? MOST_CRASHES_BY_EFFECT : MOST_CRASHES;
  if (command !== "pay") await bank.call("ann", command, 100);
  else await bank.call("ann", "pay", { to: "bob", cents: 7, wantsRefund: true });
  const isHeld = async (): Promise<boolean> => {
    demand(
      cluster.crashes <= mostCrashes,
      () => `costsItsObject: one command has killed ${cluster.crashes} leaders`,
    );
    await cluster.site.log.sleep(500);
    return (await bank.pending({ failing: true })).some((work) => work.isSetAside || work.kind === "effect");
  };
  await cluster.until(isHeld, () => "costsItsObject: a command that kills leaders is not set aside");
  await cluster.until(
    () => cluster.serving.some(({ node }) => /are (set aside|paused)/.test(node.status().alarms.join())),
    () => "showsWork: no node has an alarm for the work that is held back",
  );
  await bank.deploy({ migrations: [] });
  for (const work of await bank.pending({ failing: true })) await bank.insist((node) => node.retry(work));
  cluster.model.reached.add("a command that kills leaders is set aside");
}

/** A bug outside the objects ends all processes again and again, while an effect waits. Nobody retries it. */
async function rollBackCrashLoop(bank: Bank): Promise<void> {
  const { cluster } = bank;
  const { log } = cluster.site;
  await bank.deploy({ migrations: [], bug: "hang" });
  await bank.call("ann", "topUp", 5);
  while ((await bank.pending({ failing: true })).length === 0) {
    for (const machine of cluster.machines) machine.stop(false);
    await log.sleep(AWAY_MS);
  }
  await bank.deploy({ migrations: [] });
  await log.sleep(FIRST_PAUSE_MS);
  cluster.model.reached.add("an innocent effect is paused in a crash loop");
}

/** The type is deleted with a migration, kept results, and messages that would be refunded. */
async function deleteAndBringBack(bank: Bank): Promise<void> {
  const { cluster } = bank;
  await bank.deploy({ migrations: [2], bug: "migration" });
  for (const to of ACCOUNTS) await bank.call(`new ${to}`, "pay", { to, cents: 7, wantsRefund: true });
  await bank.deploy(null);
  const isDeleted = (): Promise<boolean> =>
    bank
      .insist((node) => node.deleteType("account"))
      .then(
        () => true,
        // The program without the type is not in force yet.
        (error: unknown) => (error instanceof TypeError ? false : Promise.reject(error)),
      );
  await withFaults(
    bank,
    cluster.until(isDeleted, () => "progress: the type cannot be deleted"),
  );
  await cluster.whole();
  await cluster.site.log.sleep(SAVED_MS);
  await bank.deploy({ migrations: [] });
  await bank.open();
  await bank.checkMoney();
  const revived = await bank.insist((node) => node.objects.account.keys({ prefix: "new" }).next());
  demand(revived.done === true, () => `deletedIsGone: the account ${revived.value} is back`);
  cluster.model.reached.add("a type is deleted, and its name is used again");
}

const STORIES = {
  renameField,
  mergeLate,
  rollBackTypo,
  rollBackCrash,
  rollBackCrashLoop,
  deleteAndBringBack,
};

/** In a cluster at rest. It is at rest again afterwards. */
export async function developCarelessly(cluster: Cluster): Promise<void> {
  const { log } = cluster.site;
  const dice = cluster.site.dice.fork("story");
  const bank = new Bank(cluster);
  const name = dice.chooseWeighted("story", {
    renameField: 3,
    mergeLate: 2,
    rollBackTypo: 2,
    rollBackCrash: 2,
    rollBackCrashLoop: 1,
    deleteAndBringBack: 2,
  });
  log.tell("-", `the developer's story: ${name}`);
  await bank.deploy({ migrations: [] });
  await bank.open();
  await STORIES[name](bank);
  await bank.checkMoney();
  await cluster.whole();
}
