// What the fuzzer attacks: a port of a member, whose connections are streams in memory.
import type { Socket } from "node:net";
import { Duplex } from "node:stream";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { Dice } from "./dice.js";

export interface Target {
  /** Called before each round. */
  begin?(dice: Dice): Promise<void>;
  /** Makes one connection with generated input. Returns a word for how far it got, and throws if it finds a bug. */
  connect(dice: Dice): Promise<string>;
  /** Throws unless the connections so far have left nothing behind. Then forgets what they were allowed to store. */
  settle(): Promise<void>;
}

/** The connection ends after so many turns of the event loop in which the server has sent nothing. */
const QUIET_TURNS = 3;
const MOST_TURNS = 50;

/** The server's end of a connection. */
export class MemorySocket extends Duplex {
  readonly remoteAddress = "127.0.0.1";
  readonly #sent: Buffer[] = [];

  constructor(accept: (socket: Socket) => void) {
    super({ allowHalfOpen: false });
    accept(this as unknown as Socket);
  }

  /** What the server has sent. */
  get output(): Buffer {
    return Buffer.concat(this.#sent);
  }

  /** Delivers each piece in a turn of its own, waits for the answers, and closes in one of the ways that clients do. */
  async play(pieces: readonly Buffer[], dice: Dice): Promise<void> {
    for (const piece of pieces) {
      if (this.destroyed) break;
      this.push(piece);
      await nextTurn();
    }
    const turns = dice.errs() ? 0 : MOST_TURNS;
    for (let turn = 0, quiet = 0; turn < turns && quiet < QUIET_TURNS && !this.destroyed; turn += 1) {
      const before = this.#sent.length;
      await nextTurn();
      quiet = this.#sent.length === before ? quiet + 1 : 0;
    }
    if (dice.oneIn(2)) {
      this.push(null);
      await nextTurn();
    }
    this.destroy();
    await nextTurn();
  }

  override _read(): void {}

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    // Copied, because the server may use its buffer again.
    this.#sent.push(Buffer.from(chunk));
    done();
  }

  setKeepAlive(): this {
    return this;
  }
}
