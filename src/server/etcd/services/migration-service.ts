// Takes the steps of `synod migrate`, and tells how far they have got. etcd has no such service.

import { concatBytes } from "../../../base/bytes.js";
import { MAX_COMMAND_BYTES } from "../../../library/for-products/errors.js";
import {
  MigrationPiece,
  MigrationProgress,
  MigrationProgressRequest,
  MigrationStep,
} from "../../../transport/proto/gen/migration.js";
import { refused, requestTooLarge, tooManyRequests } from "../calls/errors.js";
import { type KvReplica, limitsOf } from "../calls/kv-replica.js";
import { decode } from "../calls/messages.js";
import { exchange, type Method, unary } from "../calls/service.js";
import type { LimitsKeeper } from "./limits-keeper.js";
import type { StoreCalls } from "./store-calls.js";

/** For all steps that are arriving or waiting for the log. */
const MAX_HELD_BYTES = 2 * MAX_COMMAND_BYTES;
/** What a piece counts besides its bytes. */
const PIECE_BYTES = 256;

export function migrationMethods(replica: KvReplica, store: StoreCalls, keeper: LimitsKeeper): Method[] {
  let heldBytes = 0;
  const progressAt = (revision: number): MigrationProgress => {
    const { source = 0n, isDone = false } = limitsOf(replica).state.migration ?? {};
    return { source, isDone, revision };
  };
  return [
    unary("/synod.Migration/Progress", MigrationProgressRequest, MigrationProgress, async (_, call) =>
      progressAt((await store.read({ kind: "revision" }, call)).revision),
    ),
    exchange("/synod.Migration/Step", MigrationPiece, MigrationProgress, async ({ next, send }, call) => {
      const { caller, signal } = call;
      const pieces: Uint8Array[] = [];
      let bytes = 0;
      try {
        for (let piece = await next(); piece !== null; piece = await next()) {
          pieces.push(new Uint8Array(piece.bytes));
          bytes += PIECE_BYTES + piece.bytes.length;
          heldBytes += PIECE_BYTES + piece.bytes.length;
          if (bytes > MAX_COMMAND_BYTES) throw requestTooLarge();
          if (heldBytes > MAX_HELD_BYTES) throw tooManyRequests();
        }
        // What has arrived of a call that was cut off may look like a whole step.
        if (signal.aborted) return;
        const encoded = concatBytes(pieces);
        const step = decode(MigrationStep, encoded);
        const command = { kind: "migration", step, encoded, caller } as const;
        store.checkMemory(command);
        const result = await replica.propose(command, { signal });
        if (result.kind === "refused") throw refused(result.refusal);
        // The next step may need the space that this one has freed.
        if (limitsOf(replica).isNearlyFull) await keeper.counted();
        await send(progressAt(result.revision));
      } finally {
        heldBytes -= bytes;
      }
    }),
  ];
}
