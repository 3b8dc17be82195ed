// The machines of a run with shards, and what must be true of where the copies are.
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PROTOCOL_VERSION } from "../../../src/base/protocol-versions.js";
import type { Placement } from "../../../src/objects/index.js";
import { idOf, shardOf } from "../../../src/objects/machine/ids.js";
import type { NodeReport } from "../../../src/objects/shards/mesh/reports.js";
import type { Dice } from "../../dice.js";
import { demand } from "../../server/checks/answers.js";
import type { Settings } from "../../world/settings.js";
import { Cluster } from "../cluster.js";
import { FAULTS_MS } from "../faults.js";
import type { NodeMachine, Running } from "../node-machine.js";
import type { Address } from "../program.js";
import type { Situation } from "../situations.js";
import { ShardMachine } from "./shard-machine.js";
import type { SplitBackup } from "./split-backup.js";

export const MOST_NODES = 9;

function drawSettings(dice: Dice): Partial<Settings> {
  return { size: dice.choose("nodes", [3, 3, 3, 3, 4, 4, 5, 7]), witness: undefined, hasPriorities: false };
}

/** The option `restore` rules out discovery, and makes data directories of the newest protocol version. */
const RESTORED: Partial<Settings> = { discovers: false, versions: [PROTOCOL_VERSION, PROTOCOL_VERSION] };

export class ShardCluster extends Cluster {
  override readonly isRouted = true;
  readonly shards: number;
  readonly zones: number;
  readonly replaceAfterMs: number;
  /** No faults are injected. */
  readonly isCalm: boolean;
  readonly copies: number;
  readonly windowBytes: number | undefined;
  readonly workDir = mkdtempSync(join(tmpdir(), "synod-shards-"));
  /** While there are any, the placement group's own messages are lost. */
  placementOutages = 0;
  createdCopies = 0;
  /** Overhears what the nodes say about their copies. */
  onReport: ((report: NodeReport) => void) | null = null;
  /** Data has been lost for good, and not every shard has all its copies again. */
  isHealing = false;

  /** What its first nodes start from. */
  readonly backup: SplitBackup | null;

  constructor(root: Dice, backup: SplitBackup | null = null) {
    super(root, (dice) => ({ ...drawSettings(dice), ...(backup && RESTORED) }));
    this.backup = backup;
    const { settings } = this.site;
    const dice = this.site.dice.fork("layout");
    this.shards = backup?.parts.length ?? dice.choose("shards", [2, 2, 3, 3, 4, 6]);
    this.copies = Math.min(settings.size, dice.choose("copies", [1, 2, 3, 3, 3, 3, 3, 3, 3, 5]));
    this.zones = dice.choose("zones", [0, 0, 2, 3]);
    this.replaceAfterMs = dice.choose("replaceAfterMs", [2000, 4000]);
    this.isCalm = dice.decide("isCalm", 0.1);
    this.windowBytes = dice.decide("hasTinyWindow", 0.25) ? dice.pick([1500, 4000]) : undefined;
    this.setWires({ jitter: 0 });
  }

  protected override newMachine(name: string, release: number): ShardMachine {
    return new ShardMachine(this, name, release);
  }

  override get machines(): ShardMachine[] {
    return super.machines as ShardMachine[];
  }

  /** Nobody calls a node with wrong options, because its calls reject with the reason for its refusal. */
  override get serving(): Running[] {
    const wrong: readonly unknown[] = this.machines.filter(({ wrongShards }) => wrongShards !== undefined);
    return super.serving.filter(({ machine }) => !wrong.includes(machine));
  }

  override get hasSpareCopy(): boolean {
    return this.copies >= 3;
  }

  override get spareNodes(): number {
    return Math.floor((this.copies - 1) / 2);
  }

  override shardOf({ type, key }: Address): number {
    return shardOf(idOf(type, key), this.shards);
  }

  override hasCopy(machine: NodeMachine, address: Address): boolean {
    return this.holdersOf(this.shardOf(address)).some((holder) => holder === machine);
  }

  reach(situation: Situation): void {
    this.model.reached.add(situation);
  }

  setWires(changes: { readonly jitter?: number; readonly loss?: number }): void {
    for (let from = 1; from < 32; from += 1)
      for (let to = 1; to < 32; to += 1) Object.assign(this.site.network.wire(from, to), changes);
  }

  async withFullDisks(machines: readonly ShardMachine[], meanwhile: () => Promise<void>): Promise<void> {
    this.mayLackSpace = true;
    for (const machine of machines) machine.setFull(true);
    await meanwhile();
    for (const machine of machines) machine.setFull(false);
  }

