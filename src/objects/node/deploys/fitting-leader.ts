// Finds a leader whose program expects the shape that the objects have (O10). Paxos may elect any voter, so a leader
// with another program runs nothing and hands over. If its program is newer and no other node can take over, it puts
// its own migrations in force.

import { MachineMismatch } from "../../../library/for-products/errors.js";
import { stateBytes, stateIn } from "../../../library/for-products/machines.js";
import { failsUnlessBusy, pause, waitUntil, wouldHandBack } from "../../../library/for-products/replicas.js";
import { type Expectation, entryExpectedBy, type Fit, fitOf } from "../../machine/shapes.js";
import { ObjectTopic } from "../../machine/topics.js";
import type { Group } from "../group.js";

/** For how long a leader that is ahead looks for a copy that fits. Calls wait meanwhile. */
const SEARCH_MS = 1000;
const ASK_MS = 100;

/** What a member's program expects, by type; null if that member could not lead now. */
type Offer = ReadonlyMap<string, Expectation> | null;

/** Resolves when the replica is closed. */
export async function keepLeaderFitting(group: Group): Promise<void> {
  const { replica, objects } = group;
  replica.wantsToLead = () => objects.mayLead;
  replica.answerQuestions(async () => stateBytes({ offer: offerOf(group) }), ObjectTopic.shapes);
  while (replica.isOpen) {
    await waitUntil(
      replica,
      () => replica.leadingBallot !== 0 && objects.knowsSafeDeploys && !objects.mayLead,
    );
    await failsUnlessBusy(replica, "find a leader whose program fits the objects", () => makeWay(group));
    await pause(replica, ASK_MS);
  }
}

function offerOf({ replica, objects }: Group): Offer {
  // It would hand the leadership straight back.
  const isFullAlone = replica.lackOfSpace !== null && !replica.isQuorumFull;
  const ailsAlone = wouldHandBack(replica.status(), replica.options.id);
  if (!replica.isReadable || replica.isClosing || isFullAlone || ailsAlone) return null;
  return new Map(
    Array.from(objects.ownEntries, ([name, { version, migrations }]) => [name, { version, migrations }]),
  );
}

/** Asks another member. Null if it could not lead now. */
export async function fitOfMember({ replica, objects }: Group, id: number): Promise<Fit | null> {
  const answer = await replica.askMember(id, ObjectTopic.shapes, new Uint8Array(0));
  const { offer } = stateIn(answer) as { offer: Offer };
  return offer && fitOf(objects.catalog.entries, offer);
}

async function makeWay(group: Group): Promise<void> {
  const { replica, objects } = group;
  const ballot = replica.leadingBallot;
  // A new leader may not have executed the last catalog yet.
  await replica.catchUp();
  const { catalog } = objects;
  const isStillSo = (): boolean =>
    replica.isOpen && replica.leadingBallot === ballot && objects.catalog === catalog && !objects.mayLead;
  const useful: readonly Fit[] = objects.fit === "ahead" ? ["fits"] : ["fits", "ahead"];
  let successor = 0;
  const ask = async (id: number): Promise<void> => {
    const fit = await fitOfMember(group, id);
    if (fit === null || !useful.includes(fit)) return;
    successor ||= id;
    replica.waiters.wake();
  };
  // It counts rounds and not time, so that a pause of this process does not pass for the absence of the others.
  for (let round = 0; round < SEARCH_MS / ASK_MS && successor === 0 && isStillSo(); round += 1) {
    for (const { id, isVoter, isWitness } of replica.members()) {
      if (isVoter && !isWitness && id !== replica.options.id)
        void failsUnlessBusy(replica, "ask which program another node has", () => ask(id));
    }
    await waitUntil(replica, () => successor !== 0, { at: replica.clock.now() + ASK_MS });
  }
  if (!isStillSo()) return;
  // A handover would wait for the successor even if that stops meanwhile, and so would all calls. A new search notices.
  if (successor !== 0 && replica.mayRefuseHandover(successor)) return;
  if (replica.voters.includes(successor)) await replica.handOverTo(successor);
  else if (successor === 0 && objects.fit === "ahead") await putMigrationsInForce(group);
}

async function putMigrationsInForce(group: Group): Promise<void> {
  const { replica, objects } = group;
  const { catalog, ownEntries } = objects;
  const conflict = group.conflictWithShards();
  if (conflict !== null) return replica.fail(new MachineMismatch(conflict));
  const types = [...ownEntries.keys()].filter((type) => objects.fitOf(type) === "ahead");
  const entries = new Map(
    Array.from(catalog.entries, ([type, entry]) => [
      type,
      entryExpectedBy(ownEntries.get(type) ?? entry, entry),
    ]),
  );
  if (await group.amend(entries))
    replica.report(
      `no node with the older program has been there to lead for a second, so the migrations of ${types.join(", ")} are now in force, and a rollback is no longer possible: finish the deploy`,
    );
}

/** A sentence while this node's program is older than the objects. */
export function behindAlarms({ objects }: Group): string[] {
  const types = [...objects.ownEntries.keys()].filter((type) => objects.fitOf(type) === "behind");
  if (types.length === 0) return [];
  return [
    `this program does not have the migrations of ${types.join(", ")} that are in force, so only other nodes can run commands and answer their queries: start the newer program here`,
  ];
}
