// Where the copies and leaders of the shards should be. Different zones come first, then even numbers of copies.
// Rule: every step that is not a repair improves one of these, so an undisturbed cluster comes to rest (H8).
import { assert } from "../../../base/assert.js";
import type { Plan } from "../mesh/plan.js";
import type { NodeId } from "../mesh/reports.js";
import { entryFor } from "../mesh/view.js";

type Wanted = Plan["wanted"];
type Layout = Pick<Plan, "wanted" | "zones" | "copies">;

/** Without `from` the shard gains a copy, and without `to` it loses one. */
export interface Move {
  readonly shard: number;
  readonly from?: NodeId | undefined;
  readonly to?: NodeId | undefined;
}

export function afterMove(wanted: Wanted, { shard, from, to }: Move): Wanted {
  const holders = entryFor(wanted, shard);
  assert(from === undefined || holders.includes(from), "a copy moves from a node that has it");
  assert(to === undefined || !holders.includes(to), "no node has two copies of a shard");
  const kept = holders.filter((node) => node !== from);
  return wanted.with(shard, to === undefined ? kept : [...kept, to]);
}

function countsOf(nodes: readonly NodeId[]): (node: NodeId) => number {
  const counts = new Map<NodeId, number>();
  for (const node of nodes) counts.set(node, (counts.get(node) ?? 0) + 1);
  return (node) => counts.get(node) ?? 0;
}

/** How many copies of the shard are in the zone of `node`, apart from that on `leaving`. */
function crowding(
  { wanted, zones }: Layout,
  shard: number,
  node: NodeId,
  leaving: NodeId | undefined,
): number {
  return zones[node]
    ? entryFor(wanted, shard).filter((other) => other !== leaving && zones[other] === zones[node]).length
    : 0;
}

/** Those of `nodes` in the best zones for a new copy in place of that on `from`, the emptiest first. */
export function targetsFor(layout: Layout, nodes: readonly NodeId[], shard: number, from?: NodeId): NodeId[] {
  const loadOf = countsOf(layout.wanted.flat());
  const free = nodes.filter((node) => !entryFor(layout.wanted, shard).includes(node));
  const least = Math.min(...free.map((node) => crowding(layout, shard, node, from)));
  return free
    .filter((node) => crowding(layout, shard, node, from) === least)
    .sort((a, b) => loadOf(a) - loadOf(b) || a - b);
}

/** The move that helps most; null if none helps. */
export function improvement(layout: Layout, nodes: readonly NodeId[]): Move | null {
  const loadOf = countsOf(layout.wanted.flat());
  // A zone counts for more than any difference in load.
  const cost = (shard: number, node: NodeId, from: NodeId): number =>
    2 * layout.wanted.length * crowding(layout, shard, node, from) + loadOf(node);
  let best: Move | null = null;
  // A gain of 1 would only swap the loads of two nodes.
  let mostGain = 1;
  for (const [shard, holders] of layout.wanted.entries()) {
    if (holders.length > layout.copies)
      return { shard, from: holders.toSorted((a, b) => cost(shard, b, b) - cost(shard, a, a))[0] };
    for (const from of holders) {
      for (const to of nodes) {
        const gain = holders.includes(to) ? 0 : cost(shard, from, from) - cost(shard, to, from);
        if (gain <= mostGain) continue;
        best = { shard, from, to };
        mostGain = gain;
      }
    }
  }
  return best;
}

/** For a new cluster. Each shard's leader comes first. */
export function firstPlacement(
  shards: number,
  rules: Omit<Layout, "wanted">,
  nodes: readonly NodeId[],
): Wanted {
  let wanted: Wanted = Array.from({ length: shards }, () => []);
  for (const shard of wanted.keys())
    for (let i = 0; i < rules.copies; i += 1)
      wanted = afterMove(wanted, { shard, to: targetsFor({ ...rules, wanted }, nodes, shard)[0] });
  for (
    let move = improvement({ ...rules, wanted }, nodes);
    move !== null;
    move = improvement({ ...rules, wanted }, nodes)
  )
    wanted = afterMove(wanted, move);
  return spreadLeaders(wanted, []).map((leader, shard) => [
    leader,
    ...entryFor(wanted, shard).filter((node) => node !== leader),
  ]);
}

/** As even as the copies allow, with few changes to the `former` ones. */
export function spreadLeaders(wanted: Wanted, former: readonly NodeId[]): NodeId[] {
  const leaders = wanted.map((nodes, shard) => {
    const leader = nodes.find((node) => node === former[shard]) ?? nodes[0];
    assert(leader !== undefined, "every shard is wanted on a node");
    return leader;
  });
  for (let chain = reliefIn(wanted, leaders); chain !== null; chain = reliefIn(wanted, leaders))
    for (const { shard, to } of chain) leaders[shard] = to;
  return leaders;
}

interface Handover {
  readonly shard: number;
  readonly to: NodeId;
}

/** Handovers from one node to the next that end at a node with two shards fewer to lead than the first has. */
function reliefIn(wanted: Wanted, leaders: readonly NodeId[]): readonly Handover[] | null {
  const ledBy = countsOf(leaders);
  for (const busy of [...new Set(leaders)].sort((a, b) => ledBy(b) - ledBy(a))) {
    // A breadth-first search: the loop also visits the entries that it adds.
    const chains = new Map<NodeId, readonly Handover[]>([[busy, []]]);
    for (const [node, chain] of chains) {
      if (ledBy(node) <= ledBy(busy) - 2) return chain;
      for (const [shard, leader] of leaders.entries())
        for (const to of leader === node ? entryFor(wanted, shard) : [])
          if (!chains.has(to)) chains.set(to, [...chain, { shard, to }]);
    }
  }
  return null;
}
