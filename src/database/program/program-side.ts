// Puts together all that the program's thread has of one database, apart from `Request`, `Response` and sockets.
import { type LeaderWork, lead } from "../../library/for-products/threads.js";
import { OWN_SERVICE } from "../border/calls.js";
import type { StreamValues } from "../engine/stream-values.js";
import { ExclusiveWork } from "./exclusive-work.js";
import { type QuickReadOptions, QuickReads } from "./quick-reads.js";
import { RemoteConnection } from "./remote-connection.js";
import type { RemoteReplica } from "./remote-replica.js";
import { RemoteService } from "./remote-service.js";

export class ProgramSide {
  readonly replica: RemoteReplica;
  readonly quickReads: QuickReads;
  readonly service: RemoteService;
  readonly exclusive: ExclusiveWork;
  /** For each call of `lead` that has not been ended, the function that ends it. */
  readonly #leaderWork = new Set<() => void>();

  constructor(replica: RemoteReplica, options: QuickReadOptions) {
    this.replica = replica;
    this.quickReads = new QuickReads(replica, options);
    this.service = new RemoteService(replica, OWN_SERVICE, this.quickReads);
    this.exclusive = new ExclusiveWork(replica);
    // The crash is the failure to report. A later `close` still rejects if this one does.
    void replica.remote.crashed.then(() => Promise.allSettled([this.close()]));
  }

  connect(pragmas: StreamValues["pragmas"]): RemoteConnection {
    return new RemoteConnection(this.replica, this.quickReads, pragmas);
  }

  holdForConnection(): () => void {
    return this.replica.keepAlive.holdForConnection();
  }

  catchUp(): Promise<void> {
    return this.replica.port.ask("catchUp");
  }

  lead(work: LeaderWork): () => void {
    const { port } = this.replica;
    const stop = lead(this.replica, work);
    const release = this.replica.keepAlive.hold();
    this.#leaderWork.add(stop);
    port.tell("noteLeaderWork", true);
    return () => {
      stop();
      release();
      this.#leaderWork.delete(stop);
      port.tell("noteLeaderWork", this.#leaderWork.size > 0);
    };
  }

  close(): Promise<void> {
    this.quickReads.close();
    return this.replica.close();
  }
}
