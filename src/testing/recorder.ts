// Records a run of the simulated cluster for the playground: after each event, what can be seen of every replica, with
// the commands, results and states of the machine under test.
import { encodeUtf8 } from "../base/utf8.js";
import { isPromise } from "../library/machine/synchronous.js";
import { Paxos } from "../paxos/paxos.js";
import type { PaxosOptions } from "../paxos/state.js";
import { statusOf } from "../paxos/teaching/core-status.js";
import type { ReplicaId, Slot } from "../paxos/terms/ballot.js";
import type { Event } from "../paxos/terms/event.js";
import type { Message } from "../paxos/terms/message.js";
import type { Outbox } from "../paxos/terms/outbox.js";
import { commandsOf, encodeBatch, isNoop, type Value } from "../paxos/terms/value.js";
import type { RecordedRun } from "../playground/model/recorded-run.js";
import type { Cell, Flight, ReplicaView, WorldView } from "../playground/model/view.js";
import type { Cause } from "../playground/model/world.js";
import { commandOf, type Execution } from "./executions.js";
import { literalOf } from "./literal.js";
import type { SomeMachine } from "./some-machine.js";
import type { NetworkWatch } from "./virtual/network.js";

/** The beginning of a longer run is left out. */
const MOST_MOMENTS = 5000;
/** Of what a replica has executed, only the latest slots are shown. */
const RECENT_SLOTS = 12;
/** How long a message that never arrives is shown. */
const TRAVEL_MS = 0.5;
const MOST_TEXT = 2000;
const NOTHING = new Map();
const SHOWN: ReadonlySet<string> = new Set<Message["kind"]>([
  ...(["prepare", "promise", "accept", "accepted", "reject", "heartbeat", "heartbeatAck"] as const),
  ...(["canvass", "canvassReply", "learn", "learned", "forward", "forwarded", "transfer"] as const),
]);

type PeerMessage = Parameters<NetworkWatch["onSend"]>[2];

/** Snapshots and reads are left out. */
const isShown = (message: PeerMessage): message is Message => SHOWN.has(message.kind);

/** What the recorder can ask the cluster. */
export interface Scene {
  readonly ids: readonly ReplicaId[];
  now(): number;
  isDown(id: ReplicaId): boolean;
  isCut(a: ReplicaId, b: ReplicaId): boolean;
  commandText(command: Pick<Execution, "machine" | "payload">): string;
}

interface Moment {
  /** 0: it did not happen at a replica. */
  readonly at: ReplicaId;
  readonly now: number;
  readonly cause: Cause;
  readonly links: WorldView["links"];
  replicas: readonly ReplicaView[];
}

interface Travel {
  /** Its `arrivesAt` is corrected when it arrives. */
  readonly flight: { -readonly [Key in keyof Flight]: Flight[Key] };
  readonly sentIn: number;
  /** The first moment at which it is not on its way any more; Infinity: it does not arrive. */
  endsIn: number;
}

interface Underway {
  readonly message: PeerMessage;
  readonly travel: Travel;
}

type Watched = (event: Event | null, core: Paxos, outbox: Outbox | null) => void;

/** Tells the recorder about each event after it was handled; the last one of a turn includes the end of the turn. */
class WatchedPaxos extends Paxos {
  readonly #watched: Watched;
  #event: Event | null;

  constructor(options: PaxosOptions, watched: Watched) {
    super(options);
    this.#watched = watched;
    this.#event = null;
  }

  override step(event: Event, now: number, outbox: Outbox): void {
    if (this.#event !== null) this.#watched(this.#event, this, null);
    super.step(event, now, outbox);
    this.#event = event;
  }

  override endTurn(now: number, outbox: Outbox): void {
    super.endTurn(now, outbox);
    this.#watched(this.#event, this, outbox);
    this.#event = null;
  }
}

export class Recorder implements NetworkWatch {
  /** Decodes commands, and shows what the state is in the beginning. */
  readonly #machine: SomeMachine;
  readonly #query: unknown;
  #scene: Scene;
  readonly #moments: Moment[] = [];
  /** Every message, in the order of sending. */
  readonly #travels: Travel[] = [];
  readonly #underway: Underway[] = [];
  /** By receiver: what has arrived, until the core handles it. */
  #delivered: readonly WeakMap<PeerMessage, Travel>[] = [];
  #isOver = false;
  #replicas: readonly ReplicaView[] = [];
  /** What is chosen, as text. */
  readonly #chosen = new Map<Slot, Pick<Cell, "text" | "isNoop">>();
  /** Results by replica and slot, such as `2 17`, in the order of the commands. */
  readonly #results = new Map<string, string[]>();
  readonly #words: WeakMap<Value, Value>;

