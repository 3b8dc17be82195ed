// What a migration does with etcd: it reads a snapshot, watches all keys, and in the end stops its writes.
import { randomInt } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Compacted } from "../../../client/api/errors.js";
import { type EtcdSnapshot, isOfEtcd, openEtcdSnapshot } from "../../../server/backup/etcd-snapshot.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  AlarmType,
  KVDefinition,
  MaintenanceDefinition,
  RangeRequest,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchDefinition,
  WatchRequest,
  type WatchResponse,
} from "../../../transport/proto/gen/rpc.js";
import { CommandFailed } from "../../failures.js";
import { Side, SideFailed, ZERO } from "./side.js";

/** The upper half of the member ids in whose names cutovers raise alarms: "syno" in ASCII. */
const ALARM_MARK = 0x73796e6fn;

export class EtcdSide extends Side {
  /** Each command has an alarm of its own, so that it cannot disarm the one on which another relies. */
  readonly #alarmMember = (ALARM_MARK << 32n) | BigInt(randomInt(2 ** 32));

  /** Linearizable. Rejects with `Compacted` if `revision` is. */
  async header(revision = 0): Promise<ResponseHeader> {
    const request = RangeRequest.fromPartial({ key: ZERO, countOnly: true, revision });
    return (await this.ask(KVDefinition, KVDefinition.methods.range, request)).header!;
  }

  async countKeys(): Promise<number> {
    const request = RangeRequest.fromPartial({ key: ZERO, rangeEnd: ZERO, countOnly: true });
    return (await this.ask(KVDefinition, KVDefinition.methods.range, request)).count;
  }

  /** `known` was the compacted revision before. Only a watch that comes too late is told the new one. */
  async compactRevision(known: number): Promise<number> {
    const startRevision = Math.max(1, known);
    try {
      await this.header(startRevision);
      return known;
    } catch (error) {
      if (!(error instanceof Compacted)) throw error;
    }
    // The member that is asked now may not have compacted yet.
    for await (const { compactRevision } of this.watch(
      { key: ZERO, startRevision },
      AbortSignal.timeout(5_000),
    ))
      if (compactRevision > 0) return compactRevision;
    return known;
  }

  /** Each response has only whole revisions. */
  watch(createRequest: Partial<WatchCreateRequest>, until: AbortSignal): AsyncGenerator<WatchResponse> {
    return this.stream(
      WatchDefinition,
      WatchDefinition.methods.watch,
      [WatchRequest.fromPartial({ createRequest })],
      { until },
      ({ cancelReason, compactRevision }) => (compactRevision > 0 ? "" : cancelReason),
    );
  }

  /** Calls `use` with a snapshot in a temporary file. `onProgress` gets the percentage that has arrived. */
  async withSnapshot<T>(
    onProgress: (percent: number) => void,
    use: (snapshot: EtcdSnapshot) => Promise<T>,
  ): Promise<T> {
    const folder = mkdtempSync(join(tmpdir(), "synod-migrate-"));
    const remove = (): void => rmSync(folder, { recursive: true, force: true });
    // An interrupted command does not wait for this to end.
    process.once("exit", remove);
    try {
      const file = join(folder, "etcd.db");
      await writeFile(file, this.#snapshotPieces(onProgress));
      if (!(await isOfEtcd(file))) throw new CommandFailed("--from names a server that is not etcd");
      const snapshot = await openEtcdSnapshot(file);
      if (!snapshot.hasHash) throw new SideFailed(`${this.name}: its snapshot is incomplete`, true);
      return await use(snapshot);
    } finally {
      process.off("exit", remove);
      remove();
    }
  }

  async *#snapshotPieces(onProgress: (percent: number) => void): AsyncGenerator<Uint8Array> {
    const { snapshot } = MaintenanceDefinition.methods;
    let bytes = 0;
    for await (const { blob, remainingBytes } of this.stream(MaintenanceDefinition, snapshot, [{}])) {
      bytes += blob.length;
      onProgress(Math.floor((100 * bytes) / (bytes + Number(remainingBytes))));
      yield blob;
    }
  }

  /**
   * Under the alarm CORRUPT, etcd changes no key and neither grants nor ends a lease, also after a restart. It still
   * answers reads and renewals. It stays frozen until the alarms of all commands are disarmed.
   */
  async setFrozen(isFrozen: boolean): Promise<void> {
    await this.#alarm(isFrozen ? AlarmAction.ACTIVATE : AlarmAction.DEACTIVATE);
  }

  /** By any cutover. */
  async isFrozen(): Promise<boolean> {
    return (await this.#alarm(AlarmAction.GET)).some((member) => member >> 32n === ALARM_MARK);
  }

  async hasOwnAlarm(): Promise<boolean> {
    return (await this.#alarm(AlarmAction.GET)).includes(this.#alarmMember);
  }

  async #alarm(action: AlarmAction): Promise<bigint[]> {
    const request = { action, memberID: this.#alarmMember, alarm: AlarmType.CORRUPT };
    const { alarms } = await this.ask(MaintenanceDefinition, MaintenanceDefinition.methods.alarm, request);
    return alarms.map(({ memberID }) => memberID);
  }
}
