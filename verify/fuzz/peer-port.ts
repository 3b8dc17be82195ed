// The peer port of a member without TLS: frames, the handshake, the inquiry of a new member, and messages up to where
// they are decoded. Most damaged frames get a correct checksum, because the checksum would hide everything behind it.
import assert from "node:assert/strict";
import { networkCounters } from "../../src/library/node/network/network-options.js";
import { TcpNetwork } from "../../src/library/node/network/tcp-network.js";
import { identityOf, NetworkRecorder, numbered } from "../../src/library/replica/network-contract.js";
import {
  FRAME_HEADER_BYTES,
  FRAME_KINDS,
  type FrameKind,
  FrameParser,
  MAX_FRAME_BYTES,
  sealFrame,
  startFrame,
} from "../../src/library/wire/frame.js";
import {
  encodeBare,
  encodeHello,
  encodeNumber,
  encodeRefusal,
  encodeSighting,
} from "../../src/library/wire/handshake.js";
import { frameOf } from "../../src/library/wire/message-codec.js";
import { encodeInquiry } from "../../src/library/wire/newcomer.js";
import type { Dice } from "./dice.js";
import { MemorySocket, type Target } from "./target.js";

/** In the middle, because the lower id of a pair leads the handshake. */
const SELF = 2;
const GUESTS = [1, 3];

export async function peerTarget(): Promise<Target> {
  // It has neither a listener nor peers to connect to.
  const network = new TcpNetwork({
    listen: { host: "127.0.0.1", port: 0 },
    several: { listen: [], othersOf: () => [] },
    members: new Map(),
    counters: networkCounters(),
  });
  const told = new NetworkRecorder(network);
  for (const guest of GUESTS) told.guests.add(guest);
  await network.start(identityOf(SELF), told);
  return {
    async connect(dice) {
      const socket = new MemorySocket((one) => network.accept(one));
      const messages = told.messages.length;
      await socket.play(dice.pieces(dice.damaged(Buffer.concat(framesOf(dice)))), dice);
      const kinds = kindsIn(socket.output);
      if (told.messages.length > messages) return "message decoded";
      if (kinds.includes(FRAME_KINDS.answer)) return "inquiry answered";
      return kinds.includes(FRAME_KINDS.refusal) ? "refused" : "closed";
    },
    async settle() {
      for (const { text } of told.faults)
        assert.match(String(text), /^[ -~]{0,4000}$/, "a line of the log is not plain text");
      for (const list of [told.links, told.identities, told.messages, told.faults]) list.length = 0;
    },
  };
}

function framesOf(dice: Dice): Uint8Array[] {
  const isStranger = dice.oneIn(3);
  const replica = isStranger ? 1 + dice.below(65_535) : dice.pick([...GUESTS, ...GUESTS, SELF]);
  const run = () =>
    identityOf(replica, { diskId: hexOf(dice, 32), incarnation: dice.below(3), run: dice.below(3) });
  const hello = encodeHello({
    ...run(),
    ...(isStranger && { clusterId: hexOf(dice, 16), knownVersion: dice.below(9) }),
    to: dice.errs() ? dice.below(4) : SELF,
    caller: dice.oneIn(2) ? { address: "a:1", seeks: dice.below(2) } : undefined,
  });
  const inquiry = encodeInquiry({ address: "a:1", name: "a", diskId: hexOf(dice, 32) });
  const later = dice.several(0, 5, () =>
    dice.pick<() => Uint8Array>([
      () => frameOf(numbered(dice.below(1000))),
      () => sealed(Buffer.concat([Buffer.of(FRAME_KINDS.message, dice.below(32)), dice.bytes(30)])),
      () => encodeSighting({ ...run(), replica: dice.below(5) }),
      () => encodeBare(dice.pick(Object.values(FRAME_KINDS))),
      () => encodeNumber(dice.pick([FRAME_KINDS.welcome, FRAME_KINDS.question]), dice.below(3)),
      () => encodeRefusal("no"),
    ])(),
  );
  const welcome = replica < SELF ? [encodeNumber(FRAME_KINDS.welcome, 1)] : [];
  const frames = [dice.oneIn(6) ? inquiry : hello, ...welcome, ...later];
  return frames.map((frame) => sealed(dice.damaged(frame.subarray(FRAME_HEADER_BYTES))));
}

function sealed(payload: Uint8Array): Uint8Array {
  const writer = startFrame((payload[0] ?? 0) as FrameKind);
  writer.raw(payload.subarray(1));
  return sealFrame(writer);
}

function hexOf(dice: Dice, digits: number): string {
  return dice
    .below(dice.pick([2, 2 ** 32]))
    .toString(16)
    .padStart(digits, "0");
}

function kindsIn(output: Buffer): number[] {
  const parser = new FrameParser(MAX_FRAME_BYTES);
  parser.push(output);
  const kinds: number[] = [];
  for (let payload = parser.next(); payload !== null; payload = parser.next()) kinds.push(payload[0]!);
  assert.equal(parser.fault, null, "the member has sent a damaged frame");
  return kinds;
}
