// The header of every response: cluster, answering member, revision, and as `raft_term` the round of the leader's
// ballot, which never decreases.
import { encodeMessage } from "../../../transport/proto/encode.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import { type ResponseHeader, type TxnResponse, WatchResponse } from "../../../transport/proto/gen/rpc.js";
import type { KvReplica } from "./kv-replica.js";
import { clusterIdOf, memberIdOf } from "./member-id.js";
import { SingleKeyResponses } from "./single-key-response.js";

export class Headers {
  readonly #clusterId: string;
  readonly #shownClusterId: bigint;
  readonly #memberIds = new Map<number, bigint>();
  readonly #ownId: bigint;
  readonly #singleKey: SingleKeyResponses;
  #term: number;
  /** The header that was encoded last. */
  #encoded: { readonly revision: number; readonly term: number; readonly bytes: Uint8Array };

  /** `clusterId` has 16 hex digits. */
  constructor(replica: KvReplica, clusterId: string) {
    this.#clusterId = clusterId;
    this.#shownClusterId = clusterIdOf(clusterId);
    const { id, round } = replica.status();
    this.#ownId = this.memberId(id);
    this.#singleKey = new SingleKeyResponses(this.#shownClusterId, this.#ownId);
    this.#term = round;
    this.#encoded = { revision: -1, term: 0, bytes: new Uint8Array(0) };
    // Cached, because a status takes longer to create than most responses.
    replica.on("leader", () => {
      this.#term = Math.max(this.#term, replica.status().round);
    });
  }

  memberId(replica: number): bigint {
    let id = this.#memberIds.get(replica);
    if (id === undefined) {
      id = memberIdOf(this.#clusterId, replica);
      this.#memberIds.set(replica, id);
    }
    return id;
  }

  /** Encoded as the first field of a response, which many responses can share. */
  encodedAt(revision: number): Uint8Array {
    const { revision: known, term, bytes } = this.#encoded;
    if (revision === known && term === this.#term) return bytes;
    const encoded = encodeMessage(WatchResponse, { ...WatchResponse.create(), header: this.at(revision) });
    this.#encoded = { revision, term: this.#term, bytes: encoded };
    return encoded;
  }

  /** The whole encoded response to a read of one key, or without `count` to a put. */
  withKey(revision: number, kv: KeyValue | undefined, count = 0): Uint8Array {
    return this.#singleKey.encode(revision, this.#term, kv, count);
  }

  /** The whole encoded response to a transaction; null unless it has nothing but puts without previous values. */
  withPuts(revision: number, { succeeded, responses }: TxnResponse): Uint8Array | null {
    for (const { responsePut } of responses) {
      if (responsePut === undefined || responsePut.prevKv !== undefined) return null;
    }
    return this.#singleKey.encodePuts(revision, this.#term, succeeded, responses.length);
  }

  /** With `revision` 0 the header has none, as in the Cluster service. */
  at(revision: number): ResponseHeader {
    return { clusterId: this.#shownClusterId, memberId: this.#ownId, revision, raftTerm: this.#term };
  }
}
