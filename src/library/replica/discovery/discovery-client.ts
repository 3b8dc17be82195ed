// Finds the place of a member that uses discovery: in its data directory if it has taken part before, otherwise by
// asking the others until `founding.ts` says that it may start. Rule: its card shows only what is on disk.
import { newAbortion } from "../../../base/cancel.js";
import { sleep } from "../../../base/wait.js";
import { decodeGenesis, defaultConfig } from "../../../paxos/cluster/genesis.js";
import type { Disk } from "../../wal/disk.js";
import {
  DataDirectory,
  DataDirectoryError,
  handOver,
  type IdentityFile,
  readGenesis,
  readIdentity,
  UNPLACED,
} from "../../wal/identity.js";
import { mayHaveTakenPart } from "../../wal/open-log.js";
import type { Assignment, Inquiry, PeerInfo } from "../../wire/newcomer.js";
import { Closed } from "../calls/errors.js";
import type { PlaceFinder, ReplicaConfig } from "../replica-config.js";
import { placedAt } from "../startup/given-place.js";
import { nextStep, placeIn, planOf } from "./founding.js";
import type { DiscoveryPorts, DiscoverySettings } from "./settings.js";
import { peersIn, Survey } from "./survey.js";

const AGAIN_MS = 200;
/** After `LONG_MS`, it probably waits for an operator. */
const SLOWLY_MS = 1000;
const LONG_MS = 30_000;
/** Members that miss another one try its address every second. */
const PATIENCE_MS = 1500;
const REPORT_AFTER_MS = 4000;
const REPORT_AGAIN_MS = 60_000;

interface Who {
  readonly name: string;
  readonly address: string;
  readonly token: string;
}

export class DiscoveryClient implements PlaceFinder {
  readonly #settings: DiscoverySettings;
  readonly #ports: DiscoveryPorts;
  readonly #survey: Survey;
  /** Set when the search begins. */
  #card!: PeerInfo;
  #reason: string | null = null;
  #reported = { reason: "", at: 0 };
  readonly #stopping = newAbortion();

  constructor(settings: DiscoverySettings, ports: DiscoveryPorts) {
    this.#settings = settings;
    this.#ports = ports;
    this.#survey = new Survey(ports);
  }

