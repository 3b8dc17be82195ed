// Brings the snapshot of a shard to the node that makes a backup.
import { writeFile } from "node:fs/promises";
import type { Clock } from "../../../base/clock.js";
import { inTime } from "../../../base/wait.js";
import { unpack } from "../../machine/outcomes.js";
import { pieceIn } from "../mesh/message-format.js";
import type { SnapshotPiece } from "../mesh/messages.js";
import type { Route, Stream } from "../routing/route.js";

const PROBE_MS = 1000;
/** The first piece comes only when the copy has written its whole snapshot. */
const PIECE_MS = 1_800_000;
const MOST_STARTS = 10;

/** Writes the snapshot to `path`. It begins again whenever the route turns to another copy. */
export async function fetchSnapshot(
  route: Route,
  path: string,
  clock: Clock,
  signal: AbortSignal,
): Promise<void> {
  const stream: Stream = { opened: null };
  const next = async (): Promise<SnapshotPiece> => {
    const asked = route.request({ kind: "snapshot" }, { signal, stream });
    for (const end = clock.now() + PIECE_MS; clock.now() < end; ) {
      const piece = await inTime(clock, PROBE_MS, asked);
      if (piece !== null) return pieceIn(unpack(piece));
      // A stream waits for ever, but a read fails if the shard is unavailable.
      await route.request(
        { kind: "ids", page: { prefix: "", after: "", limit: 1 }, freshness: {} },
        { signal },
      );
    }
    throw new Error("its snapshot has not arrived in time");
  };
  try {
    for (let starts = 0; starts <= MOST_STARTS; ) {
      const { offset, total, bytes } = await next();
      await writeFile(path, bytes, { flag: offset === 0 ? "w" : "a" });
      if (offset + bytes.length === total) return;
      if (offset === 0) starts += 1;
    }
    throw new Error("the transfer of its snapshot keeps being interrupted");
  } finally {
    route.endStream(stream);
  }
}
