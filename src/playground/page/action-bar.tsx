// What can be done to the replica, link or message that is picked in the ring.
import { useSignal } from "@preact/signals";
import type { ReplicaId } from "../../paxos/terms/ballot.js";
import { type ClockState, type DiskState, type LinkState, MAX_TEXT } from "../model/moves.js";
import { type Flight, linkOf, type ReplicaView } from "../model/view.js";
import { kindName } from "../model/wording.js";
import { Choice } from "./choice.js";
import { act, view } from "./player.js";
import { lastReplica, selection } from "./selection.js";

export function ActionBar() {
  const picked = selection.value;
  const { replicas, flights } = view.value;
  const flight = picked.kind === "flight" ? flights.find(({ id }) => id === picked.id) : undefined;
  if (picked.kind === "link" && Math.max(picked.a, picked.b) <= replicas.length)
    return <LinkActions a={picked.a} b={picked.b} />;
  if (flight !== undefined) return <FlightActions flight={flight} />;
  return <ReplicaActions replica={replicas[lastReplica.value - 1] ?? replicas[0]!} />;
}

const DISK_STATES: readonly (readonly [DiskState, string])[] = [
  ["quick", "OK"],
  ["slow", "Slow"],
  ["full", "Full"],
];
const CLOCK_STATES: readonly (readonly [ClockState, string])[] = [
  ["right", "OK"],
  ["slow", "Slow"],
];
const LINK_STATES: readonly (readonly [LinkState, string])[] = [
  ["up", "OK"],
  ["slow", "Slow"],
  ["cut", "Cut"],
];

function ReplicaActions({ replica }: { readonly replica: ReplicaView }) {
  const { id, life, role, disk, clock } = replica;
  return (
    <section class="actions" aria-label={`Replica ${id}`}>
      <h2>Replica {id}</h2>
      <CommandForm id={id} isOff={life !== "up"} />
      <div class="buttons">
        <button type="button" disabled={life !== "up"} onClick={() => act({ kind: "read", at: id })}>
          Read
        </button>
        <button
          type="button"
          disabled={life !== "up" || role !== "follower"}
          onClick={() => act({ kind: "lead", at: id })}
        >
          Let it lead
        </button>
        {life === "down" ? (
          <button type="button" onClick={() => act({ kind: "restart", at: id })}>
            Restart
          </button>
        ) : (
          <button type="button" class="harm" onClick={() => act({ kind: "crash", at: id })}>
            Crash
          </button>
        )}
        {life === "paused" ? (
          <button type="button" onClick={() => act({ kind: "resume", at: id })}>
            Wake up
          </button>
        ) : (
          <button
            type="button"
            class="harm"
            disabled={life === "down"}
            onClick={() => act({ kind: "pause", at: id })}
          >
            Freeze
          </button>
        )}
      </div>
      <label title="For the whole cluster: the leader answers reads without asking the others">
        <input
          type="checkbox"
          checked={view.value.hasLeases === true}
          onChange={(event) => act({ kind: "leases", isOn: event.currentTarget.checked })}
        />{" "}
        Leases
      </label>
      <div class="buttons">
        <Choice
          name="Disk"
          options={DISK_STATES}
          chosen={disk}
          onChoose={(state) => act({ kind: "disk", at: id, state })}
        />
        <AllLinks id={id} />
        <Vote id={id} />
        <Choice
          name="Clock"
          options={CLOCK_STATES}
          chosen={clock}
          onChoose={(state) => act({ kind: "clock", at: id, state })}
        />
      </div>
    </section>
  );
}

const ANSWERS: readonly (readonly ["yes" | "no", string])[] = [
  ["yes", "Yes"],
  ["no", "No"],
];

/** Whether this replica votes, according to the latest change of the voters. */
function Vote({ id }: { readonly id: ReplicaId }) {
  const { voters } = view.value.periods.at(-1)!;
  const others = voters.filter((voter) => voter !== id);
  // Somebody has to vote.
  if (others.length === 0) return null;
  return (
    <Choice
      name="Votes"
      options={ANSWERS}
      chosen={voters.includes(id) ? "yes" : "no"}
      onChoose={(answer) => {
        const ids = answer === "yes" ? [...others, id].sort((a, b) => a - b) : others;
        act({ kind: "voters", ids });
      }}
    />
  );
}

function AllLinks({ id }: { readonly id: ReplicaId }) {
  const peers = view.value.replicas.filter((other) => other.id !== id);
  const states = new Set(peers.map((peer) => linkOf(view.value, id, peer.id)));
  if (peers.length === 0) return null;
  return (
    <Choice
      name="Links"
      options={LINK_STATES}
      chosen={states.size === 1 ? [...states][0] : undefined}
      onChoose={(state) => act({ kind: "links", at: id, state })}
    />
  );
}

/** Letters in turn, so that one can send commands without typing. */
const SAMPLES = ["x", "y", "z", "+1", "*2", "+3"];

function CommandForm({ id, isOff }: { readonly id: ReplicaId; readonly isOff: boolean }) {
  const sent = useSignal(0);
  const text = useSignal("");
  const sample = SAMPLES[sent.value % SAMPLES.length]!;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        const command = text.value.trim();
        act({ kind: "propose", at: id, text: command === "" ? sample : command });
        text.value = "";
        sent.value += 1;
      }}
    >
      <label>
        <span class="unseen">Command for replica {id}</span>
        <input
          value={text.value}
          maxLength={MAX_TEXT}
          placeholder={sample}
          autocomplete="off"
          spellcheck={false}
          onInput={(event) => {
            text.value = event.currentTarget.value;
          }}
        />
      </label>
      <button type="submit" class="main" disabled={isOff}>
        Send
      </button>
    </form>
  );
}

function LinkActions({ a, b }: { readonly a: ReplicaId; readonly b: ReplicaId }) {
  return (
    <section class="actions" aria-label={`Link between ${a} and ${b}`}>
      <h2>The connection</h2>
      <Choice
        name={`Between ${a} and ${b}`}
        options={LINK_STATES}
        chosen={linkOf(view.value, a, b)}
        onChoose={(state) => act({ kind: "link", a, b, state })}
      />
    </section>
  );
}

function FlightActions({ flight }: { readonly flight: Flight }) {
  const { id, from, to, message } = flight;
  return (
    <section class="actions" aria-label="Message">
      <h2>
        {kindName(message)} from {from} to {to}
      </h2>
      <div class="buttons">
        <button type="button" class="main" onClick={() => act({ kind: "deliver", flight: id })}>
          Deliver now
        </button>
        <button type="button" class="harm" onClick={() => act({ kind: "lose", flight: id })}>
          Lose it
        </button>
      </div>
    </section>
  );
}
