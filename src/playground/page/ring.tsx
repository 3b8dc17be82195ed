// The cluster as a ring: replicas, the links between them, and the messages on their way.
import { type ReplicaId, replicaOf } from "../../paxos/terms/ballot.js";
import { rateOf } from "../model/clock.js";
import type { DiskState } from "../model/moves.js";
import { isRoutine } from "../model/run.js";
import { type Flight, linkKey, linkOf, type ReplicaView, votersAt, type WorldView } from "../model/view.js";
import { ballotText } from "../model/wording.js";
import { Card, Drawing, Pill } from "./card.js";
import { isAnswer, labelOf, shortened, tintOf, valuesText } from "./labels.js";
import { CARD, type Labelled, type Placed, pillWidth, placeAll, placeOf } from "./places.js";
import { isPlaying, isRecorded, pause, showsAll, time, toldStep, view } from "./player.js";
import { areActionsShown, focusActions, pick, type Selection, selection } from "./selection.js";

/** The longest values that fit on a card. */
const LONGEST_VOTE = 7;
const LONGEST_STATE = 6;

/** Makes a part of the drawing work like a button. */
function picks(target: Selection, label: string) {
  return {
    role: "button",
    tabindex: 0,
    "aria-label": label,
    "aria-pressed": isSelected(target),
    onClick: () => choose(target),
    onKeyDown: (event: KeyboardEvent) => {
      if (event.key !== "Enter" && event.key !== " ") return;
      event.preventDefault();
      event.stopPropagation();
      choose(target);
      focusActions();
    },
  } as const;
}

/** A message stands still once it is picked. Otherwise it would arrive before one has decided what to do with it. */
function choose(target: Selection): void {
  if (target.kind === "flight" && isPlaying.value) pause();
  pick(target);
}

function isSelected(target: Selection): boolean {
  return areActionsShown.value && JSON.stringify(selection.value) === JSON.stringify(target);
}

/** Routine messages are shown on request; of those that pile up before a frozen replica, only each sender's first. */
export function shownFlights({ flights }: WorldView): readonly Flight[] {
  const piles = new Set<string>();
  return flights.filter((flight) => {
    if (!isRoutine(flight)) return true;
    if (!showsAll.value || !isWaiting(flight)) return showsAll.value;
    const pile = `${flight.from}-${flight.to}`;
    const isFirst = !piles.has(pile);
    piles.add(pile);
    return isFirst;
  });
}

/** For those who have only a keyboard: picks the next message on its way. */
export function pickNextFlight(): void {
  const { value } = selection;
  const flights = shownFlights(view.value);
  const next = flights.find(({ id }) => value.kind !== "flight" || id > value.id) ?? flights[0];
  if (next === undefined) return;
  choose({ kind: "flight", id: next.id });
  focusActions();
}

export function Ring() {
  const { replicas } = view.value;
  const pairs = replicas.flatMap(({ id: a }) =>
    replicas.filter(({ id }) => id > a).map(({ id: b }) => [a, b]),
  );
  return (
    <Drawing label="The replicas, their links, and messages on their way">
      {pairs.map(([a, b]) => (
        <Link key={linkKey(a!, b!)} a={a!} b={b!} view={view.value} />
      ))}
      {replicas.map((replica) => (
        <ReplicaCard key={replica.id} replica={replica} replicas={replicas.length} />
      ))}
      <Flights />
    </Drawing>
  );
}

function Link({ a, b, view }: { readonly a: ReplicaId; readonly b: ReplicaId; readonly view: WorldView }) {
  const state = linkOf(view, a, b);
  const from = placeOf(a, view.replicas.length);
  const to = placeOf(b, view.replicas.length);
  const middle = { x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 };
  const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
  return (
    <g class={`link ${state}`} {...picks({ kind: "link", a, b }, `Link between ${a} and ${b}: ${state}`)}>
      <line class="hand" {...ends} />
      <line class="wire" {...ends} />
      {state === "cut" && <path class="gap" d={`M${middle.x - 6} ${middle.y - 6}l12 12m0 -12l-12 12`} />}
    </g>
  );
}

function roleText(replica: ReplicaView): string {
  if (replica.complaint !== "") return "has stopped";
  if (replica.life === "down") return "no power";
  if (replica.life === "paused") return "frozen";
  if (replica.role === "leader") return "leads";
  if (replica.role === "candidate") return "prepares";
  if (!votersAt(view.value, replica.executedUpTo + 1).includes(replica.id)) return "only learns";
  if (replica.leader !== 0) return `follows ${replica.leader}`;
  const proposer = replicaOf(replica.promised);
  return replica.promised === 0 || proposer === replica.id ? "no leader" : `waits for ${proposer}`;
}

