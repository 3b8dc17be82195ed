// Finds out whether a server hangs while a call waits for it. A timeout cannot tell that for calls that may take long
// on a healthy server, such as a large list, so the server is sent small reads meanwhile.
import { GrpcError } from "../../transport/grpc/codes.js";
import { encodeMessage } from "../../transport/proto/encode.js";
import { KVDefinition, RangeRequest } from "../../transport/proto/gen/rpc.js";
import type { Link } from "../connection/link.js";
import { isPassing } from "./server-errors.js";

const PATH = `/${KVDefinition.fullName}/${KVDefinition.methods.range.name}`;
const ANY_KEY = Uint8Array.of(0);

/**
 * Calls `onHang` at most `patienceMs` after the server has stopped answering. If `metadata` asks for a leader, a server
 * that cannot reach one hangs too. Returns a function that stops probing.
 */
export function probe(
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
    else timer.refresh();
  };
  const timer = setTimeout(() => void read(), timeoutMs).unref();
  return () => {
    isStopped = true;
    clearTimeout(timer);
  };
}
