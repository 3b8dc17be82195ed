// Turns the names of peers into IP addresses. Rules: a name has one lookup at a time, and no dial waits for it if the
// name has had an address before. So replicas reconnect at once (F31), even while the name servers are slow or down. An
// outdated address costs one attempt, and the handshake tells who is there.

import type { LookupAddress } from "node:dns";
import type { LookupFunction } from "node:net";
import type { Timers } from "../../../base/clock.js";
import { inTime } from "../../../base/wait.js";
import { setTimeout } from "../../../runtime/timers.js";
import { type Found, LookupProcess, lookUpHere } from "./lookup-process.js";

/** A known name is looked up this much later, because starting a process for that would delay the connection. */
const REFRESH_AFTER_MS = 100;
const CURRENT_WITHIN_MS = 1000;

export class PeerNames {
  readonly #lookUp: (name: string, hints: number) => Promise<Found>;
  readonly #known = new Map<string, LookupAddress[]>();
  readonly #inFlight = new Map<string, Promise<Found>>();
  /** A lookup that hangs is waited for only once. */
  readonly #waits = new WeakMap<Promise<Found>, Promise<unknown>>();

  constructor(lookUp: (name: string, hints: number) => Promise<Found>) {
    this.#lookUp = lookUp;
  }

  async find(name: string, hints: number): Promise<Found> {
    const known = this.#known.get(name);
    if (known === undefined) return this.#refresh(name, hints);
    setTimeout(() => void this.#refresh(name, hints), REFRESH_AFTER_MS).unref();
    return known;
  }

  /** For a list that says whom to trust. The last addresses count only if the name servers are slow or down. */
  async findCurrent(name: string, clock: Timers): Promise<Found> {
    const lookup = this.#refresh(name, 0);
    if (!this.#waits.has(lookup)) this.#waits.set(lookup, inTime(clock, CURRENT_WITHIN_MS, lookup));
    await this.#waits.get(lookup);
    return this.#known.get(name) ?? lookup;
  }

  #refresh(name: string, hints: number): Promise<Found> {
    const lookup =
      this.#inFlight.get(name) ??
      this.#lookUp(name, hints).then((found) => {
        this.#inFlight.delete(name);
        if (typeof found !== "string") this.#known.set(name, found);
        // Any other error says nothing about the name.
        else if (found === "ENOTFOUND") this.#known.delete(name);
        return found;
      });
    this.#inFlight.set(name, lookup);
    return lookup;
  }
}

// All replicas of a program share these, and so do the attempts of one to join.
let child: LookupProcess | null = null;
export const peerNames = new PeerNames((name, hints) => {
  // It needs no name server, and is not worth a process.
  if (name === "localhost") return lookUpHere(name, hints);
  if (child === null || child.isOver) child = new LookupProcess();
  return child.lookUp(name, hints);
});

/** The option `lookup` of a connection to a peer. Node.js does not call it for IP addresses. */
export const lookUpPeer: LookupFunction = (name, { all, hints = 0 }, done) => {
  void peerNames.find(name, hints).then((found) => {
    if (typeof found === "string") {
      done(Object.assign(new Error(`getaddrinfo ${found} ${name}`), { code: found }), []);
    } else if (all === true) done(null, found);
    else done(null, found[0]!.address, found[0]!.family);
  });
};