  /** `query` shows the state of a machine that does not show it by itself. */
  constructor(machine: SomeMachine, query: unknown) {
    this.#machine = machine;
    this.#query = query;
    this.#scene = { ids: [], now: () => 0, isDown: () => true, isCut: () => false, commandText: commandOf };
    this.#words = new WeakMap();
  }

  begin(scene: Scene): void {
    this.#scene = scene;
    this.#delivered = [0, ...scene.ids].map(() => new WeakMap());
    this.#replicas = scene.ids.map(
      (id): ReplicaView => ({
        id,
        life: "down",
        role: "follower",
        ballot: 0,
        leader: 0,
        promised: 0,
        promises: [],
        votes: new Map(),
        open: new Map(),
        executedUpTo: 0,
        executed: [],
        register: this.#stateOf(this.#machine),
        disk: "quick",
        isWriting: false,
        pending: [],
        complaint: "",
      }),
    );
  }

  makeCore(options: PaxosOptions): Paxos {
    return new WatchedPaxos(options, (event, core, outbox) => {
      for (const { slot, value } of outbox?.chosen ?? []) {
        this.#chosen.set(slot, { text: this.#textOf(value), isNoop: isNoop(value) });
      }
      const id = options.self;
      this.#push(id, this.#causeOf(id, event));
      this.#show(this.#viewOf(id, core));
    });
  }

