// What the clients of one token get on a port: Hrana, lasting connections on top of it, and watches.

import type { CancelSignal } from "../../../base/cancel.js";
import { marksOfCluster } from "../../../library/for-products/storage.js";
import type { PortService } from "../../../sql/api/port.js";
import type { Backend } from "../../../sql/hrana/backend.js";
import { CONNECTION_PATH, ORIGIN_PATH, SIGNAL_PATH } from "../../../sql/hrana/extensions.js";
import { HranaService, type HttpAnswer, type ServiceLimits } from "../../../sql/hrana/service.js";
import { changeEvents } from "../../border/change-events.js";
import { NEW_CONNECTION } from "../../engine/stream-values.js";
import { ConnectionStream } from "../sessions/connection-stream.js";
import type { Context } from "../sessions/context.js";
import { nextChange } from "../sessions/next-change.js";
import { type PortClients, portPolicy } from "../sessions/origins.js";
import type { Sessions } from "../sessions/sessions.js";

export class DatabasePortService extends HranaService implements PortService {
  readonly #context: Context;
  readonly #ofConnections: Backend;
  /** The running calls of lasting connections, by their ids. */
  readonly #calls = new Map<string, ConnectionStream>();

  constructor(sessions: Sessions, clients: PortClients, limits: ServiceLimits, url?: string) {
    const backend = sessions.backend(portPolicy("program", clients));
    const lasting = portPolicy("lasting", clients);
    super(backend, limits, url);
    this.#context = sessions.context;
    this.#ofConnections = {
      ...backend,
      open: () => new ConnectionStream(sessions.connect(NEW_CONNECTION, lasting), this.#calls),
    };
  }

  override async answer(
    method: string,
    path: string,
    body: string,
    gone?: CancelSignal,
    takesPieces = false,
  ): Promise<HttpAnswer> {
    if (method === "GET" && path === ORIGIN_PATH)
      return { status: 200, body: JSON.stringify({ marks: marksOfCluster(this.#context.replica) }) };
    if (path === CONNECTION_PATH)
      return super.answer(method, "/v3/pipeline", body, gone, takesPieces, this.#ofConnections);
    if (method !== "POST" || !path.startsWith(`${SIGNAL_PATH}/`))
      return super.answer(method, path, body, gone, takesPieces);
    const [id = "", signal = ""] = path.slice(SIGNAL_PATH.length + 1).split("/");
    this.#calls.get(id)?.signal(signal);
    return { status: 200, body: "" };
  }

  events(tables: readonly string[] | null, signal: CancelSignal): AsyncGenerator<string, void, void> {
    const context = this.#context;
    return changeEvents(
      {
        clock: context.replica.clock,
        catchUp: () => context.catchUp(),
        nextChange: (interest, wait) => nextChange(context, interest, wait),
      },
      tables,
      signal,
    );
  }
}
