// Rewinds to random slots and times of an archive, and compares each result with the state that the cluster had there.

import assert from "node:assert/strict";
import { crc32 } from "../../src/base/crc32.js";
import { messageOf } from "../../src/base/thrown.js";
import type { Chain } from "../../src/library/node/backup/archive/chains.js";
import { parsePieceName, seriesOf } from "../../src/library/node/backup/archive/piece-names.js";
import type { Chunks } from "../../src/library/node/backup/destination.js";
import { Archive } from "../../src/library/node/rewind/archive.js";
import { TimeUnknown, withArchiveRoute } from "../../src/library/node/rewind/archive-route.js";
import type { BackupStream } from "../../src/library/node/rewind/backup-stream.js";
import { withBackupStream } from "../../src/library/node/rewind/backup-stream.js";
import type { Moment } from "../../src/library/node/rewind/moment.js";
import { momentText } from "../../src/library/node/rewind/moment.js";
import type { Replayed } from "../../src/library/node/rewind/replaying.js";
import { replayRoute } from "../../src/library/node/rewind/replaying.js";
import type { Route } from "../../src/library/node/rewind/route.js";
import { OutOfReach } from "../../src/library/node/rewind/route.js";
import { type Scope, scopeOf } from "../../src/library/node/rewind/scope.js";
import { spansOf } from "../../src/library/node/rewind/spans.js";
import type { Dice } from "../dice.js";
import type { Machine } from "./past.js";
import { digestOfMachine } from "./past.js";
import type { Files } from "./store.js";
import { bytesOf, chunksWith, destinationOf, type SimStore, type StoredFile } from "./store.js";

/** What the checks need of a product. */
export interface Subject {
  /** An empty machine, which is open. */
  open(): Promise<Machine>;
  /** What its backups make of a snapshot's state. By default they leave it as it is. */
  backUp?(state: Chunks): Promise<Uint8Array>;
}

export interface RewoundState {
  readonly slot: number;
  readonly digest: number;
  readonly state: Uint8Array;
}

const EVERYTHING: Scope = { by: "slot", from: 0, to: Number.POSITIVE_INFINITY };

export function archiveOf(files: Files, only?: string, scope: Scope = EVERYTHING): Promise<Archive> {
  return Archive.open(destinationOf(files), async (bytes) => bytes, scope, only);
}

/** The digest is that of another machine, which has loaded the result. */
export async function follow(subject: Subject, files: Files, route: Route): Promise<RewoundState> {
  const machine = await subject.open();
  const loading = await subject.open();
  const replayOn = async (backup: BackupStream): Promise<Replayed> => {
    const state = subject.backUp ? chunksWith(await subject.backUp(backup.state)) : backup.state;
    return replayRoute(machine, { ...backup, state }, route);
  };
  try {
    const { backup, slot } = route;
    const replayed = await (backup === null
      ? replayRoute(machine, null, route)
      : withBackupStream(destinationOf(files).read(backup), backup, replayOn));
    const state = await bytesOf(replayed.state);
    await loading.restore(chunksWith(state), replayed.meta);
    return { slot, state, digest: digestOfMachine(loading) };
  } finally {
    await machine.durable?.close();
    await loading.durable?.close();
  }
}

export class Rewinds {
  readonly #subject: Subject;
  readonly #store: SimStore;
  readonly #dice: Dice;
  readonly #hasRightClocks: boolean;

  constructor(subject: Subject, store: SimStore, dice: Dice, hasRightClocks: boolean) {
    this.#subject = subject;
    this.#store = store;
    this.#dice = dice;
    this.#hasRightClocks = hasRightClocks;
  }

