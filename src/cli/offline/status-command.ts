// `synod status DIR`: summarizes a data directory, without changing it or checking more than it has to read.

import { Command } from "commander";
import { formatSize } from "../../base/byte-size.js";
import { synodCommand } from "../../base/shell-words.js";
import type { InspectedCopy, Inspection } from "../../library/offline/inspection.js";
import { UsageError } from "../failures.js";
import { inspected, onlyArgument } from "./directory-argument.js";

const FORMATS = ["simple", "json"];

export function statusCommand(): Command {
  const command = new Command("status")
    .usage("<dir> [--write-out=json]")
    .argument("[dir]")
    .allowExcessArguments()
    .addHelpText("after", "\nFor running members, use `synod endpoint status`.");
  return command.action(async () => {
    const { writeOut } = command.optsWithGlobals<{ writeOut: string }>();
    if (!FORMATS.includes(writeOut)) throw new UsageError("status supports only --write-out simple or json");
    const path = onlyArgument(command.args);
    const found = await inspected(path, false);
    const { copies } = found;
    console.log(
      writeOut === "json" ? JSON.stringify(withCopies(asJson(found), copies)) : asText(found, copies),
    );
    if (found.findings.length > 0) {
      const count = found.findings.length;
      console.error(
        `found ${count} ${count === 1 ? "problem" : "problems"}; for details run: ${synodCommand("check", path ?? null)}`,
      );
      process.exitCode = 1;
    }
  });
}

function asJson({ identity, genesis, log, state, snapshots, leftOver, findings, notes }: Inspection): object {
  return { identity, genesis, log, state, snapshots, leftOver, notes, findings };
}

function withCopies(node: object, copies: readonly InspectedCopy[]): object {
  if (copies.length === 0) return node;
  return { ...node, copies: copies.map(({ shard, folder, found }) => ({ shard, folder, ...asJson(found) })) };
}

function asText(found: Inspection, copies: readonly InspectedCopy[]): string {
  const rows: [string, string][] = [...whoRows(found), ...logRows(found), ...stateRows(found)];
  for (const { name, bytes, slot } of found.snapshots)
    rows.push([name, `slot ${slot}, ${formatSize(bytes)}`]);
  if (copies.length > 0)
    rows.unshift(["node with shards", "the first rows describe its part in the placement group"]);
  for (const copy of copies) rows.push([`shard ${copy.shard}`, copyText(copy)]);
  for (const { file, text } of found.leftOver) rows.push([`leftover: ${file}`, text]);
  const width = Math.max(...rows.map(([title]) => title.length));
  return rows.map(([title, text]) => `${title.padEnd(width)}  ${text}`).join("\n");
}

function copyText({ folder, found: { state, log } }: InspectedCopy): string {
  const size = state?.kind === "objects" ? `, ${formatSize(state.bytes)}` : "";
  const ofState = state === null ? "state cannot be read" : `state after slot ${state.slot}${size}`;
  const ofLog =
    log === null
      ? "log cannot be read"
      : `chosen up to slot ${log.chosenUpTo}, accepted up to ${log.acceptedUpTo}; ${log.closedInOrder ? "" : "not "}stopped cleanly`;
  return `${folder}: ${ofState}; ${ofLog}`;
}

function whoRows({ identity, genesis }: Inspection): [string, string][] {
  const rows: [string, string][] = [];
  const nameOf = (id: number) => identity?.cluster?.members.find((member) => member.id === id)?.name;
  if (identity !== null) {
    const name = nameOf(identity.replica);
    if (name !== undefined) rows.push(["member", name]);
    rows.push(["cluster id", identity.clusterId], ["replica", String(identity.replica)]);
    rows.push(["disk id", identity.diskId], ["starts (incarnation)", String(identity.incarnation)]);
  }
  if (identity?.restored !== undefined) {
    const { slot, sum, bumped } = identity.restored;
    const source = bumped === undefined ? sum : `${bumped.sum}, with --bump-revision ${bumped.by}`;
    rows.push(["restored", `from the state after slot ${slot} in the snapshot ${source}`]);
  }
  const cluster = identity?.cluster;
  const places = cluster?.members.map(({ id, name, address }) => `${name ?? id} at ${address}`).join(", ");
  if (places !== undefined) rows.push(["last started with", places]);
  if (genesis === null) return [...rows, ["members", "unknown: it has not reached the other members yet"]];
  const members = genesis.members.map(({ id, diskId }) => `${nameOf(id) ?? id} (disk ${diskId})`).join(", ");
  return [...rows, ["first members", members], ["token", genesis.token]];
}

function logRows({ log }: Inspection): [string, string][] {
  if (log === null) return [["log", "cannot be read"]];
  const bytes = log.segments.reduce((sum, segment) => sum + segment.bytes, 0);
  const count = log.segments.length;
  const first = log.segments[0];
  const last = log.segments.at(-1);
  const names = first === undefined ? "" : `, ${first.name}${count === 1 ? "" : ` to ${last!.name}`}`;
  const votedAt = log.votedAt === 0 ? "" : `, ${ballotText(log.votedAt)}`;
  return [
    ["promised", log.promised === 0 ? "nothing" : ballotText(log.promised)],
    ["log", `${count} ${count === 1 ? "segment" : "segments"}, ${formatSize(bytes)}${names}`],
    ["compacted up to", `slot ${log.compactedUpTo}`],
    ["chosen up to", `slot ${log.chosenUpTo}`],
    ["accepted up to", `slot ${log.acceptedUpTo}${votedAt}`],
    ["last slot", `slot ${log.lastSlot}`],
    ["stopped cleanly", log.closedInOrder ? "yes" : "no"],
  ];
}

function ballotText(ballot: number): string {
  return `ballot ${ballot} (round ${Math.floor(ballot / 65_536)}, replica ${ballot % 65_536})`;
}

function stateRows({ state }: Inspection): [string, string][] {
  if (state === null) return [["state", "cannot be read"]];
  if (state.kind === "witness") return [["state", "none: this member is a witness"]];
  if (state.kind === "objects")
    return [["state", `slot ${state.slot}, in the database of the objects, ${formatSize(state.bytes)}`]];
  if (state.kind === "database")
    return [["state", `slot ${state.slot}, in the database, ${formatSize(state.bytes)}`]];
  if (state.kind === "snapshots") {
    const text =
      state.slot === 0 ? "no snapshot yet: everything is in the log" : `slot ${state.slot}, in a snapshot`;
    return [["state", text]];
  }
  return [
    ["state", `slot ${state.slot}, in the store`],
    ["revision", String(state.revision)],
    ["compacted revision", String(Math.max(0, state.compactRevision))],
    ["keys", String(state.keys)],
    ["digest", state.noted === null ? "none" : `${state.noted.digest} after slot ${state.noted.slot}`],
    ["store", formatSize(state.bytes)],
  ];
}
