// Which member an argument means. An ID of a member comes first, then a name, so a name such as "a" or "cafe" works
// although it is also a hexadecimal number.
import type { Member } from "../../../transport/proto/gen/rpc.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { parseHexId } from "../../format/go-numbers.js";
import { labelOf, nameOf } from "../print/cluster-notes.js";
import { withHints } from "./next-command.js";

/** More than one only while a member is being replaced, or if an earlier release has let them have the same name. */
export function membersCalled(word: string, members: readonly Member[]): Member[] {
  const id = parseHexId(word);
  const withId = members.filter(({ ID }) => "value" in id && ID === id.value);
  return withId.length > 0 ? withId : members.filter((member) => word !== "" && nameOf(member) === word);
}

export interface Choice {
  /** The same command for the member with this ID. */
  again(id: bigint): string;
  /** etcdctl's text for an argument that is no ID. */
  usage(fault: string): string;
}

/** An ID that no member has is returned too, so that the server refuses it as it does for etcdctl. */
export function chosenId(word: string, members: readonly Member[], { again, usage }: Choice): bigint {
  const called = membersCalled(word, members);
  if (called.length > 1) throw ambiguity(word, called, again);
  if (called.length === 1) return called[0]!.ID;
  const id = parseHexId(word);
  if ("value" in id) return id.value;
  throw new UsageError(withHints(usage(id.fault), [`no member has this name either: ${allOf(members)}`]));
}

export function ambiguity(name: string, called: readonly Member[], again: Choice["again"]): CommandFailed {
  const hints = called.map(({ ID, replaces, peerURLs }) => {
    const isNew = called.some((other) => other.ID === replaces);
    const isOld = called.some((other) => other.replaces === ID);
    return `for the ${isNew ? "new " : isOld ? "old " : ""}one at ${peerURLs.join()}, run: ${again(ID)}`;
  });
  return new CommandFailed(withHints(`${called.length} members have the name ${name}: use the ID`, hints));
}

export function allOf(members: readonly Member[]): string {
  return `the members are ${members.map(labelOf).sort().join(", ")}`;
}
