// What stands behind the client's `fetch`: a Hrana service whose streams are on the replicas.
import type { CancelSignal } from "../../base/cancel.js";
import { BadRequest, readPipeline } from "../../sql/hrana/requests.js";
import { answerWithoutSql, CURSOR, type HttpAnswer, refusal } from "../../sql/hrana/service.js";
import { SqlError } from "../../sql/queries/sql-error.js";
import { firstErrorIn } from "./answers.js";
import type { Router } from "./router.js";

export class RoutedService {
  readonly #router: Router;

  constructor(router: Router) {
    this.#router = router;
  }

  /** Its `pipeline` has only the first error, which `prismaFetch` needs. */
  async answer(method: string, path: string, body: string, gone?: CancelSignal): Promise<HttpAnswer> {
    const local = answerWithoutSql(method, path);
    if (local !== null) return local;
    try {
      const outcome = await this.#router.send({
        path,
        body,
        pipeline: readPipeline(body, path === CURSOR),
        gone,
      });
      if (outcome instanceof SqlError)
        return {
          ...refusal(503, outcome.code, outcome.message),
          pipeline: { baton: null, results: [outcome] },
        };
      const error = firstErrorIn(outcome);
      return {
        status: 200,
        body: outcome.body,
        pipeline: { baton: outcome.baton, results: error ? [error] : [] },
      };
    } catch (error) {
      if (!(error instanceof BadRequest)) throw error;
      return refusal(400, "PROTO_ERROR", error.message);
    }
  }

  closeStream(baton: string | null): void {
    this.#router.closeStream(baton);
  }
}
