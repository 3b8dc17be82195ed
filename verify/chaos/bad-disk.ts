// Chooses the one disk at a time whose sectors go bad. Rule: all other replicas have an intact copy of what they held.
// So another disk gets its turn only when this replica has recovered: it has restarted since, all replicas were up to
// date at the end of two cycles, and the only bad sectors left hold old log records, which all states include by then.
import type { Random } from "../../src/base/random.js";
import { SECTOR } from "./bad-sectors.js";
import { dataDirIn } from "./lossy-disk.js";
import type { Member } from "./member.js";
import { placesIn, type Spoilt, spoilAtRest, spoilLog } from "./spoiling.js";

/**
 * In each period of this many cycles, sectors go bad during one half, and the replica has time to heal in the other.
 */
const PERIOD = 8;
const LEVEL_ENDS = 2;

export class BadDisk {
  readonly #members: readonly Member[];
  readonly #random: Random;
  #member: Member;
  /** Some of its sectors have gone bad during its turn. */
  #isHurt: boolean;
  /** How many launches the member had had when sectors last went bad. */
  #launchesThen: number;
  #levelEnds: number;
  #failedReads: number;
  #sectors: number;
  #cyclesWithFailedReads: number;
  #healed: number;

  constructor(members: readonly Member[], random: Random) {
    this.#members = members;
    this.#random = random;
    this.#member = members[random.below(members.length)]!;
    this.#isHurt = false;
    this.#launchesThen = 0;
    this.#levelEnds = 0;
    this.#failedReads = 0;
    this.#sectors = 0;
    this.#cyclesWithFailedReads = 0;
    this.#healed = 0;
  }

  /** Damages the disk before the dead `victims` restart. Returns a description, or "" if nothing went bad. */
  spoilAtRest(victims: readonly Member[], cycle: number): string {
    const { watched, badSectors } = this.#member;
    const isDue = isSpoiling(cycle) && victims.includes(this.#member) && this.#random.below(2) === 0;
    return isDue ? this.#spoil(spoilAtRest(dataDirIn(watched.root), badSectors.sectors, this.#random)) : "";
  }

  /** The same while all replicas run. */
  spoilRunning(cycle: number): string {
    const isDue = isSpoiling(cycle) && this.#random.below(3) === 0;
    return isDue ? this.#spoil(spoilLog(dataDirIn(this.#member.watched.root), this.#random)) : "";
  }

  #spoil(spoilt: Spoilt | null): string {
    const member = this.#member;
    const count = spoilt === null ? 0 : member.badSectors.add(spoilt.file, spoilt.sectors);
    if (spoilt === null || count === 0) return "";
    this.#isHurt = true;
    this.#launchesThen = member.launches;
    this.#levelEnds = 0;
    this.#sectors += count;
    return `${member.name} cannot read ${spoilt.name} at sectors ${spoilt.sectors.join("+")}`;
  }

  /** Called when all replicas are up to date. Returns how many reads failed in this cycle. */
  endCycle(): number {
    let failedReads = 0;
    let isLogOnly = true;
    for (const { watched, badSectors } of this.#members) {
      const places = [...placesIn(dataDirIn(watched.root))].map(([name, place]) => ({ name, ...place }));
      const found = new Map(places.map((place) => [place.file, place]));
      badSectors.keep(({ file, sector }) => sector * SECTOR < (found.get(file)?.size ?? 0));
      failedReads += badSectors.failedReads;
      if (badSectors.sectors.some(({ file }) => !found.get(file)?.name.startsWith("log-"))) isLogOnly = false;
    }
    const inCycle = failedReads - this.#failedReads;
    this.#failedReads = failedReads;
    if (inCycle > 0) this.#cyclesWithFailedReads += 1;
    const isWhole = this.#isHurt && isLogOnly && this.#member.launches > this.#launchesThen;
    this.#levelEnds = isWhole ? this.#levelEnds + 1 : 0;
    if (this.#levelEnds >= LEVEL_ENDS) this.#next();
    return inCycle;
  }

  #next(): void {
    this.#healed += 1;
    this.#isHurt = false;
    this.#levelEnds = 0;
    const others = this.#members.filter((member) => member !== this.#member);
    this.#member = others[this.#random.below(others.length)]!;
  }

  line(): string {
    const left = this.#members.reduce((sum, { badSectors }) => sum + badSectors.sectors.length, 0);
    return (
      `bad sectors: ${this.#sectors}, ${left} of them still; ${this.#failedReads} reads failed, in ` +
      `${this.#cyclesWithFailedReads} cycles; ${this.#healed} times a member healed by itself`
    );
  }
}

function isSpoiling(cycle: number): boolean {
  return cycle % PERIOD < PERIOD / 2;
}
