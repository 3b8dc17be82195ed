// The Hrana services that the program's thread knows by number: its own, those of its ports, and that of exclusive
// work.

import type { CancelSignal } from "../../../base/cancel.js";
import {
  type CheckedListenOptions,
  type DatabaseListener,
  MOST_ANSWER_BYTES,
} from "../../../sql/api/listen-options.js";
import { listenFor } from "../../../sql/api/listener.js";
import type { Backend } from "../../../sql/hrana/backend.js";
import { errorIn } from "../../../sql/hrana/responses.js";
import {
  closedRefusal,
  HranaService,
  type HttpAnswer,
  type ServiceLimits,
} from "../../../sql/hrana/service.js";
import { type HttpCall, OWN_SERVICE, type SentAnswer } from "../../border/calls.js";
import { chunksOfPipeline, encodePipeline } from "../../border/sent-pipeline.js";
import type { SharedState } from "../../border/shared-state.js";
import { POLICIES } from "../sessions/origins.js";
import { MOST_OWN_STREAMS, type Sessions } from "../sessions/sessions.js";
import { LentStreams } from "./lent-streams.js";
import { DatabasePortService } from "./port-service.js";

type Service = Pick<HranaService, "answer"> & Partial<Pick<HranaService, "closeStream" | "close">>;

const OWN_LIMITS = { maxAnswerBytes: MOST_ANSWER_BYTES, maxStreams: MOST_OWN_STREAMS };

export class Services {
  readonly #sessions: Sessions;
  readonly #services = new Map<number, Service>();
  readonly #listeners = new Map<number, DatabaseListener>();
  /** The large answers that the program has yet to take, by the ids of their calls. */
  readonly #untaken = new Map<number, NonNullable<HttpAnswer["large"]>["rows"]>();
  #lastNumber = OWN_SERVICE;
  readonly lent: LentStreams;

  constructor(sessions: Sessions, shared: SharedState, limits: ServiceLimits = OWN_LIMITS) {
    const own = new HranaService(sessions.backend(POLICIES.program), limits);
    this.#sessions = sessions;
    this.#services.set(OWN_SERVICE, own);
    this.lent = new LentStreams(sessions, shared, own);
  }

  /** Without a service, this only takes a number. */
  add(service?: Service): number {
    this.#lastNumber += 1;
    if (service !== undefined) this.#services.set(this.#lastNumber, service);
    return this.#lastNumber;
  }

  openForPort(
    limits: ServiceLimits,
    url: string | undefined,
    isReadOnly: boolean,
    fingerprint: string,
  ): number {
    return this.add(
      new DatabasePortService(this.#sessions, { fingerprint, isReadOnly, isRelayed: true }, limits, url),
    );
  }

  async listen(options: CheckedListenOptions): Promise<{ service: number; url: string }> {
    const { replica } = this.#sessions.context;
    const listener = await listenFor(
      (isReadOnly, fingerprint) =>
        new DatabasePortService(
          this.#sessions,
          { fingerprint, isReadOnly, isRelayed: false },
          options,
          options.url,
        ),
      this.#sessions.context,
      options,
    );
    const service = this.add();
    this.#listeners.set(service, listener);
    if (!replica.isOpen || replica.isClosing) await this.close(service);
    return { service, url: listener.url };
  }

  async answer(id: number, call: HttpCall, gone: CancelSignal): Promise<SentAnswer> {
    const { method, path, attempt, handback } = call;
    const service = this.#services.get(call.service);
    const answer = (backend?: Backend): Promise<HttpAnswer> =>
      service?.answer(method, path, call.body, gone, true, backend) ?? Promise.resolve(closedRefusal());
    const { status, body, large, pipeline } = await (handback === undefined
      ? answer(attempt && this.#sessions.backend(POLICIES.program, attempt))
      : this.lent.takeBack(handback, answer));
    const baton = pipeline?.baton ?? null;
    if (large === undefined)
      return pipeline?.results.some(errorIn)
        ? { status, body, baton, pipeline: encodePipeline(pipeline) }
        : { status, body, baton };
    this.#untaken.set(id, large.rows);
    const sent = encodePipeline(pipeline!);
    return { status, body: null, baton, pipeline: sent, movedBuffers: chunksOfPipeline(sent) };
  }

  releaseAnswer(id: number): void {
    this.#untaken.get(id)?.disown();
    this.#untaken.delete(id);
  }

  closeStream(service: number, baton: string | null): void {
    this.#services.get(service)?.closeStream?.(baton);
  }

  async close(service: number): Promise<void> {
    this.#services.get(service)?.close?.();
    this.#services.delete(service);
    await this.#listeners.get(service)?.close();
    this.#listeners.delete(service);
  }

  async closeListeners(): Promise<void> {
    await Promise.all([...this.#listeners.keys()].map((service) => this.close(service)));
  }

  /** The budget belongs to the process, and outlives this replica. */
  releaseAnswers(): void {
    for (const id of this.#untaken.keys()) this.releaseAnswer(id);
  }
}
