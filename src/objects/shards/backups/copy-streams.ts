// The streams through which a backup reads from copies. Unlike those of a route, each stays with the copy at which it
// was opened, because its values belong to one snapshot. If that copy is gone, the stream fails.

import { assert } from "../../../base/assert.js";
import type { PlatformSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { messageOf } from "../../../base/thrown.js";
import { Overloaded, Unavailable } from "../../../library/for-products/errors.js";
import { Waiters } from "../../../library/for-products/replicas.js";
import { decodeRefusal, decodeValue } from "../../machine/formats/value.js";
import { revived } from "../../machine/revived.js";
import type { BackupRequest, HubPort, ReplyMessage, Request, RouterPort } from "../mesh/messages.js";
import type { CopyReport, NodeId } from "../mesh/reports.js";
import { connectedNode, entryFor, NO_VIEW, type View } from "../mesh/view.js";

/** The first piece comes only when the copy has written its whole snapshot. */
const VALUE_MS = 1_800_000;

export interface CopyStreamsOptions {
  readonly hub: Pick<HubPort, "send" | "warn">;
  readonly clock: Clock;
  readonly electionMs: number;
  readonly requestTimeoutMs: number;
  randomHex(bytes: number): string;
}

/** Why a shard could not be saved. */
export class ShardNotSaved extends Unavailable {
  /** Another attempt may succeed. */
  readonly mayPass: boolean;

  constructor(shard: number, cause: unknown) {
    super(`cannot back up shard ${shard}: ${messageOf(cause)}`, { cause });
    this.mayPass = cause instanceof Unavailable || cause instanceof Overloaded;
  }
}

export interface CopyStream {
  readonly copy: CopyReport;
  /** Rejects with `ShardNotSaved`. Ask for one value at a time. */
  next(): Promise<unknown>;
  end(): void;
}

interface Opened {
  readonly copy: CopyReport;
  readonly connection: number;
  readonly number: number;
  /** The answer to the last request, once it has come. */
  reply: ReplyMessage | null;
}

export class CopyStreams implements RouterPort {
  readonly options: CopyStreamsOptions;
  /** It is aborted when the node closes. */
  readonly signal: PlatformSignal;
  view: View = NO_VIEW;
  readonly #waiters: Waiters;
  /** Each open stream is here under the number of its request, which its replies repeat. */
  readonly #opened = new Map<number, Opened>();
  #lastNumber: number;

  constructor(options: CopyStreamsOptions, signal: PlatformSignal) {
    this.options = options;
    this.signal = signal;
    this.#waiters = new Waiters(options.clock);
    // The router numbers its requests too, and so has this node before a restart.
    this.#lastNumber = Number.parseInt(options.randomHex(6), 16);
  }

  onView(view: View): void {
    this.view = view;
    this.#waiters.wake();
  }

  receive(from: NodeId, reply: ReplyMessage): void {
    const opened = this.#opened.get(reply.number);
    if (opened?.copy.node !== from) return;
    opened.reply = reply;
    this.#waiters.wake();
  }

  /** The shard's copies on the connected nodes. */
  copiesOf(shard: number): readonly CopyReport[] {
    const { view } = this;
    assert(view.stage === "formed", "no backup begins before the shards are formed");
    return entryFor(view.shards, shard).copies;
  }

  /** Waits up to `ms` for something about the view. Rejects if the node closes. */
  async until(isSo: () => boolean, ms: number): Promise<void> {
    await this.#waiters.until(isSo, { at: this.options.clock.now() + ms, signal: this.signal });
    this.signal.throwIfAborted();
  }

  /** `copy` is from the present view. Nothing is sent before the first value is asked for. */
  open(copy: CopyReport, request: BackupRequest): CopyStream {
    const { connection } = connectedNode(this.view, copy.node);
    this.#lastNumber += 1;
    const opened: Opened = { copy, connection, number: this.#lastNumber, reply: null };
    this.#opened.set(opened.number, opened);
    let upcoming: Request = request;
    return {
      copy,
      next: () => {
        const asked = upcoming;
        upcoming = { kind: "next" };
        return this.#ask(opened, asked);
      },
      end: () => {
        if (!this.#opened.delete(opened.number)) return;
        this.#send(opened, { kind: "end" });
        this.#waiters.wake();
      },
    };
  }

  async #ask(opened: Opened, request: Request): Promise<unknown> {
    const { shard, node } = opened.copy;
    const replied = (): ReplyMessage | null => opened.reply;
    opened.reply = null;
    if (this.#isIntact(opened)) this.#send(opened, request);
    await this.until(() => replied() !== null || !this.#isIntact(opened), VALUE_MS);
    const reply = replied();
    if (reply?.verdict === "done") return decodeValue(reply.value);
    if (reply?.verdict === "failed")
      throw new ShardNotSaved(shard, revived(decodeRefusal(reply.value as Uint8Array)));
    const reason = reply === null ? "its copy has stopped answering" : String(reply.value);
    throw new ShardNotSaved(shard, new Unavailable(`node ${node}: ${reason}`));
  }

  /** Whether the same run of the copy is still there, and no message to or from it has been lost. */
  #isIntact({ copy, connection, number }: Opened): boolean {
    // One that takes no messages may be in a thread that was stopped, and would never answer.
    if (copy.identity === null) return false;
    const node = this.view.nodes.get(copy.node);
    if (!this.#opened.has(number) || node?.connection !== connection) return false;
    return node.copies.some(
      ({ shard, identity }) => shard === copy.shard && identity?.run === copy.identity?.run,
    );
  }

  #send({ copy, number }: Opened, request: Request): void {
    this.options.hub.send(copy.node, { kind: "request", shard: copy.shard, number, request });
  }
}
