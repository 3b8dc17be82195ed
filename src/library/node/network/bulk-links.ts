// Separate connections for bulk bundles, so that pieces of snapshots never queue in front of heartbeats.

import type { ReplicaId } from "../../../paxos/terms/ballot.js";
import { performance } from "../../../runtime/timers.js";
import { FRAME_KINDS } from "../../wire/frame.js";
import { decodeHello, decodeSighting, encodeBare, type Sighting } from "../../wire/handshake.js";
import { decodeMessage } from "../../wire/message-codec.js";
import type { BundleMessage } from "../../wire/peer-message.js";
import type { Link } from "./link.js";

/** In calls of `look`, of which there are two per second by default. */
const RETRY_LOOKS = 10;
const SILENT_LOOKS = 10;
const IDLE_LOOKS = 120;

interface BulkHost {
  mainOf(peer: ReplicaId): Link | null;
  /** Connects to the other side of `main`, and sends `bulk`. Null: there is no address to connect to. */
  dial(main: Link): Link | null;
  /** Whether the certificate of an incoming link, if it has one, is valid for `peer`. */
  fitsCertificate(link: Link, peer: ReplicaId): boolean;
  onBundle(from: ReplicaId, bundle: BundleMessage): void;
  onBadFrame(link: Link, what: string): void;
}

/** Only the side that connects sends bundles, so two sides that connect at once have nothing to agree on. */
export class BulkLinks {
  readonly #host: BulkHost;
  /** Every open bulk link, with the main link that it belongs to. */
  readonly #mains = new Map<Link, Link>();
  /** The last attempt to connect, by main link. */
  readonly #attempts = new WeakMap<Link, { readonly link: Link | null; readonly looks: number }>();
  #looks = 0;

  constructor(host: BulkHost) {
    this.#host = host;
  }

  has(link: Link): boolean {
    return this.#mains.has(link);
  }

  /** The link for the next bulk bundle, which is `main` until another one is established. */
  choose(main: Link): Link {
    const last = this.#attempts.get(main);
    if (last?.link && this.has(last.link)) return last.link.number === 0 ? main : last.link;
    if (last === undefined || this.#looks - last.looks >= RETRY_LOOKS) {
      const link = this.#host.dial(main);
      this.#attempts.set(main, { link, looks: this.#looks });
      if (link !== null) this.#mains.set(link, main);
    }
    return main;
  }

  /** An incoming link has begun with `bulk`. A refusal is not reported, because the main link may have just ended. */
  accept(link: Link, payload: Uint8Array): void {
    const run = decodeSighting(payload);
    const main = run && this.#host.mainOf(run.replica);
    if (run === null) this.#host.onBadFrame(link, "malformed bulk frame");
    else if (main === null || !isHeldBy(main, run)) link.drop();
    else if (main.secureSocket !== null && link.secureSocket === null) link.drop();
    else if (!this.#host.fitsCertificate(link, main.peer)) link.drop();
    else {
      for (const [old, its] of this.#mains) if (its === main && old.dialled === 0) old.drop();
      this.#mains.set(link, main);
      link.hello = main.hello;
      link.settle(main.number, performance.now());
      link.tell(encodeBare(FRAME_KINDS.pong));
    }
  }

  onPayload(link: Link, payload: Uint8Array): void {
    const main = this.#mains.get(link)!;
    if (this.#host.mainOf(main.peer) !== main) link.drop();
    else if (link.dialled === 0) {
      const message = payload[0] === FRAME_KINDS.message ? decodeMessage(payload.subarray(1)) : null;
      if (message?.kind === "bundle" && message.isBulk) this.#host.onBundle(main.peer, message);
      else this.#host.onBadFrame(link, "misplaced frame");
    } else if (link.hello === null) {
      const first = decodeHello(payload);
      if (first.kind === "hello" && isHeldBy(main, first.hello)) link.hello = first.hello;
      else link.drop();
    } else if (payload[0] !== FRAME_KINDS.pong) this.#host.onBadFrame(link, "misplaced frame");
    else if (link.number === 0) link.settle(main.number, performance.now());
  }

  /** Closes links that are stuck, dead or idle. Receivers send `pong` unasked, because a ping would wait in line. */
  look(now: number, stallMs: number): void {
    this.#looks += 1;
    for (const link of this.#mains.keys()) {
      const receives = link.dialled === 0;
      const patience = receives ? IDLE_LOOKS : SILENT_LOOKS;
      if (link.countSilence() >= patience || link.isStuck(now, stallMs)) link.drop();
      else if (receives) link.tell(encodeBare(FRAME_KINDS.pong));
    }
  }

  /** The socket of a link of either kind has closed. */
  onGone(gone: Link): void {
    this.#mains.delete(gone);
    for (const [link, main] of this.#mains) if (main === gone) link.drop();
  }
}

function isHeldBy({ hello }: Link, { replica, diskId, incarnation, run }: Sighting): boolean {
  return (
    hello?.replica === replica &&
    hello.diskId === diskId &&
    hello.incarnation === incarnation &&
    hello.run === run
  );
}
