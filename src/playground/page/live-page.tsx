// A real cluster, which `npm start` runs: who leads, how far each replica is, and what is wrong.
import { batch, signal, useSignalEffect } from "@preact/signals";
import type { LiveMember } from "../model/live.js";
import { Card, Drawing, Wires } from "./card.js";

const EVERY_MS = 500;
const MOST_EVENTS = 12;

const members = signal<readonly LiveMember[]>([]);
/** Whether the program that serves this page answers. */
const isReachable = signal(true);
const events = signal<readonly string[]>([]);

/** Asks again and again until the returned function is called. */
function watchMembers(): () => void {
  let timer = 0;
  let isOver = false;
  const watch = async (): Promise<void> => {
    const latest = await ask();
    if (isOver) return;
    batch(() => {
      isReachable.value = latest !== null;
      if (latest !== null) take(latest);
    });
    timer = setTimeout(watch, EVERY_MS);
  };
  void watch();
  return () => {
    isOver = true;
    clearTimeout(timer);
  };
}

async function ask(): Promise<readonly LiveMember[] | null> {
  try {
    const answer = await fetch("/live");
    return answer.ok ? ((await answer.json()) as LiveMember[]) : null;
  } catch {
    return null; // The page says so, and keeps asking.
  }
}

function take(latest: readonly LiveMember[]): void {
  const time = new Date().toLocaleTimeString();
  const news = latest.flatMap((member, i) => newsOf(members.value[i], member));
  events.value = [...news.map((text) => `${time} ${text}`), ...events.value].slice(0, MOST_EVENTS);
  members.value = latest;
}

function newsOf(before: LiveMember | undefined, { name, status }: LiveMember): string[] {
  if (before === undefined) return [];
  if (status === null) return before.status === null ? [] : [`${name} does not answer`];
  const news = before.status === null ? [`${name} answers again`] : [];
  const led = before.status?.isLeader === true ? before.status.round : 0;
  if (status.isLeader && status.round !== led) news.push(`${name} leads, in round ${status.round}`);
  const known = before.status?.problems ?? [];
  return [
    ...news,
    ...status.problems.filter((problem) => !known.includes(problem)).map((text) => `${name}: ${text}`),
  ];
}

export function LivePage() {
  useSignalEffect(watchMembers);
  const count = members.value.length;
  return (
    <main>
      <div class="stage">
        <Drawing label="The members of the cluster">
          <Wires replicas={count} />
          {members.value.map((member, i) => (
            <LiveCard key={member.name} id={i + 1} replicas={count} member={member} />
          ))}
        </Drawing>
      </div>
      <div class="side">
        <section class="story">
          <p class="what">This is your cluster.</p>
          <p class="why">
            {isReachable.value
              ? "Write to it with “npx synod put greeting hello”, or end a replica with “kill -9”, and watch the others."
              : "It does not answer any more. Has “npm start” been stopped?"}
          </p>
        </section>
        <section class="log">
          <table>
            <thead>
              <tr>
                <th scope="col">member</th>
                <th scope="col">executed</th>
                <th scope="col">answers in</th>
                <th scope="col">store</th>
              </tr>
            </thead>
            <tbody>
              {members.value.map(({ name, clientUrl, status }) => (
                <tr key={name}>
                  <th scope="row" title={clientUrl}>
                    {name}
                  </th>
                  <td>{status === null ? "-" : `slot ${status.appliedUpTo}`}</td>
                  <td>{status === null ? "no answer" : `${status.latencyMs.toFixed(1)} ms`}</td>
                  <td>{status === null ? "-" : `${(status.storeBytes / 1e6).toFixed(1)} MB`}</td>
                </tr>
              ))}
            </tbody>
          </table>
        </section>
        <section class="log" aria-live="polite">
          <h2>What has happened</h2>
          {events.value.length === 0 && <p>Nothing yet.</p>}
          <ol class="before">
            {events.value.map((text) => (
              <li key={text}>{text}</li>
            ))}
          </ol>
        </section>
      </div>
    </main>
  );
}

function LiveCard({
  id,
  replicas,
  member,
}: {
  readonly id: number;
  readonly replicas: number;
  readonly member: LiveMember;
}) {
  const { status } = member;
  if (status === null) {
    return <Card id={id} replicas={replicas} class="down" task="no answer" details={[]} />;
  }
  const { isLeader, round, appliedUpTo, problems } = status;
  return (
    <Card
      id={id}
      replicas={replicas}
      class={isLeader ? "leader" : "follower"}
      task={isLeader ? "leads" : "follows"}
      details={[
        ["round", String(round)],
        ["executed", `slot ${appliedUpTo}`],
        ...(problems.length > 0 ? [["problems", String(problems.length)] as const] : []),
      ]}
    />
  );
}
