// The KV service: writes are proposed, reads are not. Every replica accepts every request.

import { untilCanceled } from "../../../base/cancel.js";
import { encodeMessage } from "../../../transport/proto/encode.js";
import {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  RangeRequest,
  TxnRequest,
  TxnResponse,
} from "../../../transport/proto/gen/rpc.js";
import { isReadOnly } from "../../kv/requests/check.js";
import { encodeDelete, encodeTxn, isShort } from "../../kv/requests/response-steps.js";
import { encodeLong } from "../calls/long-response.js";
import { type Method, streamEncoded, type UnaryCall, unary, unaryEncoded } from "../calls/service.js";
import type { StoreDisk } from "../calls/store-status.js";
import type { LimitsKeeper } from "./limits-keeper.js";
import { Lists } from "./lists.js";
import type { StoreCalls } from "./store-calls.js";

export class KvService {
  readonly #store: StoreCalls;
  readonly #disk: Pick<StoreDisk, "compacted">;
  readonly #limits: LimitsKeeper;
  readonly #lists: Lists;

  constructor(store: StoreCalls, disk: Pick<StoreDisk, "compacted">, limits: LimitsKeeper) {
    this.#store = store;
    this.#disk = disk;
    this.#limits = limits;
    this.#lists = new Lists(store);
  }

  methods(): Method[] {
    const path = <Name extends string>(name: Name) => `/etcdserverpb.KV/${name}` as const;
    return [
      unaryEncoded(path("Range"), RangeRequest, (request, call) =>
        request.rangeEnd.length === 0 ? this.#store.get(request, call) : this.#lists.range(request, call),
      ),
      streamEncoded(path("RangeStream"), RangeRequest, (request, call) => this.#lists.stream(request, call)),
      unaryEncoded(path("Put"), PutRequest, (request, call) => this.#store.put(request, call)),
      unaryEncoded(path("DeleteRange"), DeleteRangeRequest, async (request, call) => {
        const response = await this.#store.forward({ kind: "deleteRange", request }, call);
        if (isShort(response)) return encodeMessage(DeleteRangeResponse, response);
        return encodeLong(this.#store, (budget) => encodeDelete(response, budget), call.signal);
      }),
      unaryEncoded(path("Txn"), TxnRequest, (request, call) => this.#txn(request, call)),
      unary(path("Compact"), CompactionRequest, CompactionResponse, (request, call) =>
        this.#compact(request, call),
      ),
    ];
  }

  async #compact(request: CompactionRequest, call: UnaryCall): Promise<CompactionResponse> {
    const response = await this.#store.forward({ kind: "compact", request }, call);
    await this.#limits.compacted(call);
    if (request.physical) {
      call.liftTimeLimit();
      await untilCanceled(this.#disk.compacted(), call.signal);
    }
    return response;
  }

  async #txn(request: TxnRequest, call: UnaryCall): Promise<Uint8Array> {
    if (isReadOnly(request)) {
      const local = isSerializable(request);
      const { response, revision } = await this.#store.readLong({ kind: "txn", request }, call, local);
      return this.#encodeTxn(revision, response, call);
    }
    const { response, revision } = await this.#store.txn(request, call);
    return this.#store.encodedPuts(revision, response) ?? this.#encodeTxn(revision, response, call);
  }

  #encodeTxn(revision: number, bare: TxnResponse, { signal }: UnaryCall): Uint8Array | Promise<Uint8Array> {
    const response = { ...bare, header: this.#store.header(revision) };
    if (isShort(response)) return encodeMessage(TxnResponse, response);
    return encodeLong(this.#store, (budget) => encodeTxn(response, budget), signal);
  }
}

/** True if every operation is a serializable range. A transaction without operations only compares, so it is not. */
function isSerializable(txn: TxnRequest): boolean {
  const ops = [...txn.success, ...txn.failure];
  return ops.length > 0 && ops.every((op) => op.requestRange?.serializable === true);
}
