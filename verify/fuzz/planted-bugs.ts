// Bugs that the fuzzer must find: one of each kind that it looks for, in each layer.
import type { Edit } from "../../test/support/patched-tree.js";
import type { TargetName } from "./campaign.js";

export interface PlantedBug extends Edit {
  readonly target: TargetName;
  readonly what: string;
}

export const PLANTED_BUGS: readonly PlantedBug[] = [
  {
    target: "http2",
    what: "an invalid index in a header block throws",
    file: "src/transport/http2/header-decoder.ts",
    find: 'throw malformed("a header field refers to an entry that does not exist")',
    replace: "throw new RangeError()",
  },
  {
    target: "http2",
    what: "a number that is cut off in a header block is read for ever",
    file: "src/transport/http2/header-decoder.ts",
    find: "if (this.#at >= to || shift > MAX_SHIFT)",
    replace: "if (false)",
  },
  {
    target: "http2",
    what: "damaged gzip throws",
    file: "src/transport/sockets/unpack.ts",
    find: 'if (error.code === "ERR_BUFFER_TOO_LARGE") {',
    replace: 'if (error.code === "Z_DATA_ERROR") throw error; else {',
  },
  {
    target: "http1",
    what: "the bytes of a WebSocket that closes within a message stay in the budget",
    file: "src/server/etcd/listener/web-socket.ts",
    find: '.once("close", releaseAll)',
    replace: "",
  },
  {
    target: "http1",
    what: "malformed JSON throws",
    file: "src/server/etcd/listener/gateway.ts",
    find: "throw new GrpcError(GrpcCode.invalidArgument, text);",
    replace: "throw error;",
  },
  {
    target: "peers",
    what: "a closed connection is never forgotten",
    file: "src/library/node/network/tcp-network.ts",
    find: "this.#traffic.ended(link);",
    replace: "(this.gone ??= []).push(link);",
  },
];
