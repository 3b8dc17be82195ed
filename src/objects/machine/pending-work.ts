// What a node shows of the alarms, effects and messages that wait.

/** An alarm, an effect or a message that has not succeeded yet. */
export interface PendingWork {
  readonly kind: "alarm" | "effect" | "message";
  /** The object that has the alarm, has asked for the effect, or is to get the message. */
  readonly type: string;
  readonly key: string;
  /** Of an alarm, its command. Of an effect, the `id` that it is given. */
  readonly id: string;
  /** The command, or the effect. */
  readonly name: string;
  readonly argument: unknown;
  /** In milliseconds since 1970: when an alarm is due next, or when an effect or a message was made. */
  readonly at: number;
  /** How many attempts have failed. */
  readonly failures: number;
  /** The message of the last error, up to 500 characters; null if there was none. */
  readonly error: string | null;
  /** The sender of a message. */
  readonly from: { readonly type: string; readonly key: string } | null;
  /** Set if it has hit the time limit twice in a row, or has killed leaders. Only `retry` runs it again. */
  readonly isSetAside?: true;
}

export type FailingWork = Omit<PendingWork, "argument">;

export interface WorkBacklog {
  /** For alarms, the number of objects that have one. */
  readonly pending: number;
  /** How many of them have failed in their last attempt. */
  readonly failing: number;
  /** The earliest `at` among them; null if there are none. For alarms it may be in the future. */
  readonly oldestAt: number | null;
}

export interface Backlog {
  readonly alarms: WorkBacklog;
  readonly effects: WorkBacklog;
  readonly messages: WorkBacklog;
  /** How many `pending({ dead: true })` lists. It is missing if there are none. */
  readonly deadLetters?: number;
  /** A few of those that fail. `pending({ failing: true })` lists all. */
  readonly failing: readonly FailingWork[];
}

/** An object as it is stored. */
export interface ObjectInspection {
  /** False before its first command, and after `remove()`. */
  readonly exists: boolean;
  /** Without the migrations that it has yet to get, so that it can be seen if one of those fails. */
  readonly state: unknown;
  readonly alarms: readonly PendingWork[];
  /** How many are waiting in its inbox. */
  readonly messages: number;
}

const MOST_EXAMPLES = 10;

/** Of several shards. */
export function totalBacklog(backlogs: readonly Backlog[]): Backlog {
  const total = (kind: `${PendingWork["kind"]}s`): WorkBacklog => {
    const parts = backlogs.map((backlog) => backlog[kind]);
    const times = parts.flatMap(({ oldestAt }) => oldestAt ?? []);
    return {
      pending: parts.reduce((sum, { pending }) => sum + pending, 0),
      failing: parts.reduce((sum, { failing }) => sum + failing, 0),
      oldestAt: times.length === 0 ? null : Math.min(...times),
    };
  };
  const failing = backlogs.flatMap((backlog) => backlog.failing).slice(0, MOST_EXAMPLES);
  const deadLetters = backlogs.reduce((sum, backlog) => sum + (backlog.deadLetters ?? 0), 0);
  return {
    alarms: total("alarms"),
    effects: total("effects"),
    messages: total("messages"),
    failing,
    ...(deadLetters > 0 && { deadLetters }),
  };
}
