// The commands of the admin port that change something. Each resolves with a sentence on what it has done.
import type { MemberStatus } from "../replica/members/member-status.js";
import type { Administered } from "./administered.js";
import { memberLabel } from "./wording.js";

/** The request itself is at fault, and has had no effect. */
export class Refusal extends Error {
  readonly status: number;

  constructor(status: number, text: string) {
    super(text);
    this.status = status;
  }
}

export function databaseOf({ database }: Administered): NonNullable<Administered["database"]> {
  if (database !== undefined) return database;
  throw new Refusal(404, "only a replica of openDatabase has transactions and a write lock");
}

export async function kill(administered: Administered, id: string): Promise<string> {
  const outcome = await databaseOf(administered).kill(id);
  if (outcome === "killed") return `killed ${id}, and rolled back what it had not committed`;
  if (outcome === "partlyCommitted")
    return `killed ${id}, but it was a script without a transaction: its first statements are committed`;
  if (outcome === "finished")
    throw new Refusal(
      409,
      `${id} was not killed, because it has ended or is being committed: look at the activity again`,
    );
  if (outcome === "rebuilding")
    throw new Refusal(
      409,
      `${id} was not killed, because it rebuilds a table without a transaction, and would leave that empty: let it finish`,
    );
  throw new Refusal(
    404,
    `replica ${administered.control.status().id} has no transaction or statement ${JSON.stringify(id)}: it has ended, or runs on another replica`,
  );
}

export async function removeMember({ control, volume }: Administered, name: string): Promise<string> {
  const member = findMember(control.members(), name);
  const remove = async (): Promise<void> => void (await control.removeMember(member.id));
  await (volume?.removeInOrder(member.id, remove) ?? remove());
  return `removed ${memberLabel(member)} from the cluster`;
}

export async function moveLeader({ control, agent }: Administered, name: string): Promise<string> {
  const member = findMember(control.members(), name);
  if (!member.isVoter)
    throw new Refusal(409, `${memberLabel(member)} has no vote, so it cannot lead: choose another one`);
  await agent.moveLeader(member.id);
  return `${memberLabel(member)} leads now`;
}

export async function switchOver(administered: Administered, name: string): Promise<string> {
  if (administered.volume === undefined)
    throw new Refusal(404, "only synod run has a command to switch over: move-leader moves the leadership");
  const member = findMember(administered.control.members(), name);
  return (await administered.volume.switchOver(member.id)) === "running"
    ? `${memberLabel(member)} runs the command now`
    : `${memberLabel(member)} has the volume now, and the command stays stopped until start-command`;
}

export async function setCommandStopped({ volume }: Administered, isStopped: boolean): Promise<string> {
  if (volume === undefined) throw new Refusal(404, "only synod run has a command to stop or start");
  await volume.setCommandStopped(isStopped);
  return isStopped
    ? "the command has stopped, and the volume stays mounted on its owner: start-command starts it again"
    : "the command has been started";
}

/** A member shares its name with the one that replaces it, and one's name may be another's id. Neither is guessed. */
function findMember(members: readonly MemberStatus[], text: string): MemberStatus {
  const found = members.filter(
    ({ id, name }) => text !== "" && [name, String(id), `id:${id}`].includes(text),
  );
  if (found.length === 1) return found[0]!;
  if (found.length === 0)
    throw new Refusal(
      404,
      `no replica has the name or id ${JSON.stringify(text)}: the members are ${members.map(memberLabel).join(", ")}`,
    );
  throw new Refusal(
    409,
    `${JSON.stringify(text)} can mean ${found.map(memberLabel).join(" or ")}: give ${found.map(({ id }) => `id:${id}`).join(" or ")}`,
  );
}
