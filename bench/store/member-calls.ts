// Calls to single members: whether they serve the newest state, their state as a backup, and their metrics.
import { once } from "node:events";
import { connect as connectSocket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import type { Client } from "@grpc/grpc-js";
import { SnapshotRequest, SnapshotResponse } from "../../src/transport/proto/gen/rpc.js";
import { connect, put, range } from "../../test/system/cluster/unary.js";
import { untilDone } from "./load.js";

/**
 * Answers can have any length. With the default window of 64 KB, a backup would arrive only as fast as this process
 * answers the server, which under load is less than 1 MB a second.
 */
const CHANNEL = { "grpc.max_receive_message_length": -1, "grpc-node.flow_control_window": 16 << 20 };
const POLL_MS = 5;
const MARKER = "marker";

export function clientOf(endpoint: string): Client {
  return connect(endpoint, CHANNEL);
}

/** Changes a key that no load touches; `servesNewest` looks for this change. */
export async function mark(client: Client, text: string): Promise<void> {
  await untilDone(() => put(client, MARKER, new TextEncoder().encode(text)));
}

/** Resolves when the member itself answers a linearizable read with the last marked change. */
export async function servesNewest(endpoint: string, text: string, withinMs: number): Promise<void> {
  const end = performance.now() + withinMs;
  let last: unknown = "nobody listens there";
  while (performance.now() < end) {
    if (await isListening(endpoint)) {
      // A client whose connection was refused would wait before it tries again.
      const client = clientOf(endpoint);
      try {
        const { kvs } = await range(client, MARKER);
        if (Buffer.from(kvs[0]?.value ?? []).toString() === text) return;
        last = "it has an older value";
      } catch (error) {
        last = error;
      } finally {
        client.close();
      }
    }
    await sleep(POLL_MS);
  }
  throw new Error(`${endpoint} does not serve what is newest within ${withinMs / 1000} s: ${String(last)}`);
}

async function isListening(endpoint: string): Promise<boolean> {
  const [host, port] = endpoint.split(":");
  const socket = connectSocket({ host: host!, port: Number(port) });
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

/** Downloads the whole state of a member as `snapshot save` does, without storing it. Returns its size in bytes. */
export function takeSnapshot(client: Client): Promise<number> {
  const call = client.makeServerStreamRequest(
    "/etcdserverpb.Maintenance/Snapshot",
    (request: SnapshotRequest) => Buffer.from(SnapshotRequest.encode(request).finish()),
    (bytes: Buffer) => SnapshotResponse.decode(bytes),
    SnapshotRequest.fromPartial({}),
  );
  let bytes = 0;
  return new Promise((resolve, reject) => {
    call.on("data", ({ blob }: SnapshotResponse) => {
      bytes += blob.length;
    });
    call.on("end", () => resolve(bytes));
    call.on("error", reject);
  });
}
