// Notifies systemd about the server's state, like sd_notify(3): sends datagrams to the socket in NOTIFY_SOCKET. With
// Type=notify they must come from this process. Node.js does not support such sockets, so this calls the C library.
import { close, closeSync, write } from "node:fs";
import { promisify } from "node:util";
import { openCLibrary } from "./c-library.js";

const AF_UNIX = 1;
/** Includes Linux's SOCK_CLOEXEC, so that child processes do not inherit the socket. */
const SOCK_DGRAM = 2 | 0o2_000_000;
/** Maximum length of a name in `sockaddr_un`. */
const MAX_NAME_BYTES = 108;
/** How often a slow start asks systemd for more time, each time for twice this long. */
const EXTEND_MS = 15_000;
/** systemd's default for `TimeoutStopSec`. */
const USUAL_STOP_MS = 90_000;

export class Systemd {
  readonly #socket: string | undefined;
  readonly #warn: (text: string) => void;
  readonly #timer: NodeJS.Timeout | undefined;

  /** `socket` is the value of NOTIFY_SOCKET. Without it, nothing is sent. */
  constructor(socket: string | undefined, warn: (text: string) => void) {
    this.#socket = socket;
    this.#warn = warn;
    if (!socket) return;
    // A member may have to wait long for the others, and restarting it would not help.
    const more = `EXTEND_TIMEOUT_USEC=${2 * EXTEND_MS * 1000}`;
    this.#timer = setInterval(() => this.#tell(more), EXTEND_MS);
    this.#timer.unref();
  }

  ready(): Promise<void> {
    clearInterval(this.#timer);
    return this.#tell("READY=1");
  }

  /** `waitMs` is how long the settings let the stop wait for others. systemd is asked to allow that too. */
  stopping(waitMs?: number): Promise<void> {
    clearInterval(this.#timer);
    const more = waitMs === undefined ? "" : `\nEXTEND_TIMEOUT_USEC=${(waitMs + USUAL_STOP_MS) * 1000}`;
    return this.#tell(`STOPPING=1${more}`);
  }

  /** Errors are only logged, because the server works with or without systemd. */
  async #tell(state: string): Promise<void> {
    if (!this.#socket) return;
    try {
      await send(this.#socket, state);
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#warn(`cannot send ${state} to systemd (${reason}); use Type=exec in the unit file`);
    }
  }
}

async function send(socket: string, text: string): Promise<void> {
  const descriptor = await connect(socket);
  try {
    await promisify(write)(descriptor, Buffer.from(text));
  } finally {
    await promisify(close)(descriptor);
  }
}

/** Returns the descriptor of a datagram socket connected to `socket`. */
async function connect(socket: string): Promise<number> {
  // An @ stands for the zero byte that begins an abstract socket name.
  const name = Buffer.from(socket.replace(/^@/, "\0"));
  if (!/^[/@]/.test(socket) || name.length > MAX_NAME_BYTES) {
    throw new Error(`NOTIFY_SOCKET is "${socket}", which is not a Unix socket`);
  }
  const call = await openCLibrary();
  const descriptor = call("socket", AF_UNIX, SOCK_DGRAM, 0);
  const family = Buffer.from(Uint16Array.of(AF_UNIX).buffer);
  const address = Buffer.concat([family, name]);
  try {
    call("connect", descriptor, address, address.length);
    return descriptor;
  } catch (error) {
    closeSync(descriptor);
    throw error;
  }
}
