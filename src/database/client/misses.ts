// How the client handles a failed request: an error from a replica or a proxy, or no response at all.
// Rules: `SQLITE_BUSY` is only for what a retry can cure; and a request counts as run unless its answer rules that out.
import { messageOf } from "../../base/thrown.js";
import { NotSent } from "../../library/for-products/http.js";
import { busy, SqlError } from "../../sql/queries/sql-error.js";

interface Verdict {
  readonly mayHaveRun: boolean;
  /** Send it on another connection, send it to a replica that passes a probe, or give the error to the program. */
  readonly next: "resend" | "failOver" | "fail";
}

export interface Miss extends Verdict {
  readonly error: SqlError;
  /** Takes its place if the replica then passes a probe, which shows that the fault is with this request or route. */
  readonly ifReplicaWorks?: Miss;
}

const DISMISSED: Verdict = { mayHaveRun: false, next: "resend" };
const TURNED_AWAY: Verdict = { mayHaveRun: false, next: "failOver" };
const LOST: Verdict = { mayHaveRun: true, next: "failOver" };
const REFUSED: Verdict = { mayHaveRun: false, next: "fail" };
const BROKEN: Verdict = { mayHaveRun: true, next: "fail" };

interface Rule {
  /** The code with which the database gives this answer. Without one, the rule is for the answers of others. */
  readonly said?: string;
  /** A digit stands for a whole class. Default: any status. */
  readonly statuses?: readonly number[];
  readonly verdict: Verdict;
  readonly ifReplicaWorks?: Verdict;
  /** What the program gets. Default: `said`. */
  readonly code?: string;
  readonly advice?: string;
}

const BUSY = "SQLITE_BUSY";
/** The URL, or what stands between the client and the database, is set up wrongly. */
export const MISCONFIGURED = "PROTO_ERROR";
const CHECK_ROUTES = "check the URL, and that a proxy passes /v2, /v3, /health and /synod on to the database";

/** The first rule that fits applies. */
const RULES: readonly Rule[] = [
  { said: BUSY, statuses: [408], verdict: DISMISSED },
  { said: BUSY, verdict: TURNED_AWAY },
  // To a program, `CLOSED` means that it has closed the client.
  { said: "CLOSED", verdict: TURNED_AWAY, code: BUSY },
  // A new token may not have reached every replica yet.
  { said: "UNAUTHORIZED", verdict: TURNED_AWAY },
  { said: "OUTCOME_UNKNOWN", verdict: LOST, code: BUSY },
  { said: "INTERNAL_ERROR", verdict: LOST, ifReplicaWorks: BROKEN },
  ...["STREAM_EXPIRED", "SQLITE_TOOBIG", "PROTO_ERROR", "NOT_FOUND", "NO_SUCH_TABLE", "TOO_MANY_WATCHES"].map(
    (said) => ({ said, verdict: REFUSED }),
  ),
  {
    statuses: [413, 414, 431],
    verdict: REFUSED,
    code: "SQLITE_TOOBIG",
    advice: "send less at a time, or raise the proxy's limit on the size of a request",
  },
  {
    statuses: [401, 403, 407],
    verdict: TURNED_AWAY,
    ifReplicaWorks: REFUSED,
    code: "UNAUTHORIZED",
    advice: "check the token, that the URL names the SQL port, and the rules of a proxy or firewall",
  },
  { statuses: [421, 425, 429], verdict: TURNED_AWAY, code: BUSY },
  // Some proxies give these after they have passed the request on.
  { statuses: [408, 499], verdict: LOST, code: BUSY },
  // A proxy's error page for a replica that has died may be a redirect, be missing, or refuse a POST. Behind a load
  // balancer, another replica then passes the probe.
  {
    statuses: [3, 404, 405],
    verdict: LOST,
    ifReplicaWorks: BROKEN,
    code: MISCONFIGURED,
    advice: CHECK_ROUTES,
  },
  {
    statuses: [4, 501, 505],
    verdict: TURNED_AWAY,
    ifReplicaWorks: REFUSED,
    code: MISCONFIGURED,
    advice: CHECK_ROUTES,
  },
  { statuses: [2], verdict: LOST, ifReplicaWorks: BROKEN, code: MISCONFIGURED, advice: CHECK_ROUTES },
  { verdict: LOST, code: BUSY },
];

/** `json` is the body, or empty if that is not a JSON object. */
export function missOfAnswer(url: string, status: number, json: Readonly<Record<string, unknown>>): Miss {
  // Some gateways quote the header that they have refused.
  const message =
    typeof json.message === "string"
      ? json.message.replace(/\bBearer[ =][^\s'"]+/gi, "Bearer ...")
      : undefined;
  const fits = ({ said, statuses }: Rule): boolean =>
    (said === undefined || (said === json.code && message !== undefined)) &&
    (statuses?.some((each) => each === status || each === Math.floor(status / 100)) ?? true);
  const { said, verdict, ifReplicaWorks, code = said!, advice } = RULES.find(fits)!;
  const shown = message?.slice(0, 200);
  const body = shown === undefined ? "a body that is not a database response" : `the message "${shown}"`;
  const ofOthers = `${url} returned HTTP status ${status} with ${body}${advice ? `: ${advice}` : ""}`;
  const text = said === undefined ? ofOthers : `${url}: ${message}`;
  const error = new SqlError(code, text);
  return { ...verdict, error, ...(ifReplicaWorks && { ifReplicaWorks: { ...ifReplicaWorks, error } }) };
}

/** For what the transport has thrown. If the client has given the request up, `signal` says why. */
export function missOfFailure(url: string, thrown: unknown, signal: AbortSignal): Miss {
  const error = busy(`${url}: ${messageOf(signal.aborted ? signal.reason : thrown)}`);
  if (!(thrown instanceof NotSent)) return { ...LOST, error };
  if (signal.aborted) return { ...TURNED_AWAY, error };
  return { ...TURNED_AWAY, error: new SqlError(thrown.isOfTls ? MISCONFIGURED : BUSY, thrown.message) };
}

/** For an answer that has broken off, or in which the closing of its replica has ended a statement. */
export function missOfEnd(url: string, cause: string, mayHaveRun: boolean): Miss {
  return { ...(mayHaveRun ? LOST : TURNED_AWAY), error: busy(`${url}: ${cause}`) };
}
