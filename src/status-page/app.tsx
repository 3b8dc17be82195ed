// The status page: what `synod admin` shows, live. It changes nothing, and Preact renders all names and SQL as text.
import type { Activity, MemberOverview, Overview } from "../library/admin/facts.js";
import {
  ailingTexts,
  alarmTexts,
  backupText,
  commandTexts,
  healthText,
  lagText,
  lockText,
  memberLabel,
  memberTable,
  noAlarmsText,
  type TextTable,
  workTable,
  workText,
} from "../library/admin/wording.js";
import { Card, Drawing, Wires } from "../playground/page/card.js";
import { Plot } from "./plot.js";
import { activity, connection, poll, reading } from "./polling.js";

/** The ring has no room for more cards, nor a card for a longer name. The table has them all. */
const MAX_CARDS = 5;
const MAX_NAME_LENGTH = 11;

export function App() {
  const state = connection.value;
  const needsToken = state === "needsToken" || state === "wrongToken";
  const overview = needsToken ? undefined : reading.value?.overview;
  const self = overview?.members.find(({ id }) => id === overview.id);
  return (
    <>
      <header>
        <h1>
          Synod <span>{self === undefined ? "status" : `as ${memberLabel(self)} sees it`}</span>
        </h1>
        <output class={state}>
          {state === "live" && "Live"}
          {state === "lost" && "This replica does not answer. Open the page of another one, or wait."}
        </output>
      </header>
      <main class={state}>
        {needsToken && <TokenForm isRefused={state === "wrongToken"} />}
        {overview && <Cluster overview={overview} />}
      </main>
    </>
  );
}

function TokenForm({ isRefused }: { readonly isRefused: boolean }) {
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        void poll(event.currentTarget.querySelector<HTMLInputElement>("#token")!.value.trim());
      }}
    >
      {/* Password managers file the token under this name. */}
      <input hidden autocomplete="username" value="admin" />
      <label for="token">Admin token</label>
      <input id="token" type="password" autocomplete="current-password" ref={(input) => input?.focus()} />
      <button class="main" type="submit">
        Show the status
      </button>
      {isRefused && <p role="alert">The replica has refused this token.</p>}
    </form>
  );
}

function Cluster({ overview }: { readonly overview: Overview }) {
  const { leader, toleratedFailures, members } = overview;
  const alarms = alarmTexts(overview);
  const isAtRisk = alarms.length > 0 || toleratedFailures === 0;
  return (
    <>
      <section class={`health ${leader === 0 ? "failing" : isAtRisk ? "at-risk" : ""}`}>
        <h2>{healthText(overview)}</h2>
        {ailingTexts(overview).map((text) => (
          <p key={text}>{text}</p>
        ))}
        <p>
          {[...commandTexts(overview), backupText(overview)].join(" ")}{" "}
          {alarms.length === 0 && noAlarmsText(overview)}
        </p>
        {alarms.map((alarm) => (
          <p class="alarm" key={alarm}>
            Alarm on {alarm}
          </p>
        ))}
      </section>
      <div class="plots">
        <Plot title="Writes" unit="/s" field="writesPerSecond" />
        <Plot title="Mean write latency" unit=" ms" field="latencyMs" />
        <Plot title="Highest lag" unit=" ms" field="lagMs" />
      </div>
      <section class="members">
        <div>
          <h2>Members</h2>
          <Table {...memberTable(overview)} />
        </div>
        {members.length <= MAX_CARDS && <Ring members={members} />}
      </section>
      {overview.isDatabase && <Transactions facts={activity.value} />}
    </>
  );
}

function Ring({ members }: { readonly members: readonly MemberOverview[] }) {
  return (
    <Drawing label="The members of the cluster">
      <Wires replicas={members.length} />
      {members.map((member, i) => (
        <Card
          key={member.id}
          id={i + 1}
          number={member.id}
          replicas={members.length}
          class={member.isConnected ? member.role : "down"}
          task={member.isConnected ? member.role : "unreachable"}
          details={[
            [
              "name",
              member.name.length > MAX_NAME_LENGTH
                ? `…${member.name.slice(1 - MAX_NAME_LENGTH)}`
                : member.name || "-",
            ],
            ["lag", lagText(member)],
            ["alarms", String(member.report?.alarms.length ?? "-")],
          ]}
        />
      ))}
    </Drawing>
  );
}

function Transactions({ facts }: { readonly facts: Activity | null }) {
  return (
    <section class="activity">
      <h2>Activity</h2>
      <p>
        {facts === null
          ? "Only the admin token shows transactions and statements."
          : `${lockText(facts)} ${workText(facts)}`}
      </p>
      {facts !== null && facts.work.length > 0 && <Table {...workTable(facts)} />}
    </section>
  );
}

function Table({ columns, rows }: TextTable) {
  return (
    <table>
      <thead>
        <tr>
          {columns.map((column) => (
            <th scope="col" key={column}>
              {column}
            </th>
          ))}
        </tr>
      </thead>
      <tbody>
        {rows.map((row) => (
          <tr key={row[0]}>
            {columns.map((column, i) => (
              <td key={column} data-column={column}>
                {row[i]}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}
