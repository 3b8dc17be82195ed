// Says which replica keeps the other writers out, and for how long. The holder is asked, and not the leader: a replica
// that writes alone keeps its grant for hours, but only its present transaction is in anybody's way.
import { ByteReader, ByteWriter } from "../../../base/bytes.js";
import { durationText } from "../../../base/duration-text.js";
import { every, inTime } from "../../../base/wait.js";
import { type LockHold, memberLabel } from "../../../library/for-products/admin.js";
import { nullIfBusy } from "../../../library/for-products/errors.js";
import type { SomeReplica } from "../../../sql/writers/some-replica.js";
import { SqlTopic } from "../../../sql/writers/topics.js";
import type { WriteGate } from "../../../sql/writers/write-gate.js";

/** The alarm comes before writers time out, unless `busyTimeoutMs` was lowered. */
export const LONG_HOLD_MS = 10_000;
const CHECK_MS = 1000;
/** The error of a writer that has timed out waits this long for the answers. */
const ANSWER_TIMEOUT_MS = 250;
const ALARM = `this replica has held the write lock for more than ${LONG_HOLD_MS / 1000} s, and no other transaction can write: let it finish, or find it with "synod admin URL activity" and kill it`;

interface HoldContext {
  readonly replica: SomeReplica;
  readonly gate: WriteGate;
  readonly alarms: Set<string>;
  raiseAlarm(alarm: string): void;
}

export class LockHolds {
  readonly #context: HoldContext;
  /** Writers that time out together share one round of questions. */
  #asking: Promise<LockHold | null> | null = null;

  /** It runs until the replica stops. */
  constructor(context: HoldContext) {
    const { replica } = context;
    this.#context = context;
    replica.answerQuestions(async () => this.#ownHold(), SqlTopic.lockHold);
    const stop = every(replica.clock, CHECK_MS, () => this.#checkAlarm());
    void replica.waiters.until(() => !replica.isOpen).then(stop);
  }

  find(): Promise<LockHold | null> {
    this.#asking ??= this.#askAll().finally(() => {
      this.#asking = null;
    });
    return this.#asking;
  }

  /** A suffix for the message of a timeout. It is empty if no holder is known. */
  async explain(): Promise<string> {
    const hold = await this.find();
    return hold === null
      ? ""
      : `; ${memberLabel(hold.replica)} has held the lock for ${durationText(hold.heldMs)}`;
  }

  #checkAlarm(): void {
    const context = this.#context;
    if ((context.gate.heldMs ?? 0) < LONG_HOLD_MS) context.alarms.delete(ALARM);
    else if (!context.alarms.has(ALARM)) context.raiseAlarm(ALARM);
  }

  #ownHold(): Uint8Array {
    const { heldMs, isExclusive } = this.#context.gate;
    if (heldMs === null) return new Uint8Array(0);
    const writer = ByteWriter.forShort();
    writer.varint(Math.round(heldMs));
    writer.varint(Number(isExclusive));
    return writer.take();
  }

  /** If the lock moves meanwhile, several claim it. */
  async #askAll(): Promise<LockHold | null> {
    const { replica } = this.#context;
    const reachable = [replica.options.id, ...replica.status().connected];
    const members = replica.members().filter(({ id }) => reachable.includes(id));
    const holds = await Promise.all(members.map(({ id, name }) => this.#holdOf({ id, name })));
    return holds.filter((hold) => hold !== null).sort((a, b) => b.heldMs - a.heldMs)[0] ?? null;
  }

  async #holdOf(member: LockHold["replica"]): Promise<LockHold | null> {
    const { replica } = this.#context;
    const asking = replica.askMember(member.id, SqlTopic.lockHold, new Uint8Array(0)).catch(nullIfBusy);
    const answer = await inTime(replica.clock, ANSWER_TIMEOUT_MS, asking);
    if (answer === null || answer.length === 0) return null;
    const reader = new ByteReader(answer);
    return { replica: member, heldMs: reader.varint(), isExclusive: reader.varint() === 1 };
  }
}
