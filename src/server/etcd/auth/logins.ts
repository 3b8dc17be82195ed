// Checks passwords, quickly if they are right and slowly if they are guessed. Each source may have a few attempts in
// progress, and a wrong one keeps its place for a pause, even if its client leaves. A source is an address; a user who
// has logged in from there is a source of its own. Outcomes are remembered as keyed hashes, so repeats need no bcrypt.
import { createHmac } from "node:crypto";
import { untilCanceled } from "../../../base/cancel.js";
import type { Timers } from "../../../base/clock.js";
import { sleep } from "../../../base/wait.js";
import { stopped, tooManyRequests } from "../calls/errors.js";
import type { UnaryCall } from "../calls/service.js";
import { FairQueue } from "./fair-queue.js";
import type { PasswordHasher } from "./passwords.js";
import { Recent } from "./recent.js";

/** Failures without a pause. Further ones double it. */
const FREE_FAILURES = 5;
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 2_000;
/** Failures are forgotten after this time without another. */
const MEMORY_MS = 60_000;
/** Attempts in progress: of an address, and of a user who is known there. */
const AT_ONCE = 16;
const AT_ONCE_KNOWN = 64;
/**
 * Including those that wait: of a source, and of all. The second limit spares known users, and is twice as high for an
 * address that has a free place.
 */
const MAX_OPEN = 2_000;
const MAX_OPEN_IN_ALL = 8_000;
const MAX_REMEMBERED = 20_000;

export interface LoginsOptions {
  readonly passwords: PasswordHasher;
  readonly clock: Timers;
  /** Random, and never stored. */
  readonly key: string;
  /** Of all stored hashes. */
  highestCost(): number;
}

export interface Attempt {
  readonly name: string;
  readonly password: string;
  /** The stored one; empty if there is none. */
  readonly hash: string;
}

type LoginCall = Pick<UnaryCall, "address" | "signal" | "liftTimeLimit">;

export class Logins {
  readonly #options: LoginsOptions;
  readonly #bcrypt: FairQueue;
  readonly #attempts = new Map<string, FairQueue>();
  readonly #failures = new Recent<{ readonly count: number; readonly at: number }>(MAX_REMEMBERED);
  readonly #knownUsers = new Recent<true>(MAX_REMEMBERED);
  /** These two are apart, so that guesses cannot push out what is right. */
  readonly #right = new Recent<true>(MAX_REMEMBERED);
  readonly #wrong = new Recent<true>(MAX_REMEMBERED);
  #open = 0;
  #isStopped = false;

  constructor(options: LoginsOptions) {
    this.#options = options;
    this.#bcrypt = new FairQueue(options.passwords.atOnce);
  }

  hash(password: string, call: LoginCall): Promise<string> {
    const hash = (): Promise<string> => {
      call.liftTimeLimit();
      return this.#options.passwords.hash(password);
    };
    return this.#bcrypt.run("new passwords", hash, call.signal);
  }

  /** Resolves with whether the password is right. Rejects if too many wait, or with the signal. */
  async check(attempt: Attempt, call: LoginCall): Promise<boolean> {
    const user = `${call.address} ${attempt.name}`;
    const isKnown = this.#knownUsers.has(user);
    const source = isKnown ? user : call.address;
    const attempts = this.#attempts.get(source) ?? new FairQueue(isKnown ? AT_ONCE_KNOWN : AT_ONCE);
    const mostInAll = attempts.size < AT_ONCE ? 2 * MAX_OPEN_IN_ALL : MAX_OPEN_IN_ALL;
    if (attempts.size >= MAX_OPEN || (!isKnown && this.#open >= mostInAll)) throw tooManyRequests();
    this.#attempts.set(source, attempts);
    this.#open += 1;
    const checked = attempts
      .run(attempt.name, () => this.#try(attempt, source, call), call.signal)
      .finally(() => {
        this.#open -= 1;
        if (this.#attempts.get(source)?.size === 0) this.#attempts.delete(source);
      });
    const isRight = await untilCanceled(checked, call.signal);
    if (isRight) this.#knownUsers.set(user, true);
    return isRight;
  }

  /** Drops the attempts that wait for bcrypt. */
  stop(): void {
    this.#isStopped = true;
  }

  /** It cannot be canceled: a client that is not answered at once may already know that its guess is wrong. */
  async #try({ name, password, hash }: Attempt, source: string, call: LoginCall): Promise<boolean> {
    const { passwords, clock, key, highestCost } = this.#options;
    const digest = createHmac("sha256", key)
      .update(JSON.stringify([name, hash, password]))
      .digest("base64");
    // By address, so that a quick answer does not reveal what others have tried.
    const mistake = `${call.address} ${digest}`;
    const isRemembered = (): boolean => this.#right.has(digest) || this.#wrong.has(mistake);
    const compare = async (): Promise<number> => {
      if (this.#isStopped) throw stopped();
      if (isRemembered()) return 0;
      // The limit is for waiting. bcrypt itself may take longer, with a high cost or on a busy machine.
      if (!call.signal.aborted) call.liftTimeLimit();
      if (await passwords.matches(password, hash, highestCost())) {
        this.#right.set(digest, true);
        return 0;
      }
      this.#wrong.set(mistake, true);
      return this.#pauseAfterFailure(call.address);
    };
    const pauseMs = isRemembered() ? 0 : await this.#bcrypt.run(source, compare);
    if (pauseMs > 0) await sleep(clock, pauseMs);
    return this.#right.has(digest);
  }

  /** By address, so that the pause does not tell who is known there. */
  #pauseAfterFailure(address: string): number {
    const now = this.#options.clock.now();
    const last = this.#failures.get(address);
    const before = last !== undefined && now - last.at < MEMORY_MS ? last.count : 0;
    this.#failures.set(address, { count: before + 1, at: now });
    if (before < FREE_FAILURES) return 0;
    return Math.min(FIRST_PAUSE_MS * 2 ** (before - FREE_FAILURES), LONGEST_PAUSE_MS);
  }
}
