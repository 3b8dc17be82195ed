// Writes the audit log as lines of JSON, without holding up any call. If denials come faster than the file takes them,
// they are counted instead, and leave room for the changes.
import type { AuditEntry } from "./audit.js";

const MAX_WAITING_DENIALS = 10_000;
const MAX_WAITING = 20_000;

export class AuditLog {
  readonly #append: (text: string) => Promise<void>;
  readonly #warn: (text: string) => void;
  #waiting: string[] = [];
  #lost = 0;
  #isWriting = false;
  #isFailing = false;

  constructor(append: (text: string) => Promise<void>, warn: (text: string) => void) {
    this.#append = append;
    this.#warn = warn;
  }

  add(entry: AuditEntry): void {
    const most = entry.outcome === "denied" ? MAX_WAITING_DENIALS : MAX_WAITING;
    if (this.#waiting.length < most) this.#waiting.push(lineOf(entry));
    else this.#lost += 1;
    if (!this.#isWriting) void this.#write();
  }

  async #write(): Promise<void> {
    this.#isWriting = true;
    while (this.#waiting.length > 0) {
      const lines = this.#waiting;
      const lost = this.#lost;
      this.#waiting = [];
      try {
        await this.#append(lines.join("") + (lost > 0 ? lineOf({ outcome: "lost", lines: lost }) : ""));
        this.#lost -= lost;
        this.#isFailing = false;
      } catch (error) {
        if (!this.#isFailing) this.#warn(`cannot write the audit log: ${(error as Error).message}`);
        this.#lost += lines.length;
        this.#isFailing = true;
      }
    }
    this.#isWriting = false;
  }
}

/** JSON leaves these as they are, but terminals and viewers act on them. */
const INVISIBLE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

function lineOf(entry: object): string {
  const json = JSON.stringify({ time: new Date().toISOString(), ...entry });
  return `${json.replace(INVISIBLE, (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, "0")}`)}\n`;
}
