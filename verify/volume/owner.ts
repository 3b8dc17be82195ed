// An owner without a supervisor: the shipped file system on one machine, under the simulated kernel.
import assert from "node:assert/strict";
import { codeOf } from "../../src/base/thrown.js";
import { FileSystem } from "../../src/volume/files/file-system.js";
import type { VolumeSizes } from "../../src/volume/files/sizes.js";
import { answer } from "../../src/volume/fuse/answers.js";
import { checkVolume } from "../../src/volume/offline/check.js";
import { type Connection, isPassing, persist, type Run } from "../../src/volume/store/connection.js";
import { commitAsOwner } from "../../src/volume/store/owner-commit.js";
import { CHUNK_BYTES } from "../../src/volume/store/records.js";
import { NEWEST_FORMAT, PREVIOUS_FORMAT } from "../../src/volume/store/schema.js";
import { Tables } from "../../src/volume/store/tables.js";
import { EpochLost, readTenure } from "../../src/volume/store/tenure.js";
import { upgradeVolume } from "../../src/volume/store/upgrade.js";
import { trace } from "../search/current-run.js";
import { Kernel } from "./kernel.js";
import type { Host } from "./machines.js";
import { MAX_WRITE_BYTES, type Program } from "./program.js";
import type { Reach } from "./situations.js";
import { ROOMY_BYTES } from "./stage.js";

export class Owner {
  readonly #host: Host;
  readonly #sizes: VolumeSizes;
  readonly #reach: Reach;
  readonly #fail: (error: Error) => void;
  readonly #term = new AbortController();
  readonly #connection: Connection;
  /** Resolves when it has given up, or its process has ended. */
  readonly ended = new Promise<null>((resolve) =>
    this.#term.signal.addEventListener("abort", () => resolve(null)),
  );
  /** A later owner has run its claim. If that commits, this one may read what that one writes. */
  isChallenged = false;
  program: Program | null = null;
  onTransaction = (): void => {};

  constructor(host: Host, sizes: VolumeSizes, reach: Reach, fail: (error: Error) => void) {
    this.#host = host;
    this.#sizes = sizes;
    this.#reach = reach;
    this.#fail = fail;
    this.#connection = this.#watched(host.connect());
    void host.life.ended.then(() => this.#term.abort());
  }

  get isOver(): boolean {
    return this.#term.signal.aborted;
  }

  /** Resolves with null if the term ends first. An error ends the run, unless it is one for which an owner gives up. */
  during<T>(work: () => Promise<T>): Promise<T | null> {
    if (this.isOver) return this.ended;
    return Promise.race([this.ended, work().catch((error: unknown) => this.#giveUp(error))]);
  }

  #giveUp(error: unknown): null {
    const { life } = this.#host;
    trace?.(`the owner on machine ${life.id} gives up: ${error}`);
    if (error instanceof EpochLost) this.#reach("an owner finds that it has lost its epoch");
    const isExplained = this.isOver || this.isChallenged || !life.process.isAlive || !life.replica.isOpen;
    if (error instanceof assert.AssertionError && !isExplained) this.#fail(error);
    else if (!isExplained) this.#fail(new Error(`goesOn: an owner gives up for ${error}`, { cause: error }));
    this.#term.abort();
    return null;
  }

  /** Resolves with null if another owner has taken over since it read the epoch. */
  async takeOver(name: string, upgrades: boolean): Promise<Kernel | null> {
    const { thread: clock } = this.#host;
    const { signal } = this.#term;
    const connection = this.#connection;
    const disk = () => ({
      totalBytes: ROOMY_BYTES,
      freeBytes: this.program?.isDiskFull === true ? 0 : ROOMY_BYTES,
    });
    const ports = {
      connection,
      clock,
      signal,
      sizes: this.#sizes,
      disk,
      giveUp: (error: unknown) => void this.#giveUp(error),
    };
    const after = (await persist(clock, signal, () => readTenure(connection)))?.epoch ?? 0;
    const tables = new Tables((sql) => persist(clock, signal, () => connection.read(sql)));
    if (after > 0 && (await tables.garbage()).length > 0) this.#reach("a takeover finds garbage");
    const claim = { epoch: after + 1, claim: name, member: this.#host.life.id, relayPort: 0, timeoutMs: 0 };
    try {
      const files = await FileSystem.takeOver(ports, claim, { uid: 0, gid: 0 });
      await files.sweepLeftovers();
      const format = claim.epoch % 2 === 0 ? NEWEST_FORMAT : PREVIOUS_FORMAT;
      if (upgrades)
        await commitAsOwner(ports, (run) =>
          upgradeVolume(run, { epoch: claim.epoch, format, hostname: "host" }),
        );
      trace?.(`machine ${this.#host.life.id} owns epoch ${claim.epoch}`);
      return new Kernel((request) => clock.call(() => answer(files, request)));
    } catch (error) {
      if (!(error instanceof EpochLost)) throw error;
      this.#term.abort();
      return null;
    }
  }

  /** What `synod check` would say. Each of its statements sees one state, so others may commit meanwhile. */
  async checkTables(): Promise<void> {
    const { thread: clock } = this.#host;
    const flaws = await checkVolume((sql, ...values) =>
      persist(clock, this.#term.signal, () => this.#connection.read(sql, ...values)),
    );
    if (flaws.length > 0) this.#fail(new Error(`soundTables: ${flaws.join("; ")}`));
  }

  async rowCounts(): Promise<string> {
    const counts = ["inodes", "entries", "chunks"].map((table) => `(SELECT count(*) FROM volume_${table})`);
    return String(await this.#connection.read(`SELECT ${counts.join(", ")}`));
  }

  #watched(connection: Connection): Connection {
    let isAfterUnknown = false;
    return {
      read: (sql, ...values) =>
        connection.read(sql, ...values).catch((error: unknown) => {
          if (isPassing(error)) this.#reach("a read is repeated");
          throw error;
        }),
      transact: (work) =>
        connection
          .transact((run) => {
            const changes = changesIn(run);
            const result = work(changes.run);
            this.onTransaction();
            if (isAfterUnknown && changes.count() === 0)
              this.#reach("a commit of unknown outcome has applied");
            isAfterUnknown = false;
            const maxBytes = 2 * this.#sizes.batchBytes + MAX_WRITE_BYTES + 2 * CHUNK_BYTES;
            if (changes.bytes() > maxBytes)
              this.#fail(new Error(`boundsMemory: a commit has ${changes.bytes()} bytes`));
            return result;
          })
          .catch((error: unknown) => {
            if (isPassing(error)) this.#reach("a commit is repeated");
            isAfterUnknown ||= codeOf(error) === "OUTCOME_UNKNOWN";
            throw error;
          }),
    };
  }
}

/** Counts the rows that a transaction changes, and the bytes of its blobs. */
function changesIn(run: Run): { readonly run: Run; count(): number; bytes(): number } {
  const total = (): number => Number(run("SELECT total_changes()")[0]![0]);
  const before = total();
  let bytes = 0;
  return {
    run(sql, ...values) {
      for (const value of values) if (value instanceof Uint8Array) bytes += value.length;
      return run(sql, ...values);
    },
    count: () => total() - before,
    bytes: () => bytes,
  };
}
