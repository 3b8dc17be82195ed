// The way from `connectDatabase` to the replicas' ports. While it is faulty, connections break before, during and after
// a request, a port falls silent, and a port closes and opens again, with or without a drain. A port is also full
// or closing, and a proxy answers in its place, before or after the request has run.

import { untilCanceled } from "../../../src/base/cancel.js";
import { every, sleep } from "../../../src/base/wait.js";
import { post } from "../../../src/database/border-for-tests.js";
import { bodyOf, type Exchange, type Reply, type Transport } from "../../../src/database/client/transport.js";
import { DatabasePortService } from "../../../src/database/replica/serving/port-service.js";
import type { Sessions } from "../../../src/database/replica/sessions/sessions.js";
import { NotSent } from "../../../src/library/for-products/http.js";
import { Port } from "../../../src/sql/api/port.js";
import { refusalOfWatch } from "../../../src/sql/api/send-events.js";
import { WATCH_PATH } from "../../../src/sql/hrana/extensions.js";
import { type HttpAnswer, refusal } from "../../../src/sql/hrana/service.js";
import type { PageLife } from "../../../test/support/page-cluster.js";
import type { Dice } from "../../dice.js";
import type { DatabaseCluster } from "../world/cluster.js";
import type { Situation } from "./situations.js";

export const TOKENS = {
  full: { token: "full", isReadOnly: false },
  reader: { token: "reader", isReadOnly: true },
};
const LIMITS = { maxAnswerBytes: 1 << 20, maxStreams: 100 };
/** Fewer than the ports take, so that a few clients already have to queue. */
const ANNOUNCED_STREAMS = 4;
const SILENCE_MS = 6000;
const DEATH_CHECK_MS = 20;
const PAGE = "<h1>An error</h1>";
/** These answers come before anything has run. */
const INSTEAD_OF_PORT: Readonly<Record<string, HttpAnswer>> = {
  full: refusal(503, "SQLITE_BUSY", "too many streams are open"),
  dismissed: refusal(408, "SQLITE_BUSY", "too many connections are open"),
  throttled: { status: 429, body: PAGE },
  badGateway: { status: 502, body: PAGE },
};

interface Host {
  readonly life: PageLife;
  readonly sessions: Sessions;
  port: Port;
  silentUntil: number;
}

export class PortNetwork implements Transport {
  readonly #world: () => DatabaseCluster;
  readonly #dice: Dice;
  readonly #reach: (situation: Situation) => void;
  readonly #hosts = new Map<string, Host>();
  isFaulty = false;

  constructor(world: () => DatabaseCluster, dice: Dice, reach: (situation: Situation) => void) {
    this.#world = world;
    this.#dice = dice;
    this.#reach = reach;
  }

  get clock(): Transport["clock"] {
    return this.#world().time;
  }

