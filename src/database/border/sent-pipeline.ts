// Results and errors of SQL on their way to the program's thread.
import { decodeError, encodeError, type SentError } from "../../library/for-products/threads.js";
import type { PipelineResponse, StreamResponse } from "../../sql/hrana/responses.js";
import type { Chunk } from "../../sql/queries/packed-rows.js";
import type { Outcome, Result } from "../../sql/queries/results.js";
import { SqlError } from "../../sql/queries/sql-error.js";

export const ERROR_CLASSES = { SqlError };

type SentResponse =
  | Exclude<StreamResponse, { type: "batch" }>
  | { readonly type: "batch"; readonly outcomes: readonly (Result | SentError | null)[] }
  | { readonly type: "error"; readonly error: SentError };

export interface SentPipeline extends Omit<PipelineResponse, "results"> {
  readonly results: readonly SentResponse[];
}

export function encodeOutcome(outcome: Outcome): Result | SentError {
  return outcome instanceof SqlError ? encodeError(outcome) : outcome;
}

export function decodeOutcome(sent: Result | SentError): Outcome {
  return "rows" in sent ? sent : decodeSqlError(sent);
}

function decodeSqlError(sent: SentError): SqlError {
  return decodeError(sent, ERROR_CLASSES) as SqlError;
}

export function encodePipeline(pipeline: PipelineResponse): SentPipeline {
  const results = pipeline.results.map((response): SentResponse => {
    if (response instanceof SqlError) return { type: "error", error: encodeError(response) };
    if (response.type !== "batch") return response;
    return { type: "batch", outcomes: response.outcomes.map((outcome) => outcome && encodeOutcome(outcome)) };
  });
  return { ...pipeline, results };
}

export function decodePipeline(sent: SentPipeline): PipelineResponse {
  const results = sent.results.map((response): StreamResponse | SqlError => {
    if (response.type === "error") return decodeSqlError(response.error);
    if (response.type !== "batch") return response;
    return { type: "batch", outcomes: response.outcomes.map((outcome) => outcome && decodeOutcome(outcome)) };
  });
  return { ...sent, results };
}

export function chunksOf(sent: Result | SentError | null): readonly Chunk[] {
  return sent !== null && "rows" in sent ? (sent.packed ?? []) : [];
}

export function chunksOfPipeline({ results }: SentPipeline): Chunk[] {
  return results.flatMap((response) => {
    if (response.type === "batch") return response.outcomes.flatMap(chunksOf);
    return response.type === "execute" ? chunksOf(response.result) : [];
  });
}
