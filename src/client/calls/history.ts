// Notices that the endpoints lead to another history than before, as after a restore from a backup: the cluster id has
// changed, or the revision has gone back. Rule: a lower revision alone proves nothing, because a member may lag and
// answers may overtake each other. Only a linearizable call must show every revision that was seen before it began.
import type { ResponseHeader } from "../../transport/proto/gen/rpc.js";
import { ClusterChanged } from "../api/errors.js";

/** One history of revisions, as far as the client has seen it. */
export class History {
  /** 0 until a server has told it. */
  clusterId = 0n;
  /** The highest one seen. */
  revision = 0;
  /** Null while the endpoints lead to this history. */
  end: ClusterChanged | null = null;
  readonly #atEnd = new Set<(error: ClusterChanged) => void>();

  /** Returns a function that removes the listener. */
  onEnd(listener: (error: ClusterChanged) => void): () => void {
    this.#atEnd.add(listener);
    return () => this.#atEnd.delete(listener);
  }

  finish(error: ClusterChanged): void {
    this.end = error;
    for (const listener of this.#atEnd) listener(error);
  }

  /** Throws `ClusterChanged` if it has ended. */
  check(): void {
    if (this.end !== null) throw this.end;
  }
}

/** What the client had seen when a call began. */
export interface Seen {
  readonly history: History;
  readonly revision: number;
}

const CAUSE = "it was restored from a backup or created again, or the endpoints belong to different clusters";

export class Histories {
  current = new History();

  get seen(): Seen {
    return { history: this.current, revision: this.current.revision };
  }

  /** Takes the header of every response. If it is from another history, the current one ends before this returns. */
  note(header: ResponseHeader | undefined, before: Seen, isLinearizable: boolean): void {
    if (header === undefined) return;
    const { current } = this;
    const { clusterId, revision } = header;
    // A late answer from a cluster that has been replaced already.
    if (before.history !== current && clusterId === before.history.clusterId) return;
    // Proxies leave out the id in some responses.
    if (clusterId !== 0n && current.clusterId !== 0n && clusterId !== current.clusterId) {
      const [from, to] = [current.clusterId, clusterId].map((id) => id.toString(16));
      this.#replace(header, `the cluster's id has changed from ${from} to ${to}`);
    } else if (isLinearizable && this.isBehind(header, before)) {
      this.#replace(header, `the cluster's revision has gone back from ${before.revision} to ${revision}`);
    } else if (before.history === current) {
      // With the same id, the answer to an earlier call could be from either history.
      current.clusterId ||= clusterId;
      current.revision = Math.max(current.revision, revision);
    }
  }

  /** Whether the server that sent this lags, or has another history. */
  isBehind(header: ResponseHeader | undefined, before: Seen): boolean {
    const revision = header?.revision ?? 0;
    return before.history === this.current && revision > 0 && revision < before.revision;
  }

  #replace({ clusterId, revision }: ResponseHeader, what: string): void {
    const old = this.current;
    this.current = new History();
    this.current.clusterId = clusterId;
    this.current.revision = revision;
    old.finish(new ClusterChanged(`${what}: ${CAUSE}`));
  }
}