  #causeOf(at: ReplicaId, event: Event | null): Cause {
    switch (event?.kind) {
      case "message": {
        const travel = this.#delivered[at]!.get(event.message);
        if (travel === undefined) return { kind: "timer", at };
        travel.endsIn = this.#moments.length;
        return { kind: "message", flight: travel.flight };
      }
      case "propose":
        return { kind: "move", move: { kind: "propose", at, text: this.#commandText(event.payload) } };
      case "synced":
        return { kind: "disk", at };
      default:
        return { kind: "timer", at };
    }
  }

  #push(at: ReplicaId, cause: Cause): void {
    if (this.#isOver) return;
    this.#moments.push({
      at,
      now: this.#scene.now(),
      cause,
      links: this.#links(),
      replicas: this.#replicas,
    });
  }

  #links(): WorldView["links"] {
    const { ids, isCut } = this.#scene;
    const pairs = ids.flatMap((a) => ids.filter((b) => b > a && isCut(a, b)).map((b) => `${a}-${b}`));
    return new Map(pairs.map((pair) => [pair, "cut"]));
  }

  /** Replaces what is seen of a replica, from the latest moment on. */
  #show(view: ReplicaView): void {
    if (this.#isOver) return;
    this.#replicas = this.#replicas.map((before) => (before.id === view.id ? view : before));
    const latest = this.#moments.at(-1);
    if (latest !== undefined) latest.replicas = this.#replicas;
  }

  #viewOf(id: ReplicaId, { state }: Paxos): ReplicaView {
    const { accepted, learned, ...status } = statusOf(state);
    const cell = (kind: "accepted" | "chosen", value: Value, ballot: number): Cell => ({
      state: kind,
      ballot,
      text: this.#textOf(value),
      isNoop: isNoop(value),
    });
    const executedUpTo = state.learner.chosenUpTo;
    const open = new Map([
      ...this.#executedIn(id, executedUpTo),
      ...accepted.map(({ slot, value, ballot }) => [slot, cell("accepted", value, ballot)] as const),
      ...learned.map(({ slot, value }) => [slot, cell("chosen", value, 0)] as const),
    ]);
    const before = this.#replicas[id - 1]!;
    const last = accepted.at(-1);
    const vote = last
      ? { ballot: last.ballot, slots: [last.slot], texts: [this.#textOf(last.value)] }
      : before.vote;
    return { ...before, ...status, life: "up", open, executedUpTo, ...(vote === undefined ? {} : { vote }) };
  }

  /** The latest slots up to `upTo`, with the results on this replica. */
  #executedIn(id: ReplicaId, upTo: Slot): [Slot, Cell][] {
    const first = Math.max(1, upTo - RECENT_SLOTS + 1);
    return Array.from({ length: upTo - first + 1 }, (_, i) => {
      const slot = first + i;
      const chosen = this.#chosen.get(slot) ?? { text: "", isNoop: false };
      const result = this.#results.get(`${id} ${slot}`)?.join(", ") ?? "";
      return [slot, { state: "executed", ballot: 0, ...chosen, result }];
    });
  }

  /** A machine has executed the command at position `at` of its slot. */
  executed({ replica, slot, outcome, machine }: Execution, at: number): void {
    const results = this.#results.get(`${replica} ${slot}`) ?? [];
    results[at] = outcome;
    this.#results.set(`${replica} ${slot}`, results);
    const view = this.#replicas[replica - 1]!;
    const open = new Map([...view.open, ...this.#executedIn(replica, view.executedUpTo)]);
    this.#show({ ...view, open, register: this.#stateOf(machine) });
  }

  #stateOf(machine: SomeMachine): string {
    const { state } = machine as { readonly state?: unknown };
    const shown = state !== undefined || this.#query === undefined ? state : machine.query(this.#query);
    return shown === undefined || isPromise(shown) ? "" : literalOf(shown).slice(0, MOST_TEXT);
  }

  /** The record ends here. */
  fail({ message }: Error): void {
    this.#push(0, {
      kind: "note",
      text: `${message.charAt(0).toUpperCase()}${message.slice(1)}`,
      isFailure: true,
    });
    this.#isOver = true;
  }

  /** The test has done something. */
  note(text: string): void {
    this.#push(0, { kind: "note", text, isFailure: false });
    for (const view of this.#replicas) {
      if (view.life === "up" && this.#scene.isDown(view.id)) {
        this.#show({ ...view, life: "down", role: "follower", ballot: 0, leader: 0 });
      }
    }
  }

  reached(): void {}

  onSend(from: ReplicaId, to: readonly ReplicaId[], message: PeerMessage): void {
    if (this.#isOver || !isShown(message)) return;
    const sentAt = this.#scene.now();
    const latest = this.#moments.at(-1);
    // What was waiting for the disk leaves between two turns.
    if (latest?.at !== from || latest.now !== sentAt) this.#push(from, { kind: "disk", at: from });
    const readable = this.#withText(message);
    for (const target of to) {
      const id = this.#travels.length + 1;
      const flight = { id, from, to: target, message: readable, sentAt, arrivesAt: sentAt + TRAVEL_MS };
      const travel = { flight, sentIn: this.#moments.length - 1, endsIn: Number.POSITIVE_INFINITY };
      this.#travels.push(travel);
      this.#underway.push({ message, travel });
    }
  }

  onDeliver(from: ReplicaId, to: ReplicaId, message: PeerMessage): void {
    const isOnWire = ({ travel: { flight } }: Underway): boolean => flight.from === from && flight.to === to;
    const same = this.#underway.findIndex((each) => isOnWire(each) && each.message === message);
    // Some messages are encoded and decoded on their way.
    const like = this.#underway.findIndex((each) => isOnWire(each) && each.message.kind === message.kind);
    const place = same >= 0 ? same : like;
    if (place < 0) return;
    const [{ travel }] = this.#underway.splice(place, 1) as [Underway];
    travel.flight.arrivesAt = this.#scene.now();
    travel.endsIn = this.#moments.length;
    this.#delivered[to]!.set(message, travel);
  }

  #withText(message: Message): Message {
    const inWords = <Part extends { readonly value: Value }>(part: Part): Part => ({
      ...part,
      value: this.#inWords(part.value),
    });
    switch (message.kind) {
      case "accept":
        return { ...message, values: message.values.map((value) => this.#inWords(value)) };
      case "promise":
        return { ...message, accepted: message.accepted.map(inWords) };
      case "learned":
        return { ...message, entries: message.entries.map(inWords) };
      default:
        return message;
    }
  }

  /** The same value, but with commands as text, as the playground has them. */
  #inWords(value: Value): Value {
    let words = this.#words.get(value);
    if (words === undefined) {
      const commands = commandsOf(value);
      const texts = commands.map((command) => ({
        ...command,
        payload: encodeUtf8(this.#commandText(command.payload)),
      }));
      words = commands.length === 0 ? value : encodeBatch(texts);
      this.#words.set(value, words);
    }
    return words;
  }

  #textOf(value: Value): string {
    if (isNoop(value)) return "no-op";
    const commands = commandsOf(value);
    if (commands.length === 0) return "the members";
    return commands.map(({ payload }) => this.#commandText(payload)).join(", ");
  }

  #commandText(payload: Uint8Array): string {
    return this.#scene.commandText({ machine: this.#machine, payload });
  }

  /** The run up to its failure: a `RecordedRun`, but the package does not contain the declaration of that. */
  finish(failure: Error): object {
    this.fail(failure);
    let flying: readonly Travel[] = [];
    let next = 0;
    const steps = this.#moments.map(({ now, cause, links, replicas }, i) => {
      const isFlying = ({ flight, endsIn }: Travel): boolean =>
        endsIn === Number.POSITIVE_INFINITY ? now <= flight.arrivesAt : i < endsIn;
      const first = next;
      while (this.#travels[next]?.sentIn === i) next += 1;
      const sent = this.#travels.slice(first, next);
      flying = [...flying.filter(isFlying), ...sent];
      const flights = flying.map(({ flight }) => flight);
      const periods = [{ from: 1, voters: this.#scene.ids }];
      const nothing = { decisions: NOTHING, contradiction: null, bugs: [] };
      return {
        cause,
        sent: sent.map(({ flight }) => flight),
        view: { now, replicas, flights, links, periods, ...nothing },
      };
    });
    return { steps: steps.slice(-MOST_MOMENTS) } satisfies RecordedRun;
  }
}
