// The sentences and tables that `synod admin` and the status page make of the facts.

import { durationText } from "../../base/duration-text.js";
import { printableLine } from "../../base/printable.js";
import type { Activity, CommandEnd, MemberName, MemberOverview, Overview } from "./facts.js";

export interface TextTable {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly string[])[];
}

export function memberLabel({ id, name }: MemberName): string {
  return name === "" ? `replica ${id}` : `replica ${id} (${printableLine(name)})`;
}

export function healthText({ leader, toleratedFailures }: Overview): string {
  if (leader === 0)
    return "No leader is known, so calls fail: start the members that are down, or check the network and this replica's log.";
  if (toleratedFailures === 0) return "The cluster cannot survive a further failure.";
  return `The cluster can survive ${toleratedFailures} more failure${toleratedFailures === 1 ? "" : "s"}.`;
}

export function ailingTexts({ ailingVoters = [], members }: Overview): string[] {
  return ailingVoters.flatMap(({ id, ailment, text }) => {
    const member = members.find((one) => one.id === id);
    // Nothing is wrong with a machine that is not meant to take over, and `commandTexts` names it.
    if (ailment === "unfit" && member?.command?.neverOwns) return [];
    return `The cluster cannot count on ${memberLabel(member ?? { id, name: "" })}: ${printableLine(text)}.`;
  });
}

export function backupText({ members }: Overview): string {
  const schedules = members.flatMap(({ report }) => report?.backups ?? []);
  if (schedules.length === 0) return "No backups are scheduled.";
  const ages = schedules.flatMap(({ lastAgeMs }) => lastAgeMs ?? []);
  return ages.length === 0
    ? "No scheduled backup is known yet."
    : `The last backup is ${durationText(Math.min(...ages))} old.`;
}

/** There are none unless the cluster is that of a volume. */
export function commandTexts({ members }: Overview): string[] {
  if (members.every(({ command }) => command === undefined)) return [];
  const texts = members.flatMap((member) => {
    if (!member.command || member.command.state === "standby") return [];
    const { state, restarts, gate, pid, health } = member.command;
    if (state === "stopped")
      return `An operator has stopped the command, and the volume is mounted on ${memberLabel(member)}.`;
    const check =
      health === undefined
        ? ""
        : ` Its health check ${health.problem === null ? "passes" : `fails: ${printableLine(health.problem)}`}.`;
    const process = pid === undefined ? "" : ` Its process id is ${pid}.`;
    const delay =
      gate.count === 0
        ? ""
        : ` Its answers have waited ${(gate.totalMs / gate.count).toFixed(1)} ms on average.`;
    return `The command is ${state} on ${memberLabel(member)}, after ${restarts} restart${restarts === 1 ? "" : "s"}.${delay}${process}${check}`;
  });
  return [
    ...(texts.length > 0 ? texts : ["No replica that answers runs the command."]),
    ...lastEndText(members),
    ...listText(
      "Set never to own the volume",
      members.filter(({ command }) => command?.neverOwns),
    ),
    // The reasons themselves are among the alarms of these members.
    ...listText(
      "Unfit to own the volume",
      members.filter(({ command }) => command?.againstOwning?.length),
    ),
    ...listText(
      "Unable to serve clients",
      members.filter(({ command }) => command?.againstServing?.length),
    ),
  ];
}

const END_TEXTS: Readonly<Record<CommandEnd["cause"], string>> = {
  notStarted: "it could not be started",
  beforeReady: "it ended before it was ready",
  itself: "it ended by itself",
  operator: "an operator stopped it",
  handover: "it was stopped for a handover",
  slowStart: "it was stopped because it was not ready in time",
  unhealthy: "it was stopped because its health check kept failing",
  besideVolume: "it was stopped because it answered without using the volume",
  moved: "it was stopped because the path of the volume had changed",
  ownerLost: "that replica failed, or lost the volume",
};

function lastEndText(members: readonly MemberOverview[]): string[] {
  const reports = members.flatMap(({ command }) => (command?.lastEnd === undefined ? [] : [command]));
  // A standby may not have read the owner's latest record yet.
  const lastEnd = (reports.find(({ state }) => state !== "standby") ?? reports[0])?.lastEnd;
  if (lastEnd === undefined) return [];
  const { cause, status, problem, isLeftBehind, at, member } = lastEnd;
  const when = new Date(at).toISOString().replace(/\.\d+/, "");
  const withStatus = status === null ? "" : `, with status ${status}`;
  const detail = problem === null ? "" : ` (${printableLine(problem)})`;
  const rest = isLeftBehind ? " A part of it outlived its kill or its cleanup." : "";
  return [
    `The command last ended at ${when} on ${memberLabel(member)}${withStatus}: ${END_TEXTS[cause]}${detail}.${rest}`,
  ];
}

function listText(what: string, members: readonly MemberName[]): string[] {
  return members.length === 0 ? [] : [`${what}: ${members.map(memberLabel).join(", ")}.`];
}

/** An alarm that several members have is listed once. */
export function alarmTexts({ members }: Overview): string[] {
  const raisers = new Map<string, string[]>();
  for (const member of members)
    for (const alarm of member.report?.alarms ?? [])
      raisers.set(alarm, [...(raisers.get(alarm) ?? []), memberLabel(member)]);
  return Array.from(raisers, ([alarm, labels]) => `${labels.join(", ")}: ${alarm}`);
}

export function noAlarmsText({ members }: Overview): string {
  const silent = members.filter(({ report }) => report === null).map(memberLabel);
  return silent.length === 0
    ? "There are no alarms."
    : `No alarms are known, but there is no answer from ${silent.join(", ")}.`;
}

export function roleText({ role, isConnected }: MemberOverview): string {
  if (isConnected) return role;
  return role === "follower" ? "unreachable" : `${role}, unreachable`;
}

export function lagText({ role, isConnected, report }: MemberOverview): string {
  if (!isConnected || role === "witness") return "-";
  if (report === null) return "no answer";
  return report.lagMs === null ? "catching up" : durationText(report.lagMs);
}

export function memberTable({ members }: Overview): TextTable {
  return {
    columns: ["id", "name", "role", "lag", "slot", "release", "address"],
    rows: members.map((member) => [
      String(member.id),
      member.name || "-",
      roleText(member),
      lagText(member),
      String(member.report?.appliedUpTo ?? "-"),
      member.release ?? "-",
      member.address || "-",
    ]),
  };
}

export function lockText({ replica, writeLock }: Activity): string {
  if (writeLock === null) return "No replica reports that it holds the write lock.";
  const { replica: holder, heldMs, isExclusive } = writeLock;
  const advice = holder.id === replica.id ? "" : " Ask that replica for its transaction.";
  return `The write lock has been held by ${memberLabel(holder)} for ${durationText(heldMs)}${isExclusive ? ", in exclusively()" : ""}.${advice}`;
}

export function workText({ replica, work, omitted }: Activity): string {
  if (work.length === 0) return `Nothing is running on ${memberLabel(replica)}.`;
  return `Running on ${memberLabel(replica)}${omitted === 0 ? "" : `, without the newest ${omitted}`}:`;
}

export function workTable({ work }: Activity): TextTable {
  return {
    columns: ["id", "age", "state", "via", "statement"],
    rows: work.map(({ id, ageMs, state, isTransaction, hasLock, origin, token, sql }) => [
      id,
      durationText(ageMs),
      `${state}${isTransaction ? " in transaction" : ""}${hasLock ? ", has the lock" : ""}`,
      token ? `${origin}, ${token.isReadOnly ? "read-only " : ""}token ${token.fingerprint}` : origin,
      sql,
    ]),
  };
}
