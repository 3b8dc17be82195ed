// `Maintenance.Alarm`: lists the alarms of all members, and raises and clears those that clients may.
import type { Timers } from "../../../base/clock.js";
import { TimeIsUp, within } from "../../../base/wait.js";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import {
  AlarmRequest_AlarmAction as AlarmAction,
  type AlarmMember,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
} from "../../../transport/proto/gen/rpc.js";
import { alarmName, distinctAlarms } from "../calls/alarms.js";
import { failureOf, refused } from "../calls/errors.js";
import type { Headers } from "../calls/header.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import { type Call, type Method, unary } from "../calls/service.js";
import { NO_STORE_STATUS, storeStatusOf } from "../calls/store-status.js";
import type { AlarmBoard } from "./alarm-board.js";
import type { LimitsKeeper } from "./limits-keeper.js";

/** After this time without a quorum, the list has the alarms that this member knows of. */
const QUORUM_MS = 1_000;

export function alarmMethods(
  replica: KvReplica,
  headers: Headers,
  board: AlarmBoard,
  keeper: LimitsKeeper,
  clock: Timers,
): Method[] {
  /** Those of clients come first, because etcdctl disarms one after the other and stops at the first refusal. */
  const list = async ({ alarm }: AlarmRequest): Promise<AlarmMember[]> => {
    const [ofMembers] = await Promise.all([board.list(), catchUp(replica, clock)]);
    const { isFull, state } = limitsOf(replica);
    const full = isFull
      ? replica.members().filter(({ isWitness, hasStarted }) => hasStarted && !isWitness)
      : [];
    const automatic = [...full.map(({ id }) => ({ id, alarm: AlarmType.NOSPACE })), ...ofMembers].map(
      ({ id, alarm }) => ({ memberID: headers.memberId(id), alarm }),
    );
    const all = distinctAlarms([...state.raised, ...automatic]);
    return all.filter((one) => alarm === AlarmType.NONE || one.alarm === alarm);
  };
  const raise = async ({ memberID, alarm }: AlarmRequest, call: Call): Promise<AlarmMember[]> => {
    if (alarm === AlarmType.NONE) return [];
    if (alarm !== AlarmType.NOSPACE && alarm !== AlarmType.CORRUPT) throw refused("malformed");
    await keeper.change({ kind: "raise", alarm: { memberID, alarm } }, call);
    return [{ memberID, alarm }];
  };
  /** Disarming an alarm that has ended succeeds, because scripts for etcd do that after freeing space. */
  const clear = async (request: AlarmRequest, call: Call): Promise<AlarmMember[]> => {
    const { memberID, alarm } = request;
    const active = await list(request);
    const { raised } = limitsOf(replica).state;
    if (raised.some((one) => one.memberID === memberID && one.alarm === alarm)) {
      await keeper.change({ kind: "clear", alarm: { memberID, alarm } }, call);
      return [{ memberID, alarm }];
    }
    const meant = active.filter(
      (one) => !raised.includes(one) && (memberID === 0n || one.memberID === memberID),
    );
    if (meant.length === 0) return [];
    const names = [...new Set(meant.map((one) => alarmName(one.alarm)))].join(", ");
    throw new GrpcError(
      GrpcCode.failedPrecondition,
      `etcdserver: alarm ${names} clears automatically once its cause is fixed; endpoint status says what to do`,
    );
  };
  const actions = { [AlarmAction.GET]: list, [AlarmAction.ACTIVATE]: raise, [AlarmAction.DEACTIVATE]: clear };
  return [
    unary("/etcdserverpb.Maintenance/Alarm", AlarmRequest, AlarmResponse, async (request, call) => {
      const alarms = (await actions[request.action]?.(request, call)) ?? [];
      const { revision } = (await storeStatusOf(replica)) ?? NO_STORE_STATUS;
      return { header: headers.at(revision), alarms };
    }),
  ];
}

async function catchUp(replica: KvReplica, clock: Timers): Promise<void> {
  const { leader, isServing } = replica.status();
  if (leader === 0 || !isServing) return;
  try {
    await within(clock, QUORUM_MS, (signal) => replica.read({ kind: "revision" }, { signal }));
  } catch (error) {
    if (!(error instanceof TimeIsUp) && failureOf(error, false) === null) throw error;
  }
}
