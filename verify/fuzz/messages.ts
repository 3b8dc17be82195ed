// Requests of every method in protobuf's binary form, made from the descriptions of the messages.
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescMethod,
  fromBinary,
  ScalarType,
} from "@bufbuild/protobuf";
import { BinaryWriter, base64Decode, WireType } from "@bufbuild/protobuf/wire";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { DESCRIPTORS } from "../../src/transport/proto/gen/descriptors.js";
import { type Dice, latin1 } from "./dice.js";

const REGISTRY = createFileRegistry(fromBinary(FileDescriptorSetSchema, base64Decode(DESCRIPTORS)));

/** By their paths. */
export const METHODS: ReadonlyMap<string, DescMethod> = new Map(
  [...REGISTRY]
    .flatMap((type) => (type.kind === "service" ? type.methods : []))
    .map((method) => [`/${method.parent.typeName}/${method.name}`, method]),
);

const TEXTS = ["a", "a", "b", "c", "\0", "", "root", "http://127.0.0.1:1", "3.6", "\xff\xfe"];
const EDGE_NUMBERS = [-1n, 2n ** 31n, 2n ** 32n, 2n ** 53n, 9_000_000_000n, 2n ** 63n - 1n, -(2n ** 63n)];
const MOST_DEPTH = 5;
/** Around the limits of transactions and of the decoders, and beyond any stack. */
const LONG_DEPTHS = [49, 128, 129, 255, 256, 3_000];

export function messageOf(type: DescMessage, dice: Dice, depth = 0): Buffer {
  if (type.name === "TxnRequest" && depth === 0 && dice.oneIn(20)) return nestedTxn(dice.pick(LONG_DEPTHS));
  const writer = new BinaryWriter();
  for (const member of type.members) {
    const field = member.kind === "oneof" ? dice.pick(member.fields) : member;
    const isNeeded = member.kind === "oneof" || field.name === "key";
    if (depth >= MOST_DEPTH || !(isNeeded || dice.oneIn(field.scalar === ScalarType.BOOL ? 4 : 2))) continue;
    do writeField(writer, field, dice, depth);
    while (field.fieldKind === "list" && dice.oneIn(3));
  }
  if (dice.errs()) writer.uint32(8 * dice.below(20) + dice.below(8)).raw(dice.bytes(12));
  const bytes = Buffer.from(writer.finish());
  return depth === 0 ? dice.damaged(bytes) : bytes;
}

function writeField(writer: BinaryWriter, field: DescField, dice: Dice, depth: number): void {
  if (field.message !== undefined) {
    writer.tag(field.number, WireType.LengthDelimited).bytes(messageOf(field.message, dice, depth + 1));
  } else if (field.scalar === ScalarType.BYTES || field.scalar === ScalarType.STRING) {
    writer.tag(field.number, WireType.LengthDelimited).bytes(dice.damaged(latin1(dice.pick(TEXTS))));
  } else {
    writer.tag(field.number, WireType.Varint).int64(dice.oneIn(6) ? dice.pick(EDGE_NUMBERS) : dice.below(4));
  }
}

/** Each level is the only operation in `success` (2) of the one around it, as `request_txn` (4). */
function nestedTxn(levels: number): Buffer {
  const prefixes: Uint8Array[] = [];
  for (let i = 0, length = 0; i < 2 * levels; i += 1) {
    const prefix = new BinaryWriter()
      .tag(i % 2 === 0 ? 4 : 2, WireType.LengthDelimited)
      .uint32(length)
      .finish();
    prefixes.push(prefix);
    length += prefix.length;
  }
  return Buffer.concat(prefixes.reverse());
}
