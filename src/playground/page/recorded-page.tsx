// A recorded run of somebody's state machine: the same ring, with the commands, results and states of that machine.
import type { Slot } from "../../paxos/terms/ballot.js";
import { type Cell, cellAt, lastSlot, type ReplicaView } from "../model/view.js";
import { SIGNS } from "./labels.js";
import { view } from "./player.js";
import { Ring } from "./ring.js";
import { StoryCard } from "./story-card.js";
import { TimeBar } from "./time-bar.js";

/** Earlier slots are not shown. */
const MOST_ROWS = 10;

export function RecordedPage() {
  return (
    <>
      <main class="recorded">
        <div class="stage">
          <Ring />
          <StoryCard />
        </div>
        <div class="side">
          <States />
          <Results />
        </div>
      </main>
      <TimeBar />
    </>
  );
}

function States() {
  const { replicas } = view.value;
  // Not every machine shows its state.
  if (replicas.every(({ register }) => register === "")) return null;
  return (
    <section class="log" aria-labelledby="states-title">
      <h2 id="states-title">
        The state <span>on each replica</span>
      </h2>
      <table>
        <tbody>
          {replicas.map((replica) => (
            <tr key={replica.id} class={isAlone(replica, replicas) ? "broken" : ""}>
              <th scope="row" class="slot">
                {replica.id}
              </th>
              <td class="state">{replica.register}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </section>
  );
}

/** Whether another replica has executed as much, and has another state. */
function isAlone(replica: ReplicaView, replicas: readonly ReplicaView[]): boolean {
  return replicas.some(
    ({ executedUpTo, register }) =>
      executedUpTo === replica.executedUpTo && register !== "" && register !== replica.register,
  );
}

function Results() {
  const { replicas } = view.value;
  const last = lastSlot(view.value);
  const first = Math.max(1, last - MOST_ROWS + 1);
  const slots = Array.from({ length: last - first + 1 }, (_, i) => first + i);
  return (
    <section class="log" aria-labelledby="results-title">
      <h2 id="results-title">
        The log <span>with the result on each replica</span>
      </h2>
      <table>
        <thead>
          <tr>
            <th scope="col" class="slot">
              slot
            </th>
            <th scope="col" class="command">
              command
            </th>
            {replicas.map(({ id }) => (
              <th scope="col" key={id}>
                <span class="unseen">replica </span>
                {id}
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {slots.map((slot) => (
            <Row key={slot} slot={slot} />
          ))}
        </tbody>
      </table>
    </section>
  );
}

function Row({ slot }: { readonly slot: Slot }) {
  const cells = view.value.replicas.map((replica) => cellAt(replica, slot));
  const text = cells.find((cell) => cell !== undefined)?.text ?? "";
  const results = new Set(cells.flatMap((cell) => (cell?.result ? [cell.result] : [])));
  return (
    <tr class={results.size > 1 ? "broken" : ""}>
      <th scope="row">{slot}</th>
      <td class="outcome" title={text}>
        {text}
      </td>
      {cells.map((cell, i) => (
        <ResultCell key={`replica ${i + 1}`} cell={cell} />
      ))}
    </tr>
  );
}

function ResultCell({ cell }: { readonly cell: Cell | undefined }) {
  if (cell === undefined) return <td class="empty" aria-label="nothing" />;
  // A slot without commands, such as the one that sets the protocol version, has no result.
  const hasResult = cell.state === "executed" && cell.result !== "" && cell.result !== "undefined";
  const text = hasResult ? (cell.result ?? "") : SIGNS[cell.state];
  return (
    <td class={`cell ${cell.state}`} title={`${cell.state} ${text}`}>
      {text}
    </td>
  );
}