  async find(disk: Disk): Promise<ReplicaConfig> {
    const { token, hostName } = this.#settings;
    const old = await readIdentity(disk);
    const known = old?.cluster?.members.find(({ id }) => id === old.replica)?.name;
    const name = this.#settings.name ?? known ?? hostName;
    const who = { name, address: await this.#ports.ownAddress(), token };
    if (old !== null && (old.restored !== undefined || (await mayHaveTakenPart(disk))))
      return this.#resumed(old, who);
    this.#card = await this.#firstCard(disk, old, who);
    const close = await this.#ports.listen({
      onInquiry: ({ address, discovery }) => {
        if (discovery === undefined) return { refusal: "this member has not found its cluster yet" };
        this.#survey.hear(address);
        return { card: { ...this.#card, knows: this.#survey.met } };
      },
      onCaller: (address) => this.#survey.hear(address),
    });
    try {
      return { ...(await this.#take(disk, await this.#search(disk))), isFormed: true };
    } finally {
      this.#reason = null;
      await close();
    }
  }

  #resumed(old: IdentityFile, who: Who): ReplicaConfig {
    const refusal = mixUpOf(old, who);
    if (refusal !== null) throw new DataDirectoryError(refusal);
    const [{ replica, clusterId, cluster }, { name, address, token }] = [old, who];
    const { size, quorum, witness } = this.#settings;
    const members = [
      ...(cluster?.members ?? []).filter(({ id }) => id !== replica),
      { id: replica, name, address },
    ];
    // These count only at the first start after a restore.
    const fits = members.length === size;
    const witnessId = members.find((member) => fits && witness !== undefined && member.name === witness)?.id;
    return {
      id: replica,
      clusterId,
      cluster: defaultConfig(token, members, fits ? quorum : "majority", witnessId),
    };
  }

  /** The disk gets its id before anybody hears of it, so that a restart does not look like the loss of a disk. */
  async #firstCard(disk: Disk, old: IdentityFile | null, who: Who): Promise<PeerInfo> {
    const card = { ...who, knows: [], plan: planOf(this.#settings) };
    if (old === null) {
      const { name, address, token } = who;
      const cluster = defaultConfig(token, [{ id: UNPLACED.replica, name, address }]);
      const randomHex = () => this.#ports.randomHex(16);
      const { identity } = await DataDirectory.open(disk, { ...UNPLACED, cluster, randomHex });
      return { ...card, diskId: identity.diskId };
    }
    // The last process may have died before what it wrote was durable.
    await disk.syncDirectory();
    const { diskId, clusterId, genesisCrc, cluster } = old;
    // A genesis that the identity does not name is left from a pledge that was never shown.
    if (genesisCrc === 0) return { ...card, diskId };
    const genesis = (await readGenesis(disk, await disk.list(), genesisCrc))!;
    const isFounder = decodeGenesis(genesis)?.members.some((member) => member.diskId === diskId) === true;
    const members = cluster?.members ?? [];
    return { ...card, diskId, ...(isFounder ? { pledge: { clusterId, genesis, members } } : { clusterId }) };
  }

  async #search(disk: Disk): Promise<Assignment> {
    const settings = this.#settings;
    const { clock } = this.#ports;
    const { address, name, diskId, token } = this.#card;
    const begun = clock.now();
    let enters: string | undefined;
    let twin: PeerInfo | undefined;
    for (;;) {
      const hasWaited = clock.now() - begun >= PATIENCE_MS;
      for (const member of this.#card.pledge?.members ?? []) this.#survey.hear(member.address);
      const inquiry: Inquiry = {
        address,
        name,
        diskId,
        discovery: { token, enters, peerUrls: settings.peerUrls },
      };
      const asked = await this.#survey.round(inquiry);
      if (this.#stopping.signal.aborted)
        throw new Closed("this member was closed before it had found its cluster");
      const running = peersIn(asked).filter((card) => card.running !== undefined && card.token === token);
      if (running.length > 0) this.#card = { ...this.#card, clusterId: running[0]!.clusterId! };
      twin ??= running.find((card) => card.name === name);
      const step = nextStep({ settings, own: this.#card, asked, hasWaited, twin });
      if (step.kind === "start") return step.place;
      if (step.kind === "pledge") {
        await this.#take(disk, placeIn(step.pledge, diskId));
        this.#card = { ...this.#card, pledge: step.pledge };
        continue;
      }
      enters = step.kind === "enter" ? step.clusterId : undefined;
      this.#explain(step.reason, clock.now() - begun);
      await sleep(clock, clock.now() - begun < LONG_MS ? AGAIN_MS : SLOWLY_MS, this.#stopping.signal);
    }
  }

  /** Saves the place, unless the directory has it. */
  async #take(disk: Disk, found: Assignment): Promise<ReplicaConfig> {
    const place = placedAt(found, this.#card);
    const old = (await readIdentity(disk))!;
    const isSaved =
      old.genesisCrc !== 0 && old.clusterId === found.clusterId && old.replica === found.replica;
    if (!isSaved) await handOver(disk, old, { ...found, cluster: place.cluster });
    return place;
  }

  #explain(reason: string, waitedMs: number): void {
    this.#reason = reason;
    const since = waitedMs - this.#reported.at;
    if (since < (reason === this.#reported.reason ? REPORT_AGAIN_MS : REPORT_AFTER_MS)) return;
    this.#reported = { reason, at: waitedMs };
    this.#ports.report(reason);
  }

  explain(): string | null {
    return this.#reason === null ? null : `: ${this.#reason}`;
  }

  stop(): void {
    this.#survey.stop();
    this.#stopping.abort();
  }
}

/** Why the directory is probably another member's; null if nothing says so. Only a restore changes the token. */
function mixUpOf({ replica, cluster, restored }: IdentityFile, { name, token }: Who): string | null {
  if (cluster === undefined) return null;
  if (cluster.token !== token && restored === undefined) {
    const [theirs, ours] = [cluster.token, token].map((text) => JSON.stringify(text));
    return `this data directory has the cluster token ${theirs}, not ${ours}: correct the token or the directory`;
  }
  const own = cluster.members.find(({ id }) => id === replica)?.name ?? name;
  if (own === name || !cluster.members.some((member) => member.name === name)) return null;
  return `this data directory belongs to member ${own}, not to member ${name}: give each member its own`;
}