  /** Resolves when `loss` is over, and the shards have all their copies again. They tolerate one loss at a time. */
  async whileHealing(loss: () => Promise<void>): Promise<void> {
    this.isHealing = true;
    await loss();
    await this.site.log.sleep(100);
    await this.until(
      () => this.damage === null,
      () => `healsEvenly: ${this.damage}`,
    );
    this.isHealing = false;
  }

  /** As the placement group's leader sees it. */
  get placement(): Placement | undefined {
    for (const { node } of this.serving) {
      const { role, placement } = node.status();
      if (role === "leader") return placement;
    }
    return undefined;
  }

  get isMoving(): boolean {
    return Boolean(this.placement?.moves.length);
  }

  /** Moves are short, so a random moment of the faults seldom falls into one unless it is aimed. */
  async waitForRandomMoment(dice: Dice): Promise<void> {
    const isAimed = dice.decide("aimsAtMove", 0.1);
    await this.site.log.sleep(dice.below(isAimed ? FAULTS_MS / 6 : FAULTS_MS));
    if (isAimed) await this.waitForMove(FAULTS_MS / 2);
  }

  async waitForMove(maxMs: number): Promise<void> {
    const { log } = this.site;
    for (const end = log.now + maxMs; log.now < end && !this.isMoving;) await log.sleep(50);
  }

  holdersOf(shard: number): ShardMachine[] {
    return this.machines.filter((machine) => machine.copyOf(shard) !== undefined);
  }

  onDeleted(shard: number): void {
    const absent = this.machines.flatMap(({ absentCopies }) =>
      absentCopies.filter((copy) => copy.shard === shard),
    );
    const left = this.holdersOf(shard).length + absent.length;
    if (left < this.copies - Number(this.isHealing))
      this.site.log.violate(`keepsTolerance: only ${left} copies of shard ${shard} are left`);
  }

  /** Checks what must hold at every moment, for ever. */
  async watchPlacement(): Promise<void> {
    for (const { log } = this.site; ; await log.sleep(200)) {
      const { shards = [], moves = [] } = this.placement ?? {};
      demand(
        shards.every(({ nodes }) => nodes.length === this.copies),
        () => `keepsTolerance: the voters are ${JSON.stringify(shards)}`,
      );
      demand(!this.isCalm || moves.length <= 1, () => `oneMove: ${JSON.stringify(moves)}`);
      this.#noteFaultsOf(moves.flatMap(({ from, to }) => [...from, ...to]));
    }
  }

  #noteFaultsOf(moving: readonly number[]): void {
    for (const machine of this.machines.filter(({ id }) => moving.includes(id))) {
      if (machine.process?.life.isPaused) this.reach("a node is paused during its move");
      if (this.site.isPartitioned && this.site.side.has(machine))
        this.reach("a node is cut off during its move");
    }
  }

  /** Why the shards do not have all their copies, on the machines that are left and only there; null if they do. */
  get damage(): string | null {
    const { placement, machines } = this;
    if (placement === undefined || placement.shards.length === 0)
      return "the placement group has no leader or no plan";
    const ids = (list: readonly { readonly id: number }[]): string =>
      String(list.map(({ id }) => id).sort((a, b) => a - b));
    const connected = placement.nodes.filter(({ isConnected }) => isConnected);
    if (ids(placement.nodes) !== ids(machines) || ids(connected) !== ids(machines))
      return `the nodes are ${ids(placement.nodes)}, with ${ids(connected)} connected, not ${ids(machines)}`;
    for (const [shard, { serving, leader }] of placement.shards.entries()) {
      if (leader === 0 || serving.length !== this.copies || String(serving) !== ids(this.holdersOf(shard)))
        return `shard ${shard} is on ${ids(this.holdersOf(shard))}: ${JSON.stringify(placement.shards[shard])}`;
    }
    return placement.moves.length === 0 ? null : `shards move: ${JSON.stringify(placement.moves)}`;
  }

  /** A move that would give a shard more even zones, or the nodes more even loads; null if there is none. */
  get imbalance(): string | null {
    for (let shard = 0; shard < this.shards; shard += 1) {
      const holders = this.holdersOf(shard);
      const inZoneOf = ({ zone }: ShardMachine, without: ShardMachine): number =>
        holders.filter((one) => one !== without && zone !== undefined && one.zone === zone).length;
      for (const from of holders) {
        for (const to of this.machines.filter((one) => !holders.includes(one))) {
          const gain = inZoneOf(from, from) - inZoneOf(to, from) || from.copies.size - to.copies.size - 1;
          if (gain > 0) return `shard ${shard} stays on ${from.name}, although ${to.name} is better`;
        }
      }
    }
    return null;
  }

  override async whole(): Promise<void> {
    const flaw = (): string | null =>
      this.isAwake ? (this.damage ?? this.imbalance) : "a command does not end";
    await this.until(
      () => flaw() === null,
      () => `healsEvenly: ${flaw()}`,
    );
  }
}
