// Shows what a long command waits for: in a terminal as one line that changes, with a bar, elsewhere as lines.

export interface Stage {
  readonly text: string;
  /** From 0 to 100, if that is known. */
  readonly percent?: number;
}

interface Target {
  readonly isTTY?: boolean;
  write(text: string): unknown;
}

const BAR_WIDTH = 30;
/** Outside of a terminal, a new line for each of these steps. */
const STEP_PERCENT = 10;
const CLEAR = "\r\u001b[K";

export class StageLine {
  readonly #to: Target;
  #shown = "";

  constructor(to: Target) {
    this.#to = to;
  }

  show({ text, percent }: Stage): void {
    if (this.#to.isTTY === true) {
      this.#shown = percent === undefined ? text : `${text} ${barOf(percent)}`;
      this.#to.write(`${CLEAR}${this.#shown}`);
      return;
    }
    const step = percent === undefined ? "" : ` ${percent - (percent % STEP_PERCENT)}%`;
    if (`${text}${step}` === this.#shown) return;
    this.#shown = `${text}${step}`;
    this.#to.write(`${this.#shown}\n`);
  }

  /** Removes the line from a terminal. */
  end(): void {
    if (this.#to.isTTY === true && this.#shown !== "") this.#to.write(CLEAR);
  }
}

function barOf(percent: number): string {
  const done = Math.round((BAR_WIDTH * percent) / 100);
  return `[${"#".repeat(done)}${"-".repeat(BAR_WIDTH - done)}] ${percent}%`;
}
