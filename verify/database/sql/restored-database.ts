// The database in the hands of the operator who leaves a restore step in. Its program calls through `fetch`.

import { PAGE_SIZES } from "../../../src/database/blocks/sizes.js";
import { SharedState } from "../../../src/database/border/shared-state.js";
import { post, programSideOf } from "../../../src/database/border-for-tests.js";
import type { ProgramSide } from "../../../src/database/program/program-side.js";
import { SimulatedThreads } from "../../../src/database/replica/workers/threads-for-tests.js";
import { queueChannel } from "../../../src/library/threads/queue-channel.js";
import { Failure, TestClient } from "../../../src/sql/hrana/client-for-tests.js";
import type { RestoredProduct, Surroundings } from "../../world/restoring-operator.js";
import { NO_MEMBERS, Site } from "../../world/site.js";
import { type DatabaseLife, DatabaseMachine, type NewProcess } from "../world/machine.js";

const WRITE = "CREATE TABLE IF NOT EXISTS notes (text); INSERT INTO notes VALUES ('new')";

export function restoredDatabase({
  log,
  dice,
  settings,
  backups,
}: Surroundings): RestoredProduct<DatabaseMachine> {
  const site = new Site(log, dice, settings, NO_MEMBERS);
  const programs = new Map<number, ProgramSide>();
  // With it, a read may be answered without asking the others.
  const maxAgeMs = dice.pick([0, 1000]);
  const launch = (process: NewProcess): DatabaseLife => {
    const clock = process.process;
    const [end, replicaEnd] = queueChannel((receive) => clock.soon(receive));
    const shared = new SharedState();
    let threads!: SimulatedThreads;
    const life = process.runReplica({
      sql: { maxAgeMs, busyTimeoutMs: 3000 },
      end: replicaEnd,
      shared,
      threads: (pages) => {
        threads = new SimulatedThreads({ clock, random: dice.fork("engine"), pages, sizes: PAGE_SIZES });
        return threads;
      },
    });
    void life.replica.crashed.then((error) => clock.isAlive && log.fail(error));
    programs.set(life.id, programSideOf(life, { sessions: life.sessions, threads, shared, clock, end }));
    return life;
  };
  const succeeds = (
    { number }: DatabaseMachine,
    call: (client: TestClient) => Promise<unknown>,
  ): Promise<boolean> =>
    call(new TestClient((path, body) => post(programs.get(number)!.service, path, body))).then(
      () => true,
      (error: unknown) => (error instanceof Failure ? false : Promise.reject(error)),
    );
  let machines = 0;
  return {
    site,
    add(name) {
      machines += 1;
      const machine = new DatabaseMachine(site, { sizes: PAGE_SIZES, backups }, machines, name);
      return site.connect(Object.assign(machine, { launch }));
    },
    restore: (machine, backup) => machine.restoreAlone(backup),
    write: (machine) => succeeds(machine, (client) => client.script(WRITE)),
    read: (machine) => succeeds(machine, (client) => client.rows("SELECT count(*) FROM notes")),
    alarmsOf: ({ process, life }) => (process === null ? [] : life!.replica.status().alarms),
  };
}
