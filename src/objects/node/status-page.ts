// A node's status as a web page: a row for each node and a column for each shard, and the work that waits.
import { AILMENT_TEXTS } from "../../library/for-products/errors.js";
import type { Backlog, FailingWork } from "../machine/pending-work.js";
import { ageOf } from "./metrics.js";
import type { NodeStatus, PlacedNode, PlacedShard, Placement } from "./node-status.js";

const MARKS = { leader: "●", copy: "○", arriving: "↓", leaving: "↑", down: "✕" };

const STYLE = `:root { color-scheme: light dark; font: 1rem/1.5 system-ui; margin: 1rem }
table { border-collapse: collapse } th, td { padding: .3rem .6rem; border-bottom: 1px solid #8884; text-align: left }
td { overflow-wrap: break-word; max-width: 30rem }
.leader { color: #16a34a } .arriving, .leaving { color: #d97706 } .down { color: #dc2626 }`;

/**
 * HTML for `node.status()`, without scripts, that reloads itself. It shows addresses, keys and errors: keep it private.
 */
export function statusPage({
  id,
  leader,
  alarms,
  toleratedFailures,
  ailingVoters = [],
  placement,
  backlog,
}: NodeStatus): string {
  return `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<meta http-equiv="refresh" content="2"><title>Synod: node ${id}</title><style>${STYLE}</style>
<h1>The cluster as node ${id} sees it</h1>
<p>${placement ? "Leader of the placement group" : "Leader"}: ${leader === 0 ? "none" : `node ${leader}`}.
Further failures that the cluster can survive: ${toleratedFailures}.</p>
${ailingVoters.map(({ id, ailment }) => `<p class="down">The cluster cannot count on node ${id}: ${AILMENT_TEXTS[ailment]}.</p>`).join("")}
${alarms.map((alarm) => `<p class="down">${escaped(alarm)}</p>`).join("")}
${placement ? tableOf(placement) : "<p>It has one shard.</p>"}
${backlog ? backlogTables(backlog) : ""}</html>`;
}

function backlogTables(backlog: Backlog): string {
  const rows = (["alarms", "effects", "messages"] as const).map((kind) => {
    const { pending, failing } = backlog[kind];
    const age = pending === 0 ? "" : `${Math.round(ageOf(backlog[kind]))} s`;
    return `<tr><th>${kind}<td>${pending}<td${failing > 0 ? ' class="down"' : ""}>${failing}<td>${age}`;
  });
  const dead = backlog.deadLetters
    ? `<p class="down">Dead letters: ${backlog.deadLetters}. To list them, call <code>node.pending({ dead: true })</code>.</p>`
    : "";
  const counts = `<h2>Waiting</h2><table><tr><td><th>Pending<th>Failing<th>Longest wait${rows.join("\n")}</table>${dead}`;
  if (backlog.failing.length === 0) return counts;
  return `${counts}<h2>Failing</h2><table><tr><th>Object<th>What<th>Attempts<th>Last error
${backlog.failing.map(failureRow).join("\n")}</table><p>For all of them, call <code>node.pending({ failing: true })</code>.</p>`;
}

function failureRow({ kind, type, key, name, from, failures, error, isSetAside }: FailingWork): string {
  const what = `${kind} ${name}${from === null ? "" : ` from ${from.type} ${from.key}`}`;
  return `<tr><td>${escaped(`${type} ${key}`)}<td>${escaped(what)}<td>${failures}${isSetAside ? ", set aside" : ""}<td class="down">${escaped(error ?? "")}`;
}

function tableOf(placement: Placement): string {
  const { nodes, shards, moves } = placement;
  const numbers = shards.map(({ leader }, shard) => `<th${leader === 0 ? ' class="down"' : ""}>${shard}`);
  const legend = Object.entries(MARKS).map(([role, mark]) => `<span class="${role}">${mark}</span> ${role}`);
  const sentences = moves.map(
    ({ shard, from, to }) => `<p>Shard ${shard} is moving${listed("from", from)}${listed("to", to)}.</p>`,
  );
  return `<table><tr><td colspan="4"><th colspan="${shards.length}">Shard
<tr><th>Node<th>Address<th>Zone<th>State${numbers.join("")}
${nodes.map((node) => rowOf(node, placement)).join("\n")}</table><p>${legend.join(" &emsp; ")}</p>${sentences.join("")}`;
}

function listed(word: string, nodes: readonly number[]): string {
  return nodes.length === 0 ? "" : ` ${word} node ${nodes.join(" and ")}`;
}

function rowOf(
  { id, name, address, zone, isConnected, isDraining }: PlacedNode,
  placement: Placement,
): string {
  const cells = placement.shards.map((placed, shard) => {
    const move = placement.moves.find((one) => one.shard === shard);
    const role = roleOf(id, placed, move);
    return role === null ? "<td>" : `<td class="${role}" title="${role}">${MARKS[role]}`;
  });
  const state = isConnected ? `<td>${isDraining ? "draining" : "up"}` : '<td class="down">down';
  return `<tr><th>${id} ${escaped(name)}<td>${escaped(address)}<td>${escaped(zone)}${state}${cells.join("")}`;
}

function roleOf(
  node: number,
  { leader, nodes, serving }: PlacedShard,
  move: Placement["moves"][number] | undefined,
): keyof typeof MARKS | null {
  if (!nodes.includes(node)) return move?.to.includes(node) ? "arriving" : null;
  if (!serving.includes(node)) return "down";
  if (node === leader) return "leader";
  return move?.from.includes(node) ? "leaving" : "copy";
}

function escaped(text: string): string {
  return text.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
}
