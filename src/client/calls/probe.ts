// Finds out whether a server hangs while a call waits for it. A timeout cannot tell that for calls that may take long
// on a healthy server, such as a large list or a watch, so the server is sent small requests meanwhile.
import { GrpcError } from "../../transport/grpc/codes.js";
import { encodeMessage } from "../../transport/proto/encode.js";
import { KVDefinition, RangeRequest } from "../../transport/proto/gen/rpc.js";
import type { GrpcChannel } from "../../transport/sockets/grpc-channel.js";
import type { ClientClock } from "../connection/host.js";
import type { Link } from "../connection/link.js";
import { isPassing } from "./server-errors.js";

const PATH = `/${KVDefinition.fullName}/${KVDefinition.methods.range.name}`;
const ANY_KEY = Uint8Array.of(0);
const HEALTH_PATH = "/grpc.health.v1.Health/Check";
/** How long the first server has to answer a quick call, or a probe. Each later one has twice as long. */
export const FIRST_ATTEMPT_MS = 1_000;
/** A server may take this many times as long as for its last answer. */
const SLOWDOWN = 4;

/**
 * Calls `onHang` at most `patienceMs` after the server has stopped answering. If `metadata` asks for a leader, a server
 * that cannot reach one hangs too. Returns a function that stops probing.
 */
export function probe(
  clock: ClientClock,
  link: Link,
  metadata: Record<string, string>,
  patienceMs: number,
  onHang: () => void,
): () => void {
  const timeoutMs = patienceMs / 2;
  let isStopped = false;
  const read = async (): Promise<void> => {
    const serializable = metadata.hasleader === undefined;
    const request = RangeRequest.fromPartial({ key: ANY_KEY, countOnly: true, serializable });
    // The call itself fails if the connection has ended.
    const hangs = await link.channel?.client
      .unary(PATH, encodeMessage(RangeRequest, request), { timeoutMs, metadata })
      .then(
        () => false,
        // A refusal is an answer too.
        (error: unknown) => error instanceof GrpcError && isPassing(error),
      );
    if (isStopped) return;
    if (hangs) onHang();
    else timer = readLater();
  };
  const readLater = (): unknown => clock.inBackground(clock.now() + timeoutMs, () => void read());
  let timer = readLater();
  return () => {
    isStopped = true;
    clock.cancel(timer);
  };
}

/**
 * Calls `onHang` if the server sends nothing at all, for streams that stay open for long. Unlike `probe`, this costs a
 * busy connection nothing and needs no quorum, and unlike pings, etcd allows it at any rate. `patienceMs` holds until
 * the server has shown how fast it is. Returns a function that stops listening.
 */
export function listenForSilence(
  clock: ClientClock,
  channel: GrpcChannel,
  patienceMs: number,
  onHang: () => void,
): () => void {
  let timeoutMs = patienceMs / 2;
  let heardBytes = channel.receivedBytes;
  let isStopped = false;
  const check = async (): Promise<void> => {
    if (channel.receivedBytes === heardBytes) {
      const sentAt = clock.now();
      // A refusal is an answer too, and the stream itself fails if the connection has ended.
      await channel.client.unary(HEALTH_PATH, new Uint8Array(0), { timeoutMs }).catch(() => {});
      // If this process was busy, the timer has fired before the answer was read.
      await new Promise<void>((resolve) => clock.soon(resolve));
      timeoutMs = Math.max(FIRST_ATTEMPT_MS / 2, SLOWDOWN * (clock.now() - sentAt));
      if (!isStopped && channel.receivedBytes === heardBytes) return onHang();
    }
    heardBytes = channel.receivedBytes;
    if (!isStopped) timer = checkLater();
  };
  const checkLater = (): unknown =>
    clock.inBackground(clock.now() + FIRST_ATTEMPT_MS / 2, () => void check());
  let timer = checkLater();
  return () => {
    isStopped = true;
    clock.cancel(timer);
  };
}
