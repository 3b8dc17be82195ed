// Asks everybody that a member knows of for their cards: those that the settings list, and those that others have
// mentioned. So members also meet if DNS gives each of them another part of the truth.
import type { Inquiry, PeerInfo, Reply } from "../../wire/newcomer.js";
import type { DiscoveryPorts } from "./settings.js";

const MAX_HEARD = 256;

export interface Asked {
  readonly address: string;
  /** Whether the settings list it. Otherwise another member has only mentioned it. */
  readonly isListed: boolean;
  readonly reply: Reply;
}

export class Survey {
  readonly #ports: Pick<DiscoveryPorts, "lookUp" | "ask">;
  readonly #heard = new Set<string>();
  /** The addresses on the cards of the last round. Only these are passed on, so dead ones are forgotten. */
  met: readonly string[] = [];
  #isStopped = false;
  #abort: () => void = () => {};

  constructor(ports: Pick<DiscoveryPorts, "lookUp" | "ask">) {
    this.#ports = ports;
  }

  /** The next round asks there, too. */
  hear(address: string): void {
    if (this.#heard.size < MAX_HEARD) this.#heard.add(address);
  }

  /** One at a time. After `stop`, the result is incomplete. */
  async round(inquiry: Inquiry): Promise<Asked[]> {
    const stopped = new Promise<void>((resolve) => {
      this.#abort = resolve;
    });
    const listed = await Promise.race([this.#ports.lookUp(), stopped.then((): string[] => [])]);
    if (this.#isStopped) return [];
    const addresses = [...new Set([...listed, ...this.#heard])];
    this.#heard.clear();
    const replies = await this.#ports.ask(addresses, inquiry, stopped);
    const asked = addresses.map((address, i) => {
      return { address, isListed: listed.includes(address), reply: replies[i]! };
    });
    const cards = peersIn(asked);
    this.met = cards.map(({ address }) => address);
    for (const address of [...this.met, ...cards.flatMap(({ knows }) => knows)]) this.hear(address);
    // A member that is listed under another address need not be asked twice.
    for (const { address } of peersIn(asked.filter(({ isListed }) => isListed))) {
      if (!listed.includes(address)) this.#heard.delete(address);
    }
    return asked;
  }

  stop(): void {
    this.#isStopped = true;
    this.#abort();
  }
}

/** One for each disk: a member may answer at several addresses. */
export function peersIn(asked: readonly Asked[]): PeerInfo[] {
  const cards = asked.flatMap(({ reply }) => ("card" in reply ? [reply.card] : []));
  return [...new Map(cards.map((card) => [card.diskId, card])).values()];
}
