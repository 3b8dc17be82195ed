// Ends a migration. Rule: the two clusters never both take writes. Each cutover freezes etcd with its own alarm before
// it compares anything, and disarms only that one, and only if it has not sent the step that opens the new cluster.
import type { EtcdSnapshot } from "../../../server/backup/etcd-snapshot.js";
import { lastStepOf } from "../../../server/backup/history.js";
import { CommandFailed } from "../../failures.js";
import {
  accountDifferences,
  keyDifferences,
  keyText,
  leaseDifferences,
  MAX_DIFFERENCES,
} from "./differences.js";
import type { Migration, Standing } from "./migration.js";
import { SideFailed } from "./side.js";

/** etcd must show no put for so long. Deletions do not count, because leases go on expiring without any client. */
const QUIET_MS = 1_000;
const QUIET_WITHIN_MS = 5_000;
/** Clients are waiting, so a cluster that cannot be reached is given up after so long. */
const PATIENCE_MS = 60_000;
const KEYS_BETWEEN_UPDATES = 1_000;
const WAY_OUT =
  "Run this command again. To stay with etcd, stop the new cluster, and then run: etcdctl alarm disarm";

export interface Moved {
  readonly revision: number;
  readonly keys: number;
  readonly leases: number;
  readonly users: number;
}

export class Cutover {
  readonly #migration: Migration;
  /** It does not wait for the writers to stop. */
  readonly #isForced: boolean;
  /** The last attempt to freeze etcd. */
  #freezing: Promise<void> | null = null;
  #mayBeOpen = false;

  constructor(migration: Migration, isForced: boolean) {
    this.#isForced = isForced;
    this.#migration = migration;
  }

  /** Null if another command has opened the new cluster. After a failure, `giveUp` must be called. */
  async run(): Promise<Moved | null> {
    const migration = this.#migration;
    const { etcd, synod } = migration.ports;
    await this.#awaitQuiet();
    if (migration.isDone) return null;
    await this.#persist(() => {
      this.#freezing = etcd.setFrozen(true);
      return this.#freezing;
    });
    const snapshot = await this.#persist(() => this.#copyRest());
    const keys = await this.#persist(() => this.#compare(snapshot));
    const step = { ...lastStepOf(snapshot), opens: true };
    await this.#persist(async () => {
      this.#mayBeOpen = true;
      if (!(await synod.send(step)) && !migration.isDone) throw writtenTo();
    });
    const users = snapshot.accounts.filter(({ kind }) => kind === "user").length;
    return { revision: snapshot.revision, keys, leases: snapshot.leases.length, users };
  }

  /** Lets etcd take writes again if that is safe. Returns what the operator must know about its state. */
  async giveUp(): Promise<string> {
    const { etcd, synod } = this.#migration.ports;
    const hasFrozen = this.#freezing !== null;
    if (this.#mayBeOpen || (hasFrozen && synod.progress.isDone))
      return "The new cluster may be open, so etcd still refuses writes. To find out, run this command again";
    const closed = "This command has opened nothing";
    // After an interruption it may still be on its way.
    await Promise.allSettled([this.#freezing]);
    try {
      if (hasFrozen) await etcd.setFrozen(false);
      if (await etcd.isFrozen())
        return `${closed}, but etcd is frozen by another cutover, which is running, done or killed. ${WAY_OUT}`;
      return hasFrozen ? `${closed}, and etcd takes writes again` : closed;
    } catch (error) {
      if (!(error instanceof SideFailed)) throw error;
      return hasFrozen ? `${closed}, but etcd may still refuse writes. ${WAY_OUT}` : closed;
    }
  }

  #persist<T>(work: () => Promise<T>): Promise<T> {
    return this.#migration.persist(work, performance.now() + PATIENCE_MS);
  }

  async #awaitQuiet(): Promise<void> {
    const { show } = this.#migration.ports;
    let deadline = Number.POSITIVE_INFINITY;
    await this.#migration.follow(({ behind, hasCaughtUp, quietMs, lastKey }: Standing) => {
      show({
        text: hasCaughtUp || behind === 0 ? "checking that etcd is no longer written to" : "catching up",
      });
      if (!hasCaughtUp) return false;
      if (quietMs >= QUIET_MS || this.#isForced) return true;
      deadline = Math.min(deadline, performance.now() + QUIET_WITHIN_MS);
      if (performance.now() < deadline || lastKey === null) return false;
      throw new CommandFailed(
        `etcd is still written to, last at the key ${keyText(lastKey)}; stop its clients first, or add --force`,
      );
    }, performance.now() + PATIENCE_MS);
  }

  /** Only a snapshot has the TTLs of all leases, and the hashes of the passwords. */
  async #copyRest(): Promise<EtcdSnapshot> {
    const { etcd, synod } = this.#migration.ports;
    const { revision } = await etcd.header();
    const snapshot = await this.#migration.copySnapshot(performance.now() + PATIENCE_MS);
    if (snapshot.revision < revision) throw new SideFailed(`${etcd.name}: one of its members lags`, true);
    if (snapshot.accounts.length > 0 && !snapshot.needsLogin && (await synod.hasAuthentication())) {
      throw new CommandFailed(
        "etcd's users would replace those of the new cluster, and turn its authentication off; turn it on in etcd, or run: synod auth disable",
      );
    }
    if (!(await synod.send({ ...lastStepOf(snapshot), accounts: [] }))) throw writtenTo();
    return snapshot;
  }

  /** Returns the number of keys. */
  async #compare({ revision, accounts }: EtcdSnapshot): Promise<number> {
    const { etcd, synod, show } = this.#migration.ports;
    const total = await etcd.countKeys();
    const onKey = (count: number): void => {
      if (count % KEYS_BETWEEN_UPDATES === 1)
        show({
          text: `comparing at revision ${revision}`,
          percent: Math.min(100, Math.floor((100 * count) / total)),
        });
    };
    const differences = [
      ...(await keyDifferences(etcd, synod, revision, onKey)),
      ...(await leaseDifferences(etcd, synod)),
      ...(await accountDifferences(etcd, accounts)),
    ];
    if (!(await etcd.hasOwnAlarm()) || (await etcd.header()).revision !== revision) throw writtenTo();
    if (differences.length === 0) return total;
    const lines = differences.slice(0, MAX_DIFFERENCES).map((line) => `\n  ${line}`);
    throw new CommandFailed(`the clusters differ at revision ${revision}:${lines.join("")}`);
  }
}

function writtenTo(): CommandFailed {
  return new CommandFailed("etcd's alarm was disarmed during the cutover, or another cutover is running");
}
