// The log as a table, as on the slides: a row for each slot, a column for each replica.
import { useSignal } from "@preact/signals";
import { Fragment } from "preact";
import type { ReplicaId, Slot } from "../../paxos/terms/ballot.js";
import { type Cell, cellAt, type Decision, lastSlot, type ReplicaView } from "../model/view.js";
import { ballotText, listOf, quoted, slotsText } from "../model/wording.js";
import { SIGNS, shortened } from "./labels.js";
import { shared, view } from "./player.js";

/** Earlier slots are summed up in one row, which can be opened. */
const ROWS = 5;

export function LogTable() {
  const { replicas, periods } = view.value;
  // Of the slots that were chosen before the run, one is enough.
  const { filled } = shared().setup;
  const last = Math.max(
    lastSlot(view.value),
    ROWS,
    filled + ROWS - 1,
    periods.length > 1 ? periods.at(-1)!.from : 0,
  );
  const isOpen = useSignal(false);
  const earlier = Math.max(0, last - ROWS);
  const first = isOpen.value ? 1 : earlier + 1;
  const slots = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return (
    <section class="log" aria-labelledby="log-title">
      <header>
        <h2 id="log-title">The log</h2>
        <p class="legend">
          <span class="cell accepted">○ accepted</span> <span class="cell chosen">● known to be chosen</span>{" "}
          <span class="cell executed">✓ executed</span>
        </p>
      </header>
      <table>
        <thead>
          <tr>
            <th scope="col" class="slot">
              slot
            </th>
            {replicas.map(({ id }) => (
              <th scope="col" key={id}>
                <span class={replicas.length > 5 ? "unseen" : "word"}>replica </span>
                {id}
              </th>
            ))}
            <th scope="col">chosen</th>
          </tr>
        </thead>
        <tbody>
          {earlier > 0 && (
            <tr class="earlier">
              <th scope="row">…</th>
              <td colSpan={replicas.length + 1}>
                <button
                  type="button"
                  onClick={() => {
                    isOpen.value = !isOpen.value;
                  }}
                >
                  {isOpen.value ? "Hide" : "Show"} {slotsText(1, earlier)}
                </button>
              </td>
            </tr>
          )}
          {slots.map((slot) => (
            <Fragment key={slot}>
              {periods.length > 1 && periods.at(-1)!.from === slot && <Voters ids={periods.at(-1)!.voters} />}
              <Row slot={slot} />
            </Fragment>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** Stands above the first slot in which other replicas vote. */
function Voters({ ids }: { readonly ids: readonly ReplicaId[] }) {
  return (
    <tr class="voters">
      <td colSpan={view.value.replicas.length + 2}>
        {ids.length === 1 ? `From here on, only ${ids[0]} votes` : `From here on, ${listOf(ids)} vote`}
      </td>
    </tr>
  );
}

function Row({ slot }: { readonly slot: Slot }) {
  const { replicas, decisions, contradiction } = view.value;
  const decision = decisions.get(slot);
  const isBroken = contradiction?.slot === slot;
  const known = replicas.find(({ executedUpTo }) => executedUpTo >= slot);
  const text = isBroken
    ? contradiction.texts.join(" and ")
    : (decision?.text ?? (known && cellAt(known, slot)?.text));
  return (
    <tr class={isBroken ? "broken" : ""}>
      <th scope="row">{slot}</th>
      {replicas.map((replica) => (
        <LogCell key={replica.id} replica={replica} slot={slot} />
      ))}
      <td class="outcome" title={decision && decisionText(decision)}>
        {text === undefined ? "" : shortened(text)}
      </td>
    </tr>
  );
}

function decisionText({ text, at, voters, ballot }: Decision): string {
  return `${quoted(text)} was chosen at ${Math.round(at)} ms, by ${replicasText(voters)} at ballot ${ballotText(ballot)}.`;
}

function replicasText(ids: readonly ReplicaId[]): string {
  return `${ids.length === 1 ? "replica" : "replicas"} ${listOf(ids)}`;
}

/** Who has voted for the value in a cell, and what has become of its slot. */
function historyOf(cell: Cell, slot: Slot): string {
  const { replicas, decisions } = view.value;
  const decision = decisions.get(slot);
  if (cell.state !== "accepted") return decision ? decisionText(decision) : `${quoted(cell.text)} is chosen.`;
  const voters = replicas
    .filter((replica) => cellAt(replica, slot)?.ballot === cell.ballot)
    .map(({ id }) => id);
  const votes = `${quoted(cell.text)} is accepted at ballot ${ballotText(cell.ballot)} by ${replicasText(voters)}.`;
  return `${votes} ${decision ? decisionText(decision) : "Nothing is chosen in this slot yet."}`;
}

function LogCell({ replica, slot }: { readonly replica: ReplicaView; readonly slot: Slot }) {
  const cell = cellAt(replica, slot);
  const isDown = replica.life === "down" ? " down" : "";
  if (cell === undefined) {
    const isGap = [...replica.open.keys()].some((other) => other > slot);
    return <td class={`empty${isDown}`}>{isGap ? "gap" : <span class="unseen">nothing</span>}</td>;
  }
  const ballot = cell.ballot === 0 || cell.text.length > 3 ? "" : ballotText(cell.ballot);
  return (
    <td class={`cell ${cell.state}${cell.isNoop ? " noop" : ""}${isDown}`} title={historyOf(cell, slot)}>
      <span class="unseen">{cell.state}</span>
      <span aria-hidden="true">{SIGNS[cell.state]}</span> {shortened(cell.text, 8)}
      <small>{ballot}</small>
    </td>
  );
}
