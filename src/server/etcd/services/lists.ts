// `Range` for more than one key, and `RangeStream`. Lists in key order are read piece by piece while they are sent.
// Those that are sorted or filtered are read first, and are in memory until they have been sent.

import { concatBytes } from "../../../base/bytes.js";
import { every } from "../../../base/wait.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import {
  type RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  RangeRequest_SortOrder as SortOrder,
} from "../../../transport/proto/gen/rpc.js";
import { isFiltered, isInKeyOrder } from "../../kv/reads/range.js";
import { RangeList } from "../../kv/reads/range-list.js";
import { checkQuery } from "../../kv/requests/check.js";
import { refused } from "../calls/errors.js";
import type { Call, UnaryCall } from "../calls/service.js";
import type { StoreCalls } from "./store-calls.js";

/** A list may hold up a compaction for this long at most. Otherwise a slow client could fill the disk. */
const MAX_HOLD_UP_MS = 5 * 60_000;

export class Lists {
  readonly #store: StoreCalls;

  constructor(store: StoreCalls) {
    this.#store = store;
  }

  range(request: RangeRequest, call: UnaryCall): Promise<Uint8Array> {
    const isPlain = isInKeyOrder(request) && !isFiltered(request);
    return isPlain ? this.#inPieces(request, call) : this.#whole(request, call);
  }

  async #inPieces(request: RangeRequest, call: UnaryCall): Promise<Uint8Array> {
    const list = new RangeList(request, false);
    try {
      const { piece } = await this.#store.readLong({ kind: "list", list }, call, request.serializable);
      const head = this.#store.encodedHeader(list.storeRevision);
      const tail = encodeMessage(RangeResponse, endOf(list));
      const length = head.length + list.length + tail.length;
      if (list.isDone && length <= this.#store.sizes.joinedListBytes) {
        const response = concatBytes([head, piece, tail]);
        list.recycle();
        return response;
      }
      for await (const part of this.#piecesOf(list, piece, call)) {
        await call.sendParts(part === piece ? [head, part] : [part], length);
      }
      return tail;
    } finally {
      list.close();
    }
  }

  async #whole(request: RangeRequest, call: UnaryCall): Promise<Uint8Array> {
    const answer = await this.#store.readLong({ kind: "encodedRange", request }, call, request.serializable);
    const parts = [this.#store.encodedHeader(answer.revision), ...answer.parts];
    const length = parts.reduce((sum, part) => sum + part.length, 0);
    if (length <= this.#store.sizes.joinedListBytes) return concatBytes(parts);
    await call.sendParts(parts, length);
    return new Uint8Array(0);
  }

  /**
   * As in etcd, only the last message has the header and the count. It also has the last keys, because kube-apiserver
   * stops reading as soon as it has as many as its limit.
   */
  async *stream(request: RangeRequest, call: Call): AsyncGenerator<Uint8Array> {
    checkStreamed(request);
    const list = new RangeList(request, true);
    try {
      const { piece } = await this.#store.read({ kind: "list", list }, call, request.serializable);
      const rangeResponse = { ...endOf(list), header: this.#store.header(list.storeRevision) };
      if (piece.length === 0) return yield encodeMessage(RangeStreamResponse, { rangeResponse });
      for await (const message of this.#piecesOf(list, piece, call)) {
        yield list.isDone ? list.pieceWith(encodeMessage(RangeResponse, rangeResponse)) : message;
      }
    } finally {
      list.close();
    }
  }

  /** Each piece must have been sent before the next one is requested. */
  async *#piecesOf(list: RangeList, first: Uint8Array, call: Call): AsyncGenerator<Uint8Array> {
    const stopLooking = every(
      this.#store.clock,
      MAX_HOLD_UP_MS,
      () => list.holdsUpCompaction && list.close(),
    );
    try {
      yield first;
      while (!list.isDone) yield (await this.#store.read({ kind: "list", list }, call, true)).piece;
      list.recycle();
    } finally {
      stopLooking();
    }
  }
}

function endOf({ more, count }: RangeList): RangeResponse {
  return { header: undefined, kvs: [], more, count };
}

function checkStreamed(request: RangeRequest): void {
  const refusal = checkQuery({ kind: "range", request });
  if (refusal !== null) throw refused(refusal);
  const lacking = (what: string) =>
    new GrpcError(GrpcCode.unimplemented, `RangeStream does not support ${what}`);
  if (request.sortOrder !== SortOrder.NONE && !isInKeyOrder(request)) throw lacking("custom sort orders");
  if (isFiltered(request)) throw lacking("revision filters");
}