  /** It takes real time, so virtual time must stand still. */
  async check(): Promise<void> {
    const dice = this.#dice;
    const { files, violation, reached } = this.#store;
    assert.equal(violation, null, violation ?? "");
    // A member does not count an upload that has arrived damaged.
    const intact = new Map(
      [...files].filter(([name, { bytes }]) => [undefined, crc32(bytes)].includes(parsePieceName(name)?.id)),
    );
    const archive = await archiveOf(intact);
    const chains = archive.chains();
    if (chains.length === 0) return;
    if (new Set(chains.map(({ backup }) => backup)).size < chains.length)
      reached.add("the pieces of an archive overlap");
    if (spansOf(archive).length > new Set(chains.map(seriesOf)).size) reached.add("an archive has a gap");
    const busy = chains.filter(({ start, end }) => end.slot > start.slot);
    const between = (least: number, most: number): number =>
      least + dice.below(Math.max(0, most - least) + 1);
    for (const chain of [dice.pick(busy.length > 0 ? busy : chains), chains.at(-1)!]) {
      const { start, end, pieces } = chain;
      await this.#rewind(files, chain, {
        kind: "slot",
        slot: dice.chance(0.3) ? end.slot : between(start.slot, end.slot),
      });
      // A piece that was archived after a restart has the time of that start, which its chain may not have reached.
      const time = dice.chance(0.5)
        ? between(start.time, end.time)
        : Math.max(start.time, Math.min(dice.pick(pieces).time, end.time) - dice.below(300));
      await this.#rewind(files, chain, { kind: "time", time });
    }
    if (busy.length > 0) await this.#losePiece(intact, dice.pick(busy));
  }

  /** `chain` has the moment. So only another cluster's history may be in the way, and then naming the chain helps. */
  async #rewind(files: Files, chain: Chain, moment: Moment): Promise<void> {
    const { reached } = this.#store;
    const past = files.get(chain.end.name)!.writer;
    const writers = new Set([...files.values()].map(({ writer }) => writer));
    let result = await this.#attempt(files, moment);
    let possible = moment.kind === "slot" ? [past] : [...writers];
    if (result instanceof OutOfReach && !(result instanceof TimeUnknown)) {
      if (moment.kind === "time" && !this.#hasRightClocks) return;
      assert.ok(writers.size > 1, `reachesArchived: ${result.message}`);
      reached.add("a rewind is refused because of several histories");
      result = await this.#attempt(files, moment, chain.end.name);
      possible = [past];
    }
    if (result instanceof TimeUnknown) return void reached.add("a time is unknown after a restart");
    if (result instanceof OutOfReach) assert.fail(`reachesArchived: ${result.message}`);
    const { slot, digest } = result;
    const same = possible
      .map((each) => each.at(slot))
      .filter((state) => (state?.digest ?? digest) === digest);
    assert.ok(
      same.length > 0,
      `rewindsExactly: the state at ${momentText(moment)} is not that of ${past.name} after slot ${slot}`,
    );
    if (moment.kind === "slot")
      assert.equal(slot, moment.slot, "rewindsExactly: the result is of another slot");
    if (moment.kind === "time" && this.#hasRightClocks) {
      assert.ok(
        same.some((state) => (state?.time ?? 0) <= moment.time),
        `nothingLater: slot ${slot} was executed after ${momentText(moment)}`,
      );
      const next = chain.pieces.find(({ time }) => time > moment.time);
      assert.ok(
        slot >= (next?.after ?? chain.end.slot),
        `reachesArchived: ${momentText(moment)} gives only slot ${slot}`,
      );
    }
    reached.add(moment.kind === "slot" ? "a rewind reaches a slot" : "a rewind reaches a time");
  }

  /** With only this chain left, nothing after a lost piece can be reached. */
  async #losePiece(all: Files, { backup, pieces, end }: Chain): Promise<void> {
    const dice = this.#dice;
    const files = new Map([backup, ...pieces.map(({ name }) => name)].map((name) => [name, all.get(name)!]));
    const lost = dice.pick(pieces.filter(({ after, slot }) => slot > after));
    const file = files.get(lost.name)!;
    const at = dice.below(file.bytes.length);
    if (lost !== end && dice.chance(0.5)) files.delete(lost.name);
    else files.set(lost.name, { ...file, bytes: file.bytes.with(at, file.bytes[at]! ^ 1) });
    const moment = dice.pick<Moment>([{ kind: "latest" }, { kind: "slot", slot: end.slot }]);
    const result = await this.#attempt(files, moment);
    assert.ok(
      result instanceof OutOfReach,
      `neverSkips: ${momentText(moment)} is reached without ${lost.name}`,
    );
    assert.ok(result.message.includes(`(slot ${lost.after})`), `namesNearest: ${result.message}`);
    this.#store.reached.add("a rewind is refused because of a lost piece");
    const others = [...all].filter(([name]) => !name.includes(seriesOf(end)!));
    const digestOf = ({ writer }: StoredFile): number | undefined => writer.at(end.slot)?.digest;
    // A copy may have archived the same history, which is then as good.
    if (others.length === 0 || others.some(([, other]) => digestOf(other) === digestOf(all.get(end.name)!)))
      return;
    const beside = await this.#attempt(new Map([...files, ...others]), moment);
    assert.ok(
      beside instanceof OutOfReach,
      `neverSkips: without ${lost.name}, another cluster's state is taken`,
    );
  }

  async #attempt(files: Files, moment: Moment, only?: string): Promise<RewoundState | OutOfReach> {
    // As in a long archive, only the nearest chains are listed.
    const scope = { ...scopeOf(moment), enoughPieces: 0 };
    try {
      return await withArchiveRoute(await archiveOf(files, only, scope), moment, (route) =>
        follow(this.#subject, files, route),
      );
    } catch (error) {
      if (error instanceof OutOfReach) return error;
      throw new Error(`rewindsExactly: ${momentText(moment)}: ${messageOf(error)}`, { cause: error });
    }
  }
}
