// The alarms of all members. They are not in the log, which a member with a full disk cannot write: each member that
// has alarms tells the leader every second, and whoever wants the list asks the leader.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { Timers } from "../../../base/clock.js";
import { every, within } from "../../../base/wait.js";
import { hearReports, REPORT_MS, reportToLeader } from "../../../library/for-products/replicas.js";
import type { AlarmType } from "../../../transport/proto/gen/rpc.js";
import { activeAlarms } from "../calls/alarms.js";
import type { KvReplica } from "../calls/kv-replica.js";
import { ServerTopic } from "../calls/topics.js";

const ALARMS = { topic: ServerTopic.alarms, keptMs: 5_000, decode };

export interface MemberAlarm {
  readonly id: number;
  readonly alarm: AlarmType;
}

type Replica = Pick<KvReplica, "status" | "askLeader" | "answerQuestions">;

export class AlarmBoard {
  readonly #replica: Replica;
  readonly #clock: Timers;
  readonly stop: () => void;
  #hadAlarms = false;

  constructor(replica: Replica, clock: Timers) {
    this.#clock = clock;
    this.#replica = replica;
    hearReports(replica, clock, ALARMS, (_report, recent) => {
      const all = [...recent.values()].flatMap(({ alarms }) => alarms).sort((a, b) => a.id - b.id);
      return encode(replica.status().id, all);
    });
    this.stop = every(clock, REPORT_MS, () => {
      if (this.#hadAlarms || activeAlarms(replica.status()).length > 0) void this.list();
    });
  }

  /** Also reports this member's alarms. Has only those if the leader does not answer. */
  async list(): Promise<MemberAlarm[]> {
    const status = this.#replica.status();
    const own = activeAlarms(status).map((alarm) => ({ id: status.id, alarm }));
    this.#hadAlarms = own.length > 0;
    const answer = await within(this.#clock, REPORT_MS, (signal) =>
      reportToLeader(this.#replica, ALARMS, encode(status.id, own), signal),
    );
    return answer === null ? own : decode(answer).alarms;
  }
}

function encode(sender: number, alarms: readonly MemberAlarm[]): Uint8Array {
  const writer = new ByteWriter(16);
  writer.varint(sender);
  for (const { id, alarm } of alarms) {
    writer.varint(id);
    writer.varint(alarm);
  }
  return writer.finish();
}

function decode(bytes: Uint8Array): { id: number; alarms: MemberAlarm[] } {
  const reader = new ByteReader(bytes);
  const sender = reader.varint();
  const alarms: MemberAlarm[] = [];
  while (reader.remaining > 0 && !reader.failed) {
    alarms.push({ id: reader.varint(), alarm: reader.varint() as AlarmType });
  }
  return { id: sender, alarms };
}
