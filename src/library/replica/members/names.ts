// Operators tell members apart by name, so a name belongs to one member, and to the one that replaces it.
import type { Member } from "../../../paxos/cluster/roster.js";

type Named = Pick<Member, "id" | "name" | "goal">;

/** The other member because of which `asker` cannot have `name`, if there is one. A new member has no id yet. */
export function nameHolder<Known extends Named>(
  members: readonly Known[],
  name: string | undefined,
  asker: { readonly id?: number | undefined; readonly replaces?: number | undefined },
): Known | undefined {
  if (name === undefined || name === "") return undefined;
  const holders = members.filter((member) => member.name === name);
  // Earlier releases allowed the same name twice. Such members keep it.
  if (holders.some(({ id }) => id === asker.id || id === asker.replaces)) return undefined;
  return holders.find(({ goal }) => goal !== "gone");
}

export function nameTakenText({ name, address }: Member): string {
  const place = address === undefined ? "" : ` at ${address}`;
  return `another member${place} has the name ${JSON.stringify(name)} already: choose another name`;
}
