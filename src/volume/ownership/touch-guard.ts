// Keeps answers from leaving a command that may be using another directory than the volume (M19). A mistyped
// `--volume` looks like that: the program starts empty on the local disk, and never touches the mount.
import type { Clock } from "../../base/clock.js";

/** A command that has sent something has this long to touch the volume. */
export const TOUCH_TIMEOUT_MS = 10_000;

/** One run of the command. */
export interface GuardedRun {
  /** Resolves with whether what it has sent may leave. */
  untilTrusted(): Promise<boolean>;
  /** A later touch says nothing about this run. */
  end(): void;
}

export interface TouchEvents {
  /** The command has answered a client without touching the volume, although the path gives no cause for doubt. */
  onUntouchedAnswer(): void;
  onBesideVolume(): void;
}

export class TouchGuard {
  readonly #clock: Clock;
  readonly #isPathInDoubt: boolean;
  readonly #events: TouchEvents;
  #isTouched = false;
  #decide = (_isTrusted: boolean): void => {};

  constructor(clock: Clock, isPathInDoubt: boolean, events: TouchEvents) {
    this.#clock = clock;
    this.#isPathInDoubt = isPathInDoubt;
    this.#events = events;
  }

  touch(): void {
    this.#isTouched = true;
    this.#decide(true);
  }

  beginRun(): GuardedRun {
    const clock = this.#clock;
    let timer: unknown;
    let isDecided = false;
    let decide!: (isTrusted: boolean) => void;
    const verdict = new Promise<boolean>((resolve) => {
      decide = (isTrusted) => {
        isDecided = true;
        clock.cancel(timer);
        resolve(isTrusted);
      };
    });
    this.#decide = decide;
    if (this.#isTouched || !this.#isPathInDoubt) decide(true);
    const onTimeout = (): void => {
      decide(false);
      this.#events.onBesideVolume();
    };
    return {
      untilTrusted: () => {
        if (!isDecided) timer ??= clock.at(clock.now() + TOUCH_TIMEOUT_MS, onTimeout);
        if (!this.#isTouched && !this.#isPathInDoubt) this.#events.onUntouchedAnswer();
        return verdict;
      },
      end: () => decide(false),
    };
  }
}
