// The cluster as a ring: replicas, the links between them, and the messages on their way.
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import type { DiskState } from "../model/moves.js";
import { ROUTINE } from "../model/run.js";
import {
  type Flight,
  linkKey,
  linkOf,
  type Pending,
  type ReplicaView,
  votersAt,
  type WorldView,
} from "../model/view.js";
import { ballotText } from "../model/wording.js";
import { Card, Drawing, Pill } from "./card.js";
import { isAnswer, labelOf, shortened, tintOf } from "./labels.js";
import { besideOthers, type Labelled, placeOf } from "./places.js";
import { isPlaying, isRecorded, pause, showsAll, time, toldStep, view } from "./player.js";
import { focusActions, pick, type Selection, selection } from "./selection.js";

/** The longest value that fits on a card. */
const LONGEST_VALUE = 8;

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
  return JSON.stringify(selection.value) === JSON.stringify(target);
}

/** The messages that are shown: all but those that only keep the cluster together. */
export function shownFlights({ flights }: WorldView): readonly Flight[] {
  return showsAll.value ? flights : flights.filter(({ message }) => !ROUTINE.has(message.kind));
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
  if (replica.role === "leader") return `leads ${ballotText(replica.ballot)}`;
  if (replica.role === "candidate") return "prepares";
  if (!votersAt(view.value, replica.executedUpTo + 1).includes(replica.id)) return "only learns";
  return replica.leader === 0 ? "no leader" : `follows ${replica.leader}`;
}

function ReplicaCard({ replica, replicas }: { readonly replica: ReplicaView; readonly replicas: number }) {
  const { id, life, role, register, pending, disk, isWriting, executedUpTo } = replica;
  const { cause } = toldStep.value;
  const isActive =
    (cause.kind === "message" && cause.flight.to === id) ||
    ((cause.kind === "timer" || cause.kind === "disk") && cause.at === id) ||
    (cause.kind === "move" && "at" in cause.move && cause.move.at === id);
  const promised = replica.promised === 0 ? "no promise" : `promised ${ballotText(replica.promised)}`;
  const state = isRecorded.value ? `executed ${executedUpTo}` : valueText(register, pending);
  const label = `Replica ${id}: ${roleText(replica)}, ${promised}, ${state}`;
  return (
    <Card
      id={id}
      replicas={replicas}
      class={[role, life, isActive ? "active" : ""].join(" ")}
      task={roleText(replica)}
      details={[promised, state]}
      {...picks({ kind: "replica", id }, disk === "quick" ? label : `${label}, disk ${disk}`)}
    >
      <DiskSign disk={disk} isWriting={isWriting} />
    </Card>
  );
}

function valueText(register: string, [first]: readonly Pending[]): string {
  if (register !== "") return `value ${shortened(register, LONGEST_VALUE)}`;
  return first === undefined ? "no value" : `waits: ${shortened(first.text, LONGEST_VALUE)}`;
}

const DISK_TEXTS: Readonly<Record<DiskState, string>> = {
  quick: "Its disk works well",
  slow: "Its disk is slow",
  full: "Its disk is full",
};

function DiskSign({ disk, isWriting }: { readonly disk: DiskState; readonly isWriting: boolean }) {
  return (
    <g class={`disk ${disk}${isWriting ? " writing" : ""}`} transform="translate(124 44)">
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
  const placed: Labelled[] = [];
  return (
    <g class="flights">
      {shownFlights(view.value).map((flight) => {
        const { id, from, to, message } = flight;
        const label = labelOf(message);
        const trip = besideOthers({ trip: { from, to, replicas, passed: passedOf(flight) }, label }, placed);
        placed.push({ trip, label });
        return <FlightPill key={id} flight={flight} trip={trip} label={label} />;
      })}
    </g>
  );
}

function FlightPill({ flight, trip, label }: Labelled & { readonly flight: Flight }) {
  const { id, from, to, message } = flight;
  const isLost = linkOf(view.value, from, to) === "cut";
  return (
    <Pill
      class={[tintOf(message), isAnswer(message) ? "answer" : "", isLost ? "lost" : ""].join(" ")}
      trip={trip}
      label={label}
      style={{ opacity: isLost ? 1 - trip.passed * 1.6 : 1 }}
      {...picks({ kind: "flight", id }, `Message from ${from} to ${to}: ${label}`)}
    />
  );
}
