// What a client may send over HTTP/1.1: requests for the gateway and the routes, in chunks or over a WebSocket.
import { GATEWAY_METHODS } from "../../src/server/etcd/listener/gateway-paths.js";
import { GatewayRequests } from "../../test/etcd/gateway-requests.js";
import { type Dice, latin1 } from "./dice.js";
import { METHODS } from "./messages.js";

export type Field = readonly [name: string, value: string];

export interface WebRequest {
  readonly method: string;
  readonly path: string;
  readonly fields: readonly Field[];
  readonly body: Buffer;
}

const GATEWAY_PATHS = Object.keys(GATEWAY_METHODS);
const ROUTES = [
  "/health?serializable=true&exclude=NOSPACE",
  "/livez/serializable_read",
  "/readyz?verbose",
  "/version",
];
const ODD_PATHS = [
  "*",
  "//v3/../health?%",
  "/v3beta/kv/range",
  "http://a/v3/kv/put",
  "/%0d%0a/../%00",
  "/./\xff",
];
const METADATA: readonly Field[] = [
  ["hasleader", "true"],
  ["synod-write", "1.1.0"],
  ["token", "a.b.c"],
  ["authorization", "Bearer a.1"],
];
const TIMEOUTS = ["5S", "99999999H", "1n", "0m", "-1S", "1", "123456789012345678901234567890S"];

export const damagedText = (text: string, dice: Dice): string =>
  dice.damaged(latin1(text)).toString("latin1");

/** What gRPC and the gateway read besides the message. The gateway's has a prefix. */
export function metadataOf(dice: Dice, prefix: string): Field[] {
  const fields = METADATA.filter(() => dice.oneIn(8)).map(([name, value]): Field => {
    return [name === "authorization" ? name : prefix + name, value];
  });
  if (dice.oneIn(6)) fields.push(["grpc-timeout", dice.pick(TIMEOUTS)]);
  return fields.map(([name, value]) => [name, damagedText(value, dice)]);
}

export function webRequestOf(dice: Dice): WebRequest {
  const fields = metadataOf(dice, "grpc-metadata-");
  const methodOr = (usual: string) =>
    dice.errs() ? dice.pick(["HEAD", "OPTIONS", "CONNECT", "PUT"]) : usual;
  if (dice.oneIn(6)) {
    const path = damagedText(dice.pick(dice.oneIn(2) ? ROUTES : ODD_PATHS), dice);
    return { method: methodOr("GET"), path, fields, body: dice.bytes(dice.errs() ? 20 : 0) };
  }
  const path = dice.pick(GATEWAY_PATHS);
  const { input, methodKind } = METHODS.get(GATEWAY_METHODS[path]!)!;
  const bodies = new GatewayRequests(dice);
  const texts = dice.several(1, methodKind === "bidi_streaming" ? 4 : 1, () =>
    bodies.body(input, dice.errs()),
  );
  const body = dice.damaged(latin1(texts.join(dice.pick(["", "\n", ","]))));
  return { method: methodOr("POST"), path: damagedText(path, dice), fields, body };
}

export function http1Input(dice: Dice): Buffer[] {
  if (dice.oneIn(4)) return webSocketInput(webRequestOf(dice), dice);
  const requests = dice.several(1, 3, () => encoded(webRequestOf(dice), dice));
  return dice.pieces(dice.damaged(Buffer.concat(requests)));
}

function headOf({ method, path, fields }: WebRequest, more: readonly Field[]): Buffer {
  const lines = [["host", "a"], ...fields, ...more].map(([name, value]) => `${name}: ${value}\r\n`);
  return latin1(`${method} ${path} HTTP/1.1\r\n${lines.join("")}\r\n`);
}

function encoded(request: WebRequest, dice: Dice): Buffer {
  const { body } = request;
  const odd: Field[] = [
    ["expect", "100-continue"],
    ["connection", "close"],
    ["upgrade", "h2c"],
    ["origin", "null"],
  ];
  const more = odd.filter(() => dice.errs());
  if (dice.oneIn(2))
    return Buffer.concat([headOf(request, [...more, ["content-length", `${body.length}`]]), body]);
  const chunks = [...dice.pieces(body), latin1("")].flatMap((piece) => [
    latin1(`${piece.length.toString(16)}\r\n`),
    piece,
    latin1("\r\n"),
  ]);
  return Buffer.concat([headOf(request, [...more, ["transfer-encoding", "chunked"]]), ...chunks]);
}

const CONTINUATION = 0;
const TEXT = 1;
const CLOSE = 8;
const PING = 9;

function webSocketInput(request: WebRequest, dice: Dice): Buffer[] {
  const head = headOf({ ...request, method: "GET" }, [
    ["connection", "upgrade"],
    ["upgrade", "websocket"],
    ["sec-websocket-version", "13"],
    ["sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="],
  ]);
  const pieces = dice.pieces(request.body);
  const frames = pieces.flatMap((piece, i) => [
    ...(dice.oneIn(6) ? [webSocketFrame(dice.errs() ? CLOSE : PING, true, dice.bytes(8))] : []),
    webSocketFrame(i === 0 ? TEXT : CONTINUATION, i === pieces.length - 1, piece),
  ]);
  return dice.pieces(Buffer.concat([dice.damaged(head), ...frames.map((frame) => dice.damaged(frame))]));
}

/** With a length of 64 bits, and a mask of zeros. */
function webSocketFrame(opcode: number, isLast: boolean, payload: Buffer): Buffer {
  const isShort = payload.length < 126;
  const header = Buffer.alloc(isShort ? 6 : 14);
  header[0] = (isLast ? 0x80 : 0) | opcode;
  header[1] = 0x80 | (isShort ? payload.length : 127);
  if (!isShort) header.writeUInt32BE(payload.length, 6);
  return Buffer.concat([header, payload]);
}
