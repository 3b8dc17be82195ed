// What members tell the leader every second, outside the log. Rule: the leader keeps only recent reports, so it needs
// no word from a member that has stopped, and a new leader knows everything within a second.

import type { CancelSignal } from "../../../base/cancel.js";
import type { Clock } from "../../../base/clock.js";
import { isBusy } from "./errors.js";
import type { AnswerQuestion } from "./questions.js";

export const REPORT_MS = 1000;

export interface ReportKind<Report extends { readonly id: number }> {
  readonly topic: number;
  /** The report of a member that is silent for longer is dropped. */
  readonly keptMs: number;
  decode(bytes: Uint8Array): Report;
}

export interface Reporter {
  askLeader(question: Uint8Array, options: { topic: number; signal?: CancelSignal }): Promise<Uint8Array>;
  answerQuestions(answer: AnswerQuestion, topic: number): void;
}

/** Resolves with the leader's answer, or with null if there is none now. */
export function reportToLeader(
  replica: Pick<Reporter, "askLeader">,
  { topic }: { readonly topic: number },
  report: Uint8Array,
  signal?: CancelSignal,
): Promise<Uint8Array | null> {
  return replica.askLeader(report, { topic, ...(signal && { signal }) }).catch((error: unknown) => {
    if (signal?.aborted || isBusy(error)) return null;
    throw error;
  });
}

/**
 * While `replica` leads, `answer` gets each report, the recent ones by member, which include it, and for how long there
 * have been any.
 */
export function hearReports<Report extends { readonly id: number }>(
  replica: Pick<Reporter, "answerQuestions">,
  clock: Pick<Clock, "now">,
  { topic, keptMs, decode }: ReportKind<Report>,
  answer: (report: Report, recent: Map<number, Report>, listenedMs: number) => Uint8Array,
): void {
  const recent = new Map<number, Report>();
  const heardAt = new Map<number, number>();
  let since = 0;
  replica.answerQuestions(async (bytes) => {
    const report = decode(bytes);
    const now = clock.now();
    for (const id of recent.keys()) if (now - heardAt.get(id)! > keptMs) recent.delete(id);
    if (recent.size === 0) since = now;
    heardAt.set(report.id, now);
    return answer(report, recent.set(report.id, report), now - since);
  }, topic);
}
