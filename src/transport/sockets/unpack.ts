// Decompresses gRPC messages that use gzip or deflate.
import { gunzipSync, inflateSync } from "node:zlib";
import { GrpcCode, GrpcError } from "../grpc/codes.js";

export const ENCODINGS: readonly string[] = ["gzip", "deflate"];

/** Throws `GrpcError` if the bytes are not valid, or would be larger than `maxBytes`. */
export function unpack(encoding: string, bytes: Uint8Array, maxBytes: number): Uint8Array {
  const decompress = encoding === "gzip" ? gunzipSync : encoding === "deflate" ? inflateSync : null;
  if (decompress === null) {
    throw new GrpcError(GrpcCode.internal, "grpc: compressed flag set with identity or empty encoding");
  }
  try {
    const unpacked = decompress(bytes, { maxOutputLength: maxBytes });
    // A plain Uint8Array, because a Buffer would end up in keys and values.
    return new Uint8Array(unpacked.buffer, unpacked.byteOffset, unpacked.length);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") {
      throw new GrpcError(
        GrpcCode.resourceExhausted,
        `Received message that decompresses to a size larger than ${maxBytes}`,
      );
    }
    throw new GrpcError(GrpcCode.internal, `grpc: failed to decompress the received message: ${error}`);
  }
}