  get urls(): string[] {
    return [...this.#hosts.keys()];
  }

  hasData(url: string): boolean {
    const { life } = this.#hosts.get(url)!;
    return life.process.isAlive && !life.isWitness;
  }

  add(life: PageLife, sessions: Sessions): void {
    this.#hosts.set(`http://r${life.id}`, { life, sessions, port: openPort(sessions), silentUntil: 0 });
  }

  randomHex(bytes: number): string {
    return Array.from({ length: 2 * bytes }, () => this.#dice.below(16).toString(16)).join("");
  }

  /** Ends the streams whose clients have missed their batons, which would otherwise keep snapshots for an hour. */
  close(): void {
    for (const host of this.#hosts.values()) this.#reopen(host);
  }

  async send(exchange: Exchange): Promise<Reply> {
    const { url, path, signal } = exchange;
    const { clock } = this;
    const dice = this.#dice;
    await sleep(clock, dice.next());
    const host = this.#hosts.get(url)!;
    if (!host.life.process.isAlive || !host.life.replica.isOpen)
      throw new NotSent(`cannot connect to ${url}`);
    const fault = this.isFaulty
      ? dice.chooseWeighted("portFault", {
          none: 400,
          request: 6,
          midway: 6,
          answer: 16,
          silence: 1,
          drain: 2,
          revocation: 2,
          full: 4,
          dismissed: 4,
          throttled: 4,
          badGateway: 2,
          gatewayTimeout: 4,
          closing: 8,
        })
      : "none";
    if (clock.now() < host.silentUntil) return this.#swallow(host, signal);
    if (fault === "request") throw new Error("the connection was reset");
    if (fault in INSTEAD_OF_PORT) {
      this.#reach("a full port or a proxy turns a request away");
      return replyOf(INSTEAD_OF_PORT[fault]!);
    }
    if (fault === "drain")
      void host.port.drain(clock, { delayMs: 50, timeoutMs: 200 }).then(() => this.#reopen(host));
    if (path.startsWith(WATCH_PATH)) return this.#watch(host, exchange);
    const gone = new AbortController();
    signal.addEventListener("abort", () => gone.abort());
    if (fault === "midway") clock.at(clock.now() + 3 * dice.next(), () => gone.abort());
    if (fault === "revocation" || fault === "closing")
      clock.at(clock.now() + 3 * dice.next(), () => this.#reopen(host));
    // The client hears of a failure only afterwards, so that the history knows whose statement has run.
    const reply = await this.#answer(host, exchange, gone);
    if (fault === "silence") {
      host.silentUntil = clock.now() + SILENCE_MS;
      this.#reach("a port falls silent");
      return this.#swallow(host, signal);
    }
    if (fault === "answer") this.#reach("the answer of a port gets lost");
    if (fault === "answer" || fault === "midway" || signal.aborted)
      throw new Error("the connection was reset");
    if (fault === "gatewayTimeout") return replyOf({ status: 504, body: PAGE });
    return fault === "closing" ? this.#asClosing(exchange, reply) : reply;
  }

  /** A replica that closes ends the same waits as the removal of a token, but with `CLOSED`, also within a script. */
  async #asClosing({ body = "" }: Exchange, reply: Reply): Promise<Reply> {
    const codes = body.includes('"type":"sequence"')
      ? /"code":"SQLITE_(?:BUSY|ABORT)"/g
      : /"code":"SQLITE_BUSY"/g;
    const text = await bodyOf(reply);
    const closed = text.replace(codes, '"code":"CLOSED"');
    if (closed !== text) this.#reach("a replica closes during a call of its port");
    return { ...reply, pieces: [closed] };
  }

  /** Once the host is back, TCP's next retransmission or keep-alive finds the connection gone. */
  async #swallow({ silentUntil }: Host, signal: AbortSignal): Promise<never> {
    await sleep(this.clock, silentUntil - this.clock.now(), signal);
    throw new Error("the connection was reset");
  }

  #reopen(host: Host): void {
    host.life.replica.clock.soon(() => {
      void host.port.setTokens([]);
      host.port = openPort(host.sessions);
    });
  }

  #answer(host: Host, { path, body, token }: Exchange, gone: AbortController): Promise<Reply> {
    return this.#inProcess(host, async () => {
      const { port } = host;
      const { service, requests } = accessTo(port, token);
      requests.add(gone);
      const answer = await (body === undefined
        ? (await service).answer("GET", path, "")
        : post(await service, path, body, gone.signal));
      requests.delete(gone);
      return {
        status: answer.status,
        isDraining: port.isDraining,
        maxStreams: ANNOUNCED_STREAMS,
        pieces: [answer.body],
      };
    });
  }

  async #watch(host: Host, { url, path, token, signal }: Exchange): Promise<Reply> {
    const { service, watches } = accessTo(host.port, token);
    const gone = new AbortController();
    signal.addEventListener("abort", () => gone.abort());
    watches.add(gone);
    const tables = new URL(url + path).searchParams.getAll("table");
    const events = (await service).events!(tables.length === 0 ? null : tables, gone.signal);
    const next = () =>
      untilCanceled(
        this.#inProcess(host, () => events.next().catch(refusalOfWatch)),
        signal,
      );
    async function* pieces(): AsyncGenerator<string> {
      for (let step = await next(); "value" in step && !step.done; step = await next()) yield step.value;
    }
    return { status: 200, isDraining: false, pieces: pieces() };
  }

  /** The client would take an exception of the replica for a broken connection, so that fails the run. */
  #inProcess<T>({ life }: Host, work: () => Promise<T>): Promise<T> {
    let stop: () => void;
    return new Promise<T>((resolve, reject) => {
      stop = every(
        this.clock,
        DEATH_CHECK_MS,
        () => life.process.isAlive || reject(new Error("the process has died")),
      );
      life.replica.clock.soon(
        () => void work().then(resolve, (error: Error) => life.process.isAlive && this.#world().fail(error)),
      );
    }).finally(() => stop());
  }
}

function replyOf({ status, body }: HttpAnswer): Reply {
  return { status, isDraining: false, pieces: [body] };
}

function openPort(sessions: Sessions): Port {
  const port = new Port(
    (isReadOnly, fingerprint) =>
      new DatabasePortService(sessions, { fingerprint, isReadOnly, isRelayed: false }, LIMITS),
  );
  void port.setTokens(Object.values(TOKENS));
  return port;
}

function accessTo(port: Port, token: string): NonNullable<ReturnType<Port["accessOf"]>> {
  return port.accessOf({ headers: { authorization: `Bearer ${token}` } })!;
}
