// What a migration does with the new cluster: it sends steps, and asks how far they have got. That is kept only in the
// cluster, so a migration can be continued from anywhere, and two commands may send steps at the same time.

import { latin1OfBytes } from "../../../base/latin1.js";
import type { Calls } from "../../../client/calls/calls.js";
import { type History, STEP_BYTES, stepsOf } from "../../../server/backup/history.js";
import { KeyMap } from "../../../server/kv/state/key-map.js";
import { FIRST_REVISION } from "../../../server/kv/state/mvcc-store.js";
import { deletedAt } from "../../../server/kv/state/record.js";
import { GrpcCode } from "../../../transport/grpc/codes.js";
import { AuthDefinition } from "../../../transport/proto/gen/auth.js";
import type { KeyValue } from "../../../transport/proto/gen/kv.js";
import {
  MigrationDefinition,
  type MigrationProgress,
  MigrationStep,
} from "../../../transport/proto/gen/migration.js";
import { CommandFailed } from "../../failures.js";
import { Side, SideFailed } from "./side.js";

const STEP_TIMEOUT_MS = 60_000;
/** A member takes messages of this size whatever its `--max-request-bytes` is. */
const PIECE_BYTES = STEP_BYTES / 2;

export type Changes = Pick<History, "revision" | "compactRevision" | "changes">;

export class SynodSide extends Side {
  /** As last heard. */
  progress: MigrationProgress = { source: 0n, isDone: false, revision: FIRST_REVISION };
  /** The id of the etcd cluster. */
  source = 0n;
  readonly #stepTimeoutMs: number;

  constructor(name: string, calls: Calls, commandTimeoutMs = 0) {
    super(name, calls);
    this.#stepTimeoutMs = Math.max(commandTimeoutMs, STEP_TIMEOUT_MS);
  }

  async refresh(): Promise<MigrationProgress> {
    const { progress } = MigrationDefinition.methods;
    try {
      this.progress = await this.ask(MigrationDefinition, progress, {}, { needsLogin: false });
      return this.progress;
    } catch (error) {
      if (!(error instanceof SideFailed && error.code === GrpcCode.unimplemented)) throw error;
      throw new CommandFailed("--endpoints must name the new cluster, which needs Synod 0.3.0 or later");
    }
  }

  async hasAuthentication(): Promise<boolean> {
    return (await this.ask(AuthDefinition, AuthDefinition.methods.authStatus, {}, { needsLogin: false }))
      .enabled;
  }

  /** Returns false if the cluster is at another step. `progress` is up to date either way. */
  async send(step: MigrationStep): Promise<boolean> {
    const bytes = MigrationStep.encode({ ...step, source: this.source }).finish();
    const pieces = Array.from({ length: Math.ceil(bytes.length / PIECE_BYTES) }, (_, at) => ({
      bytes: bytes.subarray(at * PIECE_BYTES, (at + 1) * PIECE_BYTES),
    }));
    const { step: method } = MigrationDefinition.methods;
    try {
      for await (const answer of this.stream(MigrationDefinition, method, pieces, {
        timeoutMs: this.#stepTimeoutMs,
      })) {
        this.progress = answer;
        return true;
      }
      throw new SideFailed(`${this.name}: a step got no answer`, true);
    } catch (error) {
      // Whoever has ended the migration may have replaced the users, too.
      if (!(error instanceof SideFailed) || error.isPassing) throw error;
      if ((await this.refresh()).isDone || error.code === GrpcCode.aborted) return false;
      throw error;
    }
  }

  /** Sends what the cluster lacks of these changes. They must begin at its revision or before. */
  async copy(history: Changes, onStep: () => void = () => {}): Promise<void> {
    const sendAll = async (after: number): Promise<boolean> => {
      const deletions = await this.#compactedDeletions(history, after);
      const changes = async function* (): AsyncGenerator<KeyValue> {
        yield* deletions;
        yield* history.changes();
      };
      for await (const step of stepsOf({ ...history, changes }, after)) {
        if (!(await this.send(step))) return false;
        onStep();
      }
      return true;
    };
    while (!this.progress.isDone && this.progress.revision <= history.revision)
      if (await sendAll(this.progress.revision)) return;
  }

  /**
   * If etcd has compacted past the revision here, it has forgotten the keys that were deleted in between. They are
   * those of which nothing is left up to its compacted revision.
   */
  async #compactedDeletions({ compactRevision, changes }: Changes, after: number): Promise<KeyValue[]> {
    if (compactRevision <= after || after === FIRST_REVISION) return [];
    const left = new KeyMap<true>();
    for await (const { key, modRevision } of changes()) {
      if (modRevision > compactRevision) break;
      left.set(latin1OfBytes(key), true);
    }
    const deletions: KeyValue[] = [];
    // Not at `after`, which another command may compact. Then the first step is refused anyway.
    for await (const { key } of this.keys(0, true)) {
      const name = latin1OfBytes(key);
      if (!left.has(name)) deletions.push(deletedAt(name, after + 1));
    }
    return deletions;
  }
}
