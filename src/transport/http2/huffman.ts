// The Huffman code of header compression (RFC 7541, section 5.2 and appendix B), decoded four bits at a time.
import { ConnectionFault, ErrorCode } from "./codes.js";

/**
 * Length in bits of the code for each byte, in base 36. The code is canonical: counting up through the bytes, ordered
 * by length, gives every code word.
 */
const CODE_LENGTHS =
  "dnsssssssoussussssssssusssssssss6aacd68baa8b8666555666666678f6ca" +
  "d67777777777777777777777878djde6f56565666577666567655677777fbeds" +
  "kmkkmmmnmnnnnnonoomnonnnnlmnmnnomlkmmnnlnmmolmnnllmlnmnnkmmmnmmn" +
  "qqkjmnmpqqqrrqopjlqrrqrollqqsrrrkoklmllnmmppooqnqrqqrrrrrsrrrrrq";
/** The end symbol (30 ones) is never written, but its first bits pad the last byte of a text. */
const END_LENGTH = 30;
const END_SYMBOL = 256;

/** An entry of the table: the next state, whether a byte is complete, and which byte it is. */
const EMITS = 1 << 16;
const FAILS = 1 << 17;
const STATE_BITS = 0xff;

/** A node of the tree: for each bit the next node, or a leaf as `LEAF + symbol`. */
const LEAF = 1 << 10;
type Node = [number, number];

function buildTree(): Node[] {
  const lengths = [...Array.from(CODE_LENGTHS, (digit) => Number.parseInt(digit, 36)), END_LENGTH];
  const symbols = lengths.map((_, symbol) => symbol).sort((a, b) => lengths[a]! - lengths[b]! || a - b);
  const nodes: Node[] = [[0, 0]];
  let word = 0;
  let length = 0;
  for (const symbol of symbols) {
    word <<= lengths[symbol]! - length;
    length = lengths[symbol]!;
    let node = nodes[0]!;
    for (let bit = length - 1; bit > 0; bit -= 1) {
      const side = (word >>> bit) & 1;
      if (node[side] === 0) node[side] = nodes.push([0, 0]) - 1;
      node = nodes[node[side]!]!;
    }
    node[word & 1] = LEAF + symbol;
    word += 1;
  }
  return nodes;
}

/** For every node and the next four bits: the next node, and the byte that they complete, if any. */
function buildTable(nodes: readonly Node[]): Int32Array {
  const table = new Int32Array(nodes.length * 16);
  for (let state = 0; state < nodes.length; state += 1) {
    for (let bits = 0; bits < 16; bits += 1) {
      let at = state;
      let entry = 0;
      for (let bit = 3; bit >= 0; bit -= 1) {
        const next = nodes[at]![(bits >>> bit) & 1]!;
        at = next < LEAF ? next : 0;
        if (next === LEAF + END_SYMBOL) entry |= FAILS;
        else if (next >= LEAF) entry |= EMITS | ((next - LEAF) << 8);
      }
      table[state * 16 + bits] = entry | at;
    }
  }
  return table;
}

const tree = buildTree();
const TABLE = buildTable(tree);
/** States in which a text may end: after at most seven bits of padding, all of them ones. */
const MAY_END = new Uint8Array(tree.length);
for (let node = 0, bits = 0; bits < 8; bits += 1) {
  MAY_END[node] = 1;
  node = tree[node]![1];
}

/** Returns the text as latin1. */
export function decodeHuffman(bytes: Uint8Array, from: number, to: number): string {
  const codes: number[] = [];
  let state = 0;
  for (let i = from; i < to; i += 1) {
    const byte = bytes[i]!;
    const high = TABLE[state * 16 + (byte >> 4)]!;
    if ((high & EMITS) !== 0) codes.push((high >> 8) & 0xff);
    const low = TABLE[(high & STATE_BITS) * 16 + (byte & 15)]!;
    if ((low & EMITS) !== 0) codes.push((low >> 8) & 0xff);
    if (((high | low) & FAILS) !== 0) throw badText();
    state = low & STATE_BITS;
  }
  if (MAY_END[state] === 0) throw badText();
  return textOfCodes(codes);
}

const badText = (): ConnectionFault =>
  new ConnectionFault(ErrorCode.compressionError, "a header text is not valid Huffman code");

/** A function call can only take a limited number of arguments. */
const MAX_ARGUMENTS = 4096;

function textOfCodes(codes: readonly number[]): string {
  if (codes.length <= MAX_ARGUMENTS) return String.fromCharCode.apply(null, codes as number[]);
  let text = "";
  for (let at = 0; at < codes.length; at += MAX_ARGUMENTS) {
    text += String.fromCharCode.apply(null, codes.slice(at, at + MAX_ARGUMENTS));
  }
  return text;
}