function ReplicaCard({ replica, replicas }: { readonly replica: ReplicaView; readonly replicas: number }) {
  const { id, life, role, disk, isWriting } = replica;
  const { cause } = toldStep.value;
  const isActive =
    (cause.kind === "message" && cause.flight.to === id) ||
    ((cause.kind === "timer" || cause.kind === "disk") && cause.at === id) ||
    (cause.kind === "move" && "at" in cause.move && cause.move.at === id);
  const details = detailsOf(replica);
  const note = noteOf(replica);
  const lease = leaseText(replica);
  const label = [
    roleText(replica),
    ...details.map((row) => row.join(" ")),
    note,
    lease,
    disk === "quick" ? "" : `disk ${disk}`,
  ];
  return (
    <Card
      id={id}
      replicas={replicas}
      class={[role, life, isActive ? "active" : ""].join(" ")}
      task={roleText(replica)}
      details={details}
      {...picks({ kind: "replica", id }, `Replica ${id}: ${label.filter((part) => part !== "").join(", ")}`)}
    >
      <DiskSign disk={disk} isWriting={isWriting} />
      {note !== "" && <Tag text={note} y={CARD.height + 6} />}
      {lease !== "" && <Tag text={lease} y={-5} class="lease" />}
    </Card>
  );
}

/** What the acceptor has promised and accepted, and what the learner has made of the chosen commands. */
function detailsOf({ life, promised, vote, register, executedUpTo }: ReplicaView): [string, string][] {
  const accepted =
    vote === undefined ? "none" : `${ballotText(vote.ballot)}: ${valuesText(vote.texts, LONGEST_VOTE)}`;
  const state = life === "down" ? "lost" : shortened(register, LONGEST_STATE) || "none";
  return [
    ["promised", ballotText(promised)],
    ["accepted", accepted],
    isRecorded.value
      ? ["executed", executedUpTo === 0 ? "none" : `slot ${executedUpTo}`]
      : ["executed state", state],
  ];
}

function noteOf({ life, pending, isReading, clock }: ReplicaView): string {
  const waiting = [...pending.map(({ text }) => text), ...(isReading ? ["read"] : [])];
  const client =
    life === "down" || waiting.length === 0
      ? []
      : [`client waits: ${shortened(waiting.join(", "), LONGEST_VOTE)}`];
  return [...client, ...(clock === "slow" ? ["slow clock"] : [])].join(", ");
}

/** What is left of a lease, by the replica's own clock. */
function leaseText({ role, leaseEnd = 0, clock = "right" }: ReplicaView): string {
  const left = Math.round((leaseEnd - view.value.now) * rateOf(clock));
  if (left <= 0) return "";
  return role === "leader" ? `holds lease: ${left} ms` : `granted: ${left} ms`;
}

/** A note on the edge of a card. */
function Tag({
  text,
  y,
  class: kind = "",
}: {
  readonly text: string;
  readonly y: number;
  readonly class?: string;
}) {
  const width = pillWidth(text) - 6;
  return (
    <g class={`tag ${kind}`} transform={`translate(${CARD.width / 2} ${y})`}>
      <rect x={-width / 2} y="-7.5" width={width} height="15" rx="7.5" />
      <text y="3.8">{text}</text>
    </g>
  );
}

const DISK_TEXTS: Readonly<Record<DiskState, string>> = {
  quick: "Its disk works well",
  slow: "Its disk is slow",
  full: "Its disk is full",
};

function DiskSign({ disk, isWriting }: { readonly disk: DiskState; readonly isWriting: boolean }) {
  return (
    <g class={`disk ${disk}${isWriting ? " writing" : ""}`} transform="translate(33 9)">
      <title>
        {DISK_TEXTS[disk]}
        {isWriting ? ", and something waits for it" : ""}
      </title>
      <path d="M0 3.5a8 3.5 0 0 1 16 0v9a8 3.5 0 0 1 -16 0z" />
      <path class="top" d="M0 3.5a8 3.5 0 0 0 16 0" />
    </g>
  );
}

const isWaiting = ({ arrivesAt }: Flight): boolean => arrivesAt === Number.POSITIVE_INFINITY;

function passedOf(flight: Flight): number {
  const { from, to, sentAt, arrivesAt } = flight;
  const passed = isWaiting(flight)
    ? 1
    : Math.max(0, Math.min(1, (time.value - sentAt) / (arrivesAt - sentAt)));
  return linkOf(view.value, from, to) === "cut" ? passed / 2 : passed;
}

function Flights() {
  const replicas = view.value.replicas.length;
  const messages = shownFlights(view.value).map((flight) => {
    const { from, to } = flight;
    return {
      flight,
      trip: { from, to, replicas, passed: passedOf(flight) },
      label: labelOf(flight),
    };
  });
  const places = placeAll(messages);
  return (
    <g class="flights">
      {messages.map((message, i) => (
        <FlightPill key={message.flight.id} {...message} place={places[i]!} />
      ))}
    </g>
  );
}

function FlightPill({
  flight,
  label,
  place,
}: Labelled & { readonly flight: Flight; readonly place: Placed }) {
  const { id, from, to, message } = flight;
  const isLost = linkOf(view.value, from, to) === "cut";
  return (
    <Pill
      class={[tintOf(message), isAnswer(message) ? "answer" : "", isLost ? "lost" : ""].join(" ")}
      place={place}
      {...picks({ kind: "flight", id }, `Message from ${from} to ${to}: ${label}`)}
    />
  );
}
