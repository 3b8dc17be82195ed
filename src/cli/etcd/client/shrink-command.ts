// `member shrink`: removes the members whose names come last, as a StatefulSet of Kubernetes does when it is scaled
// down.
import { Command } from "commander";
import { ClusterDefinition, type Member } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { labelOf, nameOf } from "../print/cluster-notes.js";
import { change, membersToChange } from "./member-change.js";
import { type ClientFlags, print } from "./session.js";

const HELP = `
Numbers in names count as numbers, so synod-10 comes after synod-9. Each removed member exits with status 3.
If the members use --discover, lower their --cluster-size afterwards.`;

export function memberShrink(): Command {
  const command = new Command("shrink")
    .description("Removes the members whose names come last, until the cluster has this size")
    .argument("<size>")
    .addHelpText("after", HELP);
  return command.action(async (text: string) => {
    const flags = command.optsWithGlobals<ClientFlags>();
    if (!/^[1-9]\d*$/.test(text))
      throw new UsageError(`"${text}" is not a size; use a number of members, such as 3`);
    if (flags.writeOut !== "simple") throw new UsageError(`${flags.writeOut} not supported as output format`);
    const list = await membersToChange(flags);
    const { staying, leaving } = shrunk(list.members, Number(text), list.header?.memberId);
    for (const member of leaving) {
      const { ID } = member;
      await change(flags, { list, id: ID }, (to) =>
        to.write(ClusterDefinition, ClusterDefinition.methods.memberRemove, { ID }),
      );
      print([`Member ${labelOf(member)} removed\n`]);
    }
    print([`The members are ${staying.map(labelOf).join(", ")}\n`]);
  });
}

/**
 * `asked` leaves last, because it may be the only endpoint. Those that are down leave first, which helps the quorum.
 */
export function shrunk(
  members: readonly Member[],
  size: number,
  asked: bigint | undefined,
): { staying: Member[]; leaving: Member[] } {
  const rank = (member: Member): number => Number(nameOf(member) === "");
  const sorted = members.toSorted(
    (a, b) => rank(a) - rank(b) || nameOf(a).localeCompare(nameOf(b), "en", { numeric: true }),
  );
  const staying = sorted.slice(0, size);
  const leaving = sorted.slice(size).reverse();
  const unfit = staying.find(({ isLearner, isDisconnected }) => isLearner || isDisconnected);
  if (unfit !== undefined && leaving.length > 0) {
    throw new CommandFailed(
      `member ${labelOf(unfit)} would stay, but ${unfit.isDisconnected ? "is down" : "has no vote yet"}: wait until it runs ` +
        'and votes, or choose the members with "synod member remove". Nothing was changed',
    );
  }
  if (size < 3 && leaving.length > 0 && staying.some(({ isWitness }) => isWitness))
    throw new CommandFailed('a witness needs two other members: remove it first, with "synod member remove"');
  const turn = ({ ID, isDisconnected }: Member): number => (ID === asked ? 2 : Number(!isDisconnected));
  return { staying, leaving: leaving.sort((a, b) => turn(a) - turn(b)) };
}
