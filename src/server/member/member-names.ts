// The library says "replica 5", and so do the refusals that other members send. Operators know a member as `member
// list` shows it: by name, or by etcd's id until it has one. Every text of the replica passes through here.
import { synodCommand } from "../../base/shell-words.js";
import type { Logger } from "../../library/replica/status.js";
import { REPLACE_LOST } from "../../library/wal/data-directory-error.js";
import { memberIdOf } from "../etcd/calls/member-id.js";

interface Listed {
  readonly id: number;
  readonly name?: string;
}

export interface NamedCluster {
  readonly options: { readonly id: number; readonly cluster: { readonly members: readonly Listed[] } };
  members(): readonly Listed[];
  status(): { readonly clusterId: string };
}

/** An id or a range of ids, but not the beginning of an address. Details may follow in parentheses. */
const ITEM = /([1-9]\d{0,4})(?:-(\d{1,5}))?(?!\w|[.:-]\w)( \([^()]*\))?/g;
/** A word for members, unless it is part of a path, a name or a quotation, and the list of ids after it. */
const MENTION = new RegExp(
  String.raw`(?<![\w/"=.-])(replicas?|members?(?: are)?|witness|voters?|learners?)(?![\w/"-])` +
    `( ${ITEM.source}(?:(?:, | and | or )${ITEM.source})*)?`,
  "g",
);
/** The one message that has ids of two clusters. Both sides log it. */
const OTHER_CLUSTER = /^replica \d+ refuses replica \d+(.*its cluster id is (\w+))/;

export class MemberNames {
  readonly #own: string;
  readonly #cluster: () => NamedCluster;
  /** Also those of members that are gone. */
  readonly #names = new Map<number, string>();

  constructor(own: string, cluster: () => NamedCluster) {
    this.#own = own;
    this.#cluster = cluster;
  }

  /** For example "no connection to members b, c" for "no connection to replicas 2, 3". */
  reword(text: string): string {
    const cluster = this.#cluster();
    const sides = text.replace(OTHER_CLUSTER, (_, rest: string, refused: string) =>
      refused === cluster.status().clusterId
        ? `a member of another cluster refuses this member${rest}`
        : `this member refuses a member of another cluster${rest}`,
    );
    // Until a new member has found its place, it cannot tell what an id stands for.
    if (cluster.options.id === 0) return reworded(sides, String);
    const lost = /^replica (\d+) has another data directory/.exec(text)?.[1];
    const named = reworded(sides, (id) => this.#nameOf(id));
    // Its replacement may have the same name by now.
    return withReplaceCommand(named, lost === undefined ? this.#own : this.idOf(Number(lost)));
  }

  /** Passes the replica's lines on to `logger`, with names in their texts and fields. */
  logger(logger: Logger): Logger {
    const at =
      (level: keyof Logger) =>
      (fields: { replica?: number; leader?: number; peer?: number }, text: string): void => {
        const { replica: _, leader, peer, ...rest } = fields;
        const named = {
          ...(leader ? { leader: this.#nameOf(leader), leaderId: this.idOf(leader) } : {}),
          ...(peer ? { peer: this.#nameOf(peer), peerId: this.idOf(peer) } : {}),
        };
        logger[level]({ ...named, ...rest }, this.reword(text));
      };
    return { info: at("info"), warn: at("warn"), error: at("error") };
  }

  /** As `member list` prints it. */
  idOf(id: number): string {
    return memberIdOf(this.#cluster().status().clusterId, id).toString(16);
  }

  #nameOf(id: number): string {
    const cluster = this.#cluster();
    const names = this.#names;
    const members = cluster.members();
    // The settings know members that a roster which is behind does not have yet.
    for (const one of cluster.options.cluster.members)
      if (one.name && !names.has(one.id)) names.set(one.id, one.name);
    for (const one of members) if (one.name) names.set(one.id, one.name);
    if (id === cluster.options.id) return this.#own;
    const name = names.get(id);
    if (name === undefined) return this.idOf(id);
    // A replacement usually takes over the name.
    const isShared = name === this.#own || members.some((one) => one.id !== id && one.name === name);
    return isShared ? `${name} [${this.idOf(id)}]` : name;
  }
}

/** Says "member" for "replica", and `nameOf` for each id. */
export function reworded(text: string, nameOf: (id: number) => string): string {
  return text.replace(MENTION, (_, word: string, list = "") => {
    const names = list.replace(ITEM, (_item: string, first: string, last = first, details = "") => {
      const ids = Array.from({ length: Number(last) - Number(first) + 1 }, (_one, i) => Number(first) + i);
      return ids.map((id) => nameOf(id)).join(", ") + details;
    });
    return word.replace("replica", "member") + names;
  });
}

/** Turns the library's advice to replace a member into the command that replaces `who`. */
export function withReplaceCommand(text: string, who: string): string {
  const command = synodCommand("member replace", who);
  return text.replace(REPLACE_LOST, () => `run "${command}" with the --endpoints of the other members`);
}
