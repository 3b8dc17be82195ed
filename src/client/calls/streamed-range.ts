// Gets the answer to a `Range` by `RangeStream`, for which a server needs little memory however large the values are.
// Rule: the stream is read to its end at once, so that a slow consumer holds nothing on the server.
import type { Timers } from "../../base/clock.js";
import type { GrpcClient, UnaryOptions } from "../../transport/grpc/client.js";
import { GrpcCode, GrpcError } from "../../transport/grpc/codes.js";
import { KVDefinition } from "../../transport/proto/gen/rpc.js";
import { joinRangeStream } from "../../transport/proto/range-stream.js";
import { LEARNER } from "./server-errors.js";

const PATH = `/${KVDefinition.fullName}/${KVDefinition.methods.rangeStream.name}`;

/** Known for each connection, because a server that is upgraded gets a new one. */
const withoutStreams = new WeakSet<GrpcClient>();

/** Like `client.unary` with the path of `Range`, which it calls if the server has no `RangeStream`. */
export async function streamedRange(
  clock: Timers,
  client: GrpcClient,
  rangePath: string,
  request: Uint8Array,
  options: UnaryOptions & { readonly timeoutMs: number },
): Promise<Uint8Array> {
  const deadline = clock.now() + options.timeoutMs;
  if (!withoutStreams.has(client)) {
    try {
      return joinRangeStream(await client.collect(PATH, request, options));
    } catch (error) {
      if (!lacksStreams(error)) throw error;
      withoutStreams.add(client);
    }
  }
  const timeoutMs = Math.max(1, deadline - clock.now());
  return client.unary(rangePath, request, { ...options, timeoutMs });
}

/** A learner answers a serializable `Range`, but no stream. */
function lacksStreams(error: unknown): boolean {
  return error instanceof GrpcError && (error.code === GrpcCode.unimplemented || error.message === LEARNER);
}
