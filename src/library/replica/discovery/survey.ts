// Asks everybody that a member knows of who they are: those that the settings list, and those that have called or were
// mentioned. So members also meet if DNS gives each of them another part of the truth.
import { newCancelController } from "../../../base/cancel.js";
import type { Inquiry, PeerInfo, Search } from "../../wire/newcomer.js";
import { paced } from "../startup/paced-asking.js";
import type { DiscoveryPorts } from "./settings.js";
import { type Answered, type Asked, type Asker, infoIn, judge, peersIn } from "./trust.js";

const MAX_HEARD = 256;

export class Survey {
  readonly #ports: Pick<DiscoveryPorts, "lookUp" | "ask">;
  readonly #heard = new Set<string>();
  #listed: readonly string[] = [];
  /** The result of the last round. */
  #last: readonly Asked[] = [];
  readonly #stopping = newCancelController();

  constructor(ports: Pick<DiscoveryPorts, "clock" | "lookUp" | "ask">) {
    this.#ports = { lookUp: () => ports.lookUp(), ask: paced(ports.clock, ports.ask) };
  }

  /** For those who ask. Only addresses that have answered are passed on, so dead ones are forgotten. */
  get findings(): Pick<PeerInfo, "knows" | "listed"> {
    return { knows: peersIn(this.#last).map(({ address }) => address), listed: this.#listed };
  }

  /** The next round asks there, too. */
  hear(address: string): void {
    if (this.#heard.size < MAX_HEARD && address !== "") this.#heard.add(address);
  }

  /** `onReply` gets all replies so far, because a dead address takes long. After `stop`, the result is incomplete. */
  async round(
    inquiry: Inquiry & { readonly discovery: Search },
    asker: Asker,
    onReply?: (asked: readonly Asked[]) => void,
  ): Promise<Asked[]> {
    const heard = [...this.#heard];
    this.#heard.clear();
    const { signal } = this.#stopping;
    const listed = await this.#lookUp();
    if (signal.aborted) return [];
    const trusted = this.#last.filter(({ standing }) => standing === "trusted");
    const trusts = [...new Set(trusted.flatMap(({ reply }) => reply.sender?.run ?? []))];
    const question = { ...inquiry, discovery: { ...inquiry.discovery, trusts } };
    const early: Answered[] = [];
    const ask = async (address: string): Promise<Answered> => {
      const answered = { address, reply: await this.#ports.ask(address, question, signal) };
      early.push(answered);
      if (!signal.aborted) onReply?.(judge(early, listed, asker));
      return answered;
    };
    const answers = await Promise.all([...new Set([...listed, ...heard])].map(ask));
    // An assignment says nothing about its sender, which was judged in the round before.
    const isInvited = ({ reply }: Asked): boolean =>
      "place" in reply && trusts.includes(reply.sender?.run ?? -1);
    const asked = judge(answers, listed, asker).map(
      (one): Asked => (isInvited(one) ? { ...one, standing: "trusted" } : one),
    );
    this.#last = asked;
    // A member that is listed under another address need not be asked twice.
    const covered = asked
      .filter(({ isListed }) => isListed)
      .map((one) => infoIn(one)?.address)
      .filter((address) => !listed.includes(address ?? ""));
    const met = asked.flatMap((one) => (one.standing !== "foreign" && infoIn(one)?.address) || []);
    for (const address of [...met, ...peersIn(asked).flatMap(({ knows }) => knows)])
      if (!covered.includes(address)) this.hear(address);
    return asked;
  }

  /** Asks at one address, which is much cheaper than a round. Null after `stop`. */
  async askOne(address: string, inquiry: Inquiry, asker: Asker): Promise<Asked | null> {
    const { signal } = this.#stopping;
    const listed = await this.#lookUp();
    if (signal.aborted) return null;
    const reply = await this.#ports.ask(address, inquiry, signal);
    return signal.aborted ? null : judge([{ address, reply }], listed, asker)[0]!;
  }

  async #lookUp(): Promise<readonly string[]> {
    this.#listed = await this.#ports.lookUp();
    return this.#listed;
  }

  stop(): void {
    this.#stopping.abort();
  }
}
