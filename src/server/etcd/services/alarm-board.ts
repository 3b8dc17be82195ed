// The alarms of all members. They are not in the log, which a member with a full disk cannot write: each member that
// has alarms tells the leader every second, and whoever wants the list asks the leader.

import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import type { Timers } from "../../../base/clock.js";
import { every, within } from "../../../base/wait.js";
import type { AlarmType } from "../../../transport/proto/gen/rpc.js";
import { activeAlarms } from "../calls/alarms.js";
import type { KvReplica } from "../calls/kv-replica.js";

/** Far from the library's topics. A leader that does not know it has no answer, so it needs no protocol version. */
export const ALARM_TOPIC = 64;
const REPORT_MS = 1_000;
/** The alarms of a member that is silent for this long are dropped. */
const KEPT_MS = 5_000;

export interface MemberAlarm {
  readonly id: number;
  readonly alarm: AlarmType;
}

type Replica = Pick<KvReplica, "status" | "askLeader" | "answerQuestions">;

export class AlarmBoard {
  readonly #replica: Replica;
  /** What this member was told as the leader, by member. */
  readonly #reports = new Map<number, { readonly alarms: readonly MemberAlarm[]; readonly at: number }>();
  readonly #clock: Timers;
  readonly stop: () => void;
  #hadAlarms = false;

  constructor(replica: Replica, clock: Timers) {
    this.#clock = clock;
    this.#replica = replica;
    replica.answerQuestions(async (report) => this.#answer(report), ALARM_TOPIC);
    this.stop = every(clock, REPORT_MS, () => {
      if (this.#hadAlarms || activeAlarms(replica.status()).length > 0) void this.list();
    });
  }

  /** Also reports this member's alarms. Has only those if the leader does not answer. */
  async list(): Promise<MemberAlarm[]> {
    const status = this.#replica.status();
    const own = activeAlarms(status).map((alarm) => ({ id: status.id, alarm }));
    this.#hadAlarms = own.length > 0;
    return within(this.#clock, REPORT_MS, (signal) =>
      this.#replica.askLeader(encode(status.id, own), { topic: ALARM_TOPIC, signal }),
    ).then(
      (answer) => decode(answer).alarms,
      () => own,
    );
  }

  #answer(report: Uint8Array): Uint8Array {
    const { sender, alarms } = decode(report);
    const now = this.#clock.now();
    this.#reports.set(sender, { alarms, at: now });
    for (const [id, { at }] of this.#reports) if (now - at > KEPT_MS) this.#reports.delete(id);
    const all = [...this.#reports.values()].flatMap((each) => each.alarms).sort((a, b) => a.id - b.id);
    return encode(this.#replica.status().id, all);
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

function decode(bytes: Uint8Array): { sender: number; alarms: MemberAlarm[] } {
  const reader = new ByteReader(bytes);
  const sender = reader.varint();
  const alarms: MemberAlarm[] = [];
  while (reader.remaining > 0 && !reader.failed) {
    alarms.push({ id: reader.varint(), alarm: reader.varint() as AlarmType });
  }
  return { sender, alarms };
}
