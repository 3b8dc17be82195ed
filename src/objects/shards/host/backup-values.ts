// What a copy sends to the node that makes a backup. Rule: a snapshot counts as of the backup's instant only if the log
// shows no change between the two marks. The hold just makes that likely, so it may end early, or miss a command (H10).
import { unreachable } from "../../../base/assert.js";
import { messageOf } from "../../../base/thrown.js";
import { Unavailable } from "../../../library/for-products/errors.js";
import type { StateSnapshot } from "../../../library/for-products/replicas.js";
import type { ObjectReplica } from "../../node/calls/group-log.js";
import type { Group } from "../../node/group.js";
import { encodePiece } from "../mesh/message-format.js";
import type { BackupRequest } from "../mesh/messages.js";

type Values = AsyncGenerator<unknown, void, void>;

export function backupValues(group: Group, request: BackupRequest): Values {
  switch (request.kind) {
    case "snapshot":
      return current(group);
    case "instant":
      return ofInstant(group, request.holdMs);
    case "salvage":
      return asItIs(group);
    default:
      return unreachable(request);
  }
}

async function* current({ replica }: Group): Values {
  await replica.catchUp();
  yield* piecesOf(replica, await snapshotOf(replica));
}

async function* asItIs({ replica }: Group): Values {
  yield replica.status().appliedUpTo;
  yield* piecesOf(replica, await snapshotOf(replica));
}

async function* ofInstant(group: Group, holdMs: number): Values {
  const { replica, objects } = group;
  const release = group.log.hold(holdMs);
  try {
    // The commands that are in flight come before it in the log.
    await group.log.mark();
    const { changes } = objects;
    yield null;
    // It follows every command that any copy had executed when it was asked for, whoever leads by now.
    await group.log.mark();
    if (objects.changes !== changes)
      throw new Unavailable("it has changed while all shards were to stand still");
    const { appliedUpTo } = replica.status();
    // Calls go on while the snapshot is written, so the hold does not grow with the size of the shard.
    release();
    const snapshot = await snapshotOf(replica);
    if (snapshot.slot !== appliedUpTo) {
      replica.releaseSnapshot(snapshot);
      throw new Unavailable("it has changed before its snapshot was begun");
    }
    yield* piecesOf(replica, snapshot);
  } finally {
    release();
  }
}

function snapshotOf(replica: ObjectReplica): Promise<StateSnapshot> {
  return replica.snapshot().catch((cause: unknown) => {
    // After `Unavailable`, the backup would ask a full disk again and again.
    throw replica.isOpen ? new Error(messageOf(cause), { cause }) : cause;
  });
}

/** Every attempt of a backup writes a snapshot, so those of failed ones must not stay and fill the disk. */
async function* piecesOf(replica: ObjectReplica, snapshot: StateSnapshot): Values {
  let offset = 0;
  try {
    for await (const piece of snapshot.pieces) {
      yield encodePiece({ offset, total: snapshot.bytes, bytes: piece });
      offset += piece.length;
    }
  } finally {
    replica.releaseSnapshot(snapshot);
  }
}
