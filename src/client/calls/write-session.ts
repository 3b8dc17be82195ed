// The session in which a client numbers its writes, so that a server can tell a repeat from a new one. The first write
// opens it; etcd has no sessions, and there the client does without.
import type { CancelSignal } from "../../base/cancel.js";
import type { Timers } from "../../base/clock.js";
import { inTime } from "../../base/wait.js";
import { GrpcCode } from "../../transport/grpc/codes.js";
import type { SessionOpenResponse } from "../../transport/proto/gen/session.js";
import { Compacted, OutcomeUnknown, Refused, TimedOut, Unavailable } from "../api/errors.js";
import { sleepOrReject } from "../connection/waiting.js";
import { isPassingRefusal, SessionClosed } from "./server-errors.js";

const REOPEN_MS = 200;

/** When a call must end, in the time of the client's clock. */
export interface CallEnd {
  readonly deadline: number;
  readonly timeoutMs: number;
  /** The caller has set `timeoutMs` for this call, so the client's timeouts do not end it. */
  readonly hasOwnTimeout: boolean;
  readonly signal?: CancelSignal | undefined;
}

/** A write on its way, which may be sent several times. */
export class NumberedWrite {
  readonly #session: Session;
  readonly number: number;
  /** It was sent, and may have been executed, but no answer came. */
  isCutOff = false;

  constructor(session: Session, number: number) {
    this.#session = session;
    this.number = number;
  }

  get metadata(): Readonly<Record<string, string>> {
    const { id, settled } = this.#session;
    return { "synod-write": `${id}.${this.number}.${settled}` };
  }
}

export class WriteSessions {
  readonly #clock: Timers;
  readonly #open: () => Promise<SessionOpenResponse>;
  /** Null: the servers have no sessions. Undefined: none is open. */
  #session: Promise<Session | null> | undefined;

  constructor(clock: Timers, open: () => Promise<SessionOpenResponse>) {
    this.#clock = clock;
    this.#open = open;
  }

  /**
   * Calls `send`, which repeats the write as it sees fit. It gets null if it can be sent only once. `connect` waits
   * for a connection as long as the write may.
   */
  async run<T>(
    end: CallEnd,
    send: (write: NumberedWrite | null) => Promise<T>,
    connect: () => Promise<unknown>,
  ): Promise<T> {
    for (;;) {
      this.#session ??= this.#begin();
      const opened = this.#session;
      const session = await waitFor(this.#clock, opened, end).catch((error: unknown) => {
        // All writes share the opening, which has the client's timeouts. This write may have more time.
        const isPassing = error instanceof Unavailable || error instanceof TimedOut;
        if (!isPassing || !end.hasOwnTimeout || this.#clock.now() + REOPEN_MS >= end.deadline) throw error;
        return undefined;
      });
      if (session === undefined) {
        await sleepOrReject(this.#clock, REOPEN_MS, end.signal);
        await connect();
        continue;
      }
      if (session === null) return send(null);
      const write = await session.begin(this.#clock, end);
      try {
        return await send(write);
      } catch (error) {
        if (error instanceof SessionClosed && this.#session === opened) this.#session = undefined;
        if (write.isCutOff) throw outcomeAfter(error, end.signal);
        if (!(error instanceof SessionClosed)) throw error;
      } finally {
        session.end(write);
      }
    }
  }

  async #begin(): Promise<Session | null> {
    try {
      return new Session(await this.#open());
    } catch (error) {
      // A server that opens no session now, for example because its disk is full, may still take this write.
      const isForever = error instanceof Refused && error.grpcCode === GrpcCode.unimplemented;
      if (!isForever) this.#session = undefined;
      if (error instanceof Refused) return null;
      throw error;
    }
  }
}

class Session {
  readonly id: number;
  /** How many numbers may be above `settled`. */
  readonly #window: number;
  /** The number of the last write. */
  #last = 0;
  /** All writes up to this one have ended. */
  settled = 0;
  /** Those above `settled` that have ended. */
  readonly #ended = new Set<number>();
  /** Resolves when there is room in the window again. */
  #room: { readonly opens: Promise<void>; readonly open: () => void } | null = null;

  constructor({ id, window }: SessionOpenResponse) {
    this.id = id;
    this.#window = window;
  }

  async begin(clock: Timers, end: CallEnd): Promise<NumberedWrite> {
    while (this.#last - this.settled >= this.#window) {
      this.#room ??= roomToWaitFor();
      await waitFor(clock, this.#room.opens, end);
    }
    this.#last += 1;
    return new NumberedWrite(this, this.#last);
  }

  end({ number }: NumberedWrite): void {
    this.#ended.add(number);
    while (this.#ended.delete(this.settled + 1)) this.settled += 1;
    // Not for every single place, because all that wait are woken.
    if (this.#room === null || this.#last - this.settled > this.#window / 2) return;
    this.#room.open();
    this.#room = null;
  }
}

function roomToWaitFor(): { opens: Promise<void>; open: () => void } {
  let open = (): void => {};
  const opens = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { opens, open };
}

async function waitFor<T>(
  clock: Timers,
  promise: Promise<T>,
  { deadline, timeoutMs, signal }: CallEnd,
): Promise<T> {
  const outcome = promise.then((value) => ({ value }));
  const first = await inTime(clock, deadline - clock.now(), outcome, signal);
  if (first === null) throw new TimedOut(`the write was not sent within ${timeoutMs} ms`);
  return first.value;
}

/** What the caller is told of a write that ended with `error` after it had been cut off. */
function outcomeAfter(error: unknown, signal: CancelSignal | undefined): unknown {
  // A refusal that may pass is that of a login, and says nothing about the write.
  const isAnswer = (error instanceof Refused && !isPassingRefusal(error)) || error instanceof Compacted;
  if (error instanceof OutcomeUnknown || (isAnswer && !(error instanceof SessionClosed))) return error;
  if (signal?.aborted) {
    return new OutcomeUnknown("the write was canceled, but may have been executed", { cause: signal.reason });
  }
  const reason = error instanceof SessionClosed ? "its session was closed" : (error as Error).message;
  return new OutcomeUnknown(`the write may have been executed: ${reason}`, { cause: error });
}
