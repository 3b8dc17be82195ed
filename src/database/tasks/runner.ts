// All that a thread does with SQL, as one synchronous function from message to reply. The same code runs in workers, on
// an event loop for quick reads, and in simulators. Rule: a runner that has thrown is discarded.
import { assert } from "../../base/assert.js";
import type { Query } from "../../sql/hrana/backend.js";
import { NO_ARGUMENTS } from "../../sql/queries/arguments.js";
import { orError, SqlError } from "../../sql/queries/sql-error.js";
import type { BlockSource } from "../blocks/blocks.js";
import { LinkedBlocks, stateAfter } from "../blocks/changes/links.js";
import { Overlay } from "../blocks/changes/overlay.js";
import type { ScratchDisk } from "../blocks/files/disk.js";
import { ScratchFile } from "../blocks/files/scratch-file.js";
import type { PageSizes } from "../blocks/sizes.js";
import type { Conditions, Connection } from "../engine/connection.js";
import { Engine } from "../engine/engine.js";
import { errorOfFile } from "../engine/handle.js";
import type { EngineSettings } from "../engine/settings.js";
import { isIntegrityCheck } from "../engine/statement-kind.js";
import type { EngineHost } from "../engine/vfs.js";
import { Draft, snapshotView, type View } from "../engine/views.js";
import type { WasmModule } from "../engine/wasm.js";
import { Connections } from "./connections.js";
import {
  failureOf,
  type Notice,
  type Reply,
  type Request,
  type Run,
  type Task,
  type TaskResult,
} from "./messages.js";
import { abandoned, type Signals, timedOut } from "./signals.js";

export interface RunnerHost extends Omit<EngineHost, "openScratch" | "wallNow"> {
  readonly module: WasmModule;
  readonly settings: EngineSettings;
  readonly blocks: BlockSource;
  readonly disk: ScratchDisk;
  readonly sizes: PageSizes;
  /** Monotonic milliseconds, which must pass while a statement runs. A simulator counts the calls. */
  now(): number;
}

/** After this time, a group takes no further task, so that the first ones are committed. */
const GROUP_MS = 10;
const BLOATED_BYTES = 128 << 20;
/** The lists of so large a transaction leave a heap that an idle worker would never give back. */
const BLOATED_BLOCKS = 8192;
const UNLIMITED: Conditions = { mode: "ordinary", mostBytes: 0, interruption: () => null };

export function plainQuery(sql: string): Query {
  return { ...NO_ARGUMENTS, sql, wantsRows: false };
}

export class Runner {
  readonly #host: RunnerHost;
  /** Null on an event loop, where a task's time limit is for all its statements together. */
  readonly #signals: Signals | null;
  readonly #engine: Engine;
  readonly #connections: Connections;
  /** On an event loop, reads run beside an open transaction, and would otherwise each time need a new connection. */
  readonly #connectionsOfReads: Connections;
  readonly #linked: LinkedBlocks;
  /** There is at most one draft at a time. It lasts from the first run that names it until it is settled. */
  #draft: Draft | null = null;
  #wallNow = 0;

