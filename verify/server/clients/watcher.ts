// A client that watches a prefix, and resumes at another member whenever its stream ends. It must get every event once
// and in order, and none without the right to it.
import { REFUSALS } from "../../../src/server/etcd/calls/errors.js";
import { boundsOf } from "../../../src/server/kv/state/bounds.js";
import type { WatchResponse } from "../../../src/transport/proto/gen/rpc.js";
import { WatchGuarantees } from "../../sim/observer/watch-guarantees.js";
import type { Machine } from "../../world/machine.js";
import { demand } from "../checks/answers.js";
import { type Client, ifRefused, WATCH } from "./client.js";
import { allOf, type Ground } from "./ground.js";

export class Watcher {
  readonly guarantees: WatchGuarantees;
  readonly #ground: Ground;
  readonly #client: Client;
  readonly #prefix: string;
  #last: Machine | null = null;

  constructor(ground: Ground, client: Client, prefix: string) {
    this.#ground = ground;
    this.#client = client;
    this.#prefix = prefix;
    const { key, rangeEnd } = allOf(prefix);
    const interest = {
      bounds: boundsOf(key, rangeEnd),
      hidesPuts: false,
      hidesDeletes: false,
      withPrevious: true,
    };
    this.guarantees = new WatchGuarantees(ground.truth.history, `the watch of ${client.user}`, interest, 1);
  }

  /** Never resolves. */
  async run(): Promise<void> {
    const { log, dice } = this.#ground.site;
    for (;;) {
      await log.sleep(dice.pick([50, 300, 2000]));
      await this.#watch().catch(ifRefused);
    }
  }

  async #watch(): Promise<void> {
    const { log, dice } = this.#ground.site;
    const { guarantees } = this;
    const createRequest = {
      ...allOf(this.#prefix),
      startRevision: guarantees.seenUpTo + 1,
      prevKv: true,
      progressNotify: true,
    };
    const call = this.#client.open(
      WATCH.watch,
      { createRequest },
      { paceMs: dice.pick([0, 0, 100]), timeoutMs: 4000 },
    );
    guarantees.resumes();
    const isOpenToAll = (): boolean => this.#ground.truth.rights.verdicts.at(-1)!("", "read", this.#prefix);
    let wasOpenToAll = false;
    for (let response = await call.next(); response !== null; response = await call.next()) {
      if (response.canceled) {
        call.raw.cancel();
        return this.#onCanceled(response);
      }
      wasOpenToAll ||= isOpenToAll();
      if (response.created) continue;
      if (wasOpenToAll && !isOpenToAll() && this.#client.hasCertificate)
        log.reach("a certificate's watch outlasts the start of authentication");
      this.#onResponse(response);
      if (this.#last !== null && this.#last !== call.at) log.reach("a watch resumes at another member");
      this.#last = call.at;
    }
  }

  #onResponse({ header, events }: WatchResponse): void {
    const { site, truth } = this.#ground;
    if (events.length === 0) {
      site.log.reach("a watch reports its progress");
      this.guarantees.onProgress(header!.revision);
      return;
    }
    this.guarantees.onEvents(events, header!.revision);
    // A member that has an event also has all changes of rights before it.
    const since = truth.rights.verdicts.slice(truth.rightsAt(events.at(-1)!.kv!.modRevision));
    const { user } = this.#client;
    demand(
      since.some((verdict) => verdict(user, "read", this.#prefix)),
      () => `followsRights: ${user} gets an event of ${this.#prefix}`,
    );
  }

  async #onCanceled({ compactRevision, created, cancelReason }: WatchResponse): Promise<void> {
    const { log } = this.#ground.site;
    if (compactRevision === 0) {
      demand(
        !(this.#client.hasCertificate && cancelReason.endsWith(REFUSALS.userEmpty.text)),
        () => `followsRights: the watch of ${this.#client.user} is not judged by its certificate`,
      );
      if (!created) log.reach("a watch ends with its right");
      return this.#client.logIn();
    }
    log.reach("a watch ends at a compaction");
    this.guarantees.onCompacted(compactRevision);
    this.guarantees.seenUpTo = compactRevision - 1;
  }
}