  constructor(host: RunnerHost, signals: Signals | null) {
    this.#host = host;
    this.#signals = signals;
    this.#linked = new LinkedBlocks(host.blocks);
    this.#engine = new Engine(
      host.module,
      {
        ...host,
        wallNow: () => this.#wallNow,
        openScratch: () => new ScratchFile(host.disk, host.sizes),
      },
      host.settings,
      signals === null,
    );
    this.#connections = new Connections(this.#engine, signals === null);
    this.#connectionsOfReads = signals === null ? new Connections(this.#engine, true) : this.#connections;
  }

  /** Null for a notice. */
  answer(message: Request | Notice): Reply | null {
    switch (message.kind) {
      case "run":
        return this.#run(message);
      case "nextPiece":
        return orFailed(() => ({ kind: "piece", piece: this.#draft!.overlay.nextPiece() }));
      case "drop":
        this.#connections.drop(message.stream);
        return null;
      case "settle":
        this.#settle(message.isApplied);
        return null;
    }
  }

  #settle(isApplied: boolean): void {
    if (this.#draft !== null) this.#connections.settle(this.#draft, isApplied);
    this.#draft?.overlay.close();
    this.#draft = null;
  }

  /** Frees its files, as the end of a real thread does. */
  discard(): void {
    this.#engine.vfs.closeFiles();
    this.#draft?.overlay.close();
  }

  #run(run: Run): Reply {
    this.#wallNow = run.now;
    const view = this.#viewFor(run);
    const until = this.#host.now() + GROUP_MS;
    const results: TaskResult[] = [];
    for (const [index, task] of run.tasks.entries()) {
      if (index > 0 && this.#host.now() >= until) break;
      results.push(this.#runTask(task, index, view));
      this.#signals?.endTask();
    }
    const isOpen = results.some(({ binding }) => binding === "transaction");
    assert(
      !isOpen || (view instanceof Draft && view.commits === 0 && run.tasks.length === 1),
      "an open transaction has a draft of its own",
    );
    const sealed = view instanceof Draft && !isOpen ? view : null;
    return orFailed(() => {
      const changes = sealed?.overlay.seal() ?? null;
      const tables = sealed?.tables ? [...sealed.tables] : null;
      // If only rows get lost, the VFS notices that by the id of the next state.
      const isSettled = tables !== null && !sealed!.hasLeftState && changes?.first.isLast !== false;
      if (isSettled) this.#settle(true);
      const isBloated =
        this.#engine.instance.bytes.length > BLOATED_BYTES || (changes?.blocks ?? 0) > BLOATED_BLOCKS;
      return { kind: "ran", results, changes, tables, isSettled, isBloated };
    });
  }

  #viewFor({ snapshot, draft, ahead = [] }: Run): View {
    const { blocks, disk, sizes } = this.#host;
    if (draft === null) return snapshotView(blocks, snapshot);
    this.#draft ??= new Draft(
      draft,
      new Overlay(this.#linked.after(snapshot, ahead), stateAfter(snapshot, ahead), disk, sizes),
    );
    assert(this.#draft.id === draft, "a draft is settled before the next begins");
    return this.#draft;
  }

  #runTask(task: Task, index: number, view: View): TaskResult {
    const result: TaskResult = {
      results: [],
      timesMs: [],
      description: null,
      failure: null,
      needsLock: false,
      hasCommitted: false,
      values: task.values,
      binding: "none",
    };
    const stateBefore = view.state;
    const isCheck = task.queries.some(({ sql }) => isIntegrityCheck(sql));
    const connections = view instanceof Draft ? this.#connections : this.#connectionsOfReads;
    const connection = orError(() => connections.take(task.stream, view, this.#host.now(), isCheck));
    if (connection instanceof SqlError) return { ...result, failure: failureOf(connection) };
    const ownError = orError(() => {
      connection.lend(view, task.values);
      // Only now, because opening a connection takes random numbers too.
      if (task.seed !== undefined) this.#engine.vfs.reseed(task.seed);
      const error = orError(() => this.#execute(connection, task, index, result));
      // Two threads that went on from one seed would make the same keys.
      if (task.seed !== undefined) this.#engine.vfs.reseed(null);
      if (error instanceof SqlError) result.failure = failureOf(error);
      if (task.form === "whole" && !connection.handle.isAutocommit)
        connection.execute(plainQuery("ROLLBACK"), UNLIMITED);
      result.values = connection.values.get();
    });
    if (ownError instanceof SqlError) {
      result.failure ??= failureOf(ownError);
      connection.handle.isBroken = true;
    }
    result.needsLock = connection.file.wasLockRefused;
    result.hasCommitted = view.state !== stateBefore;
    result.binding = connections.giveBack(task.stream, connection);
    return result;
  }

  #execute(connection: Connection, task: Task, index: number, result: TaskResult): void {
    const { form, queries } = task;
    const beginStatement = this.#timekeeper(task, index);
    let leftBytes = task.mostBytes;
    if (form === "describe") {
      result.description = connection.describe(queries[0]!.sql, beginStatement(leftBytes));
      return;
    }
    if (form !== "plain") connection.execute(plainQuery("BEGIN"), UNLIMITED);
    for (const query of queries) {
      const wasAutocommit = connection.handle.isAutocommit;
      const startedAt = this.#host.now();
      const found = orError(() => connection.execute(query, beginStatement(leftBytes)));
      result.timesMs.push(this.#host.now() - startedAt);
      if (found instanceof SqlError) throw found;
      leftBytes -= found.bytes;
      result.results.push(found);
      if (!wasAutocommit && connection.handle.isAutocommit) return;
    }
    if (form === "whole") connection.execute(plainQuery("COMMIT"), beginStatement(0));
  }

  /** Returns the function that starts the time of a statement, or throws if none may begin. */
  #timekeeper(task: Task, index: number): (mostBytes: number) => Conditions {
    const { mode, timeoutMs } = task;
    const signals = this.#signals;
    let deadline = this.#host.now() + timeoutMs;
    const interruption = (): SqlError | null => {
      if (signals?.isGone(index)) return abandoned();
      return this.#host.now() > deadline && !signals?.isUnlimited(index) ? timedOut(timeoutMs) : null;
    };
    return (mostBytes) => {
      signals?.beginStatement(index);
      if (signals !== null) deadline = this.#host.now() + timeoutMs;
      const reason = interruption();
      if (reason !== null) throw reason;
      return { mode, mostBytes, memory: signals?.memory, interruption };
    };
  }
}

function orFailed(reply: () => Reply): Reply {
  try {
    return reply();
  } catch (thrown) {
    return { kind: "failed", failure: failureOf(errorOfFile(thrown)) };
  }
}
