// Random bodies for the JSON gateway, made from the descriptions of the messages, with edge values in every field.
// They are latin1 text, so that they can hold bytes that are not UTF-8.
import { type DescEnum, type DescField, type DescMessage, ScalarType } from "@bufbuild/protobuf";
import type { Random } from "../../src/base/random.js";

/** Values as JSON: what clients usually send, what is rare but well-formed, and what is probably not. */
interface Values {
  readonly usual: readonly string[];
  readonly edges: readonly string[];
  readonly faults: readonly string[];
}

const words = (text: string): string[] => text.split(" ");
const quoted = (texts: readonly string[]): string[] => texts.map((text) => `"${text}"`);
const bothWays = (numbers: readonly unknown[]): string[] => numbers.flatMap((n) => [`${n}`, `"${n}"`]);
const base64 = (bytes: string): string => Buffer.from(bytes, "latin1").toString("base64");
const around = (n: bigint): bigint[] => [n - 1n, n, n + 1n];

const LARGE = [2n ** 31n, 2n ** 32n, 2n ** 53n, 9_000_000_000n].flatMap(around);
const MAX_INT64 = 2n ** 63n - 1n;

/** Whether a body can have this number. An id that a server chooses is almost certainly another. */
export const isGenerated = (n: bigint): boolean => n <= 2n ** 34n || LARGE.includes(n) || n >= MAX_INT64 - 1n;

const INTEGERS: Values = {
  usual: bothWays([0, 1, 2, 3, 5]),
  edges: bothWays([...LARGE, MAX_INT64 - 1n, MAX_INT64, ...words("-0 1.0 2e0 1E+5 30e-1 0e999 0.0")]),
  faults: [
    ...bothWays([MAX_INT64 + 1n, -MAX_INT64 - 2n, ...around(2n ** 64n), -1, "9".repeat(400)]),
    ...bothWays(words("1.5 1e-1 1e19 1e400 1e99999999999 0x10 +1 01 1. .5 1e - NaN Infinity 1_000")),
    ...quoted(["", " 1", "1 ", "1x", "\\u0031", "true", "null"]),
  ],
};
const NEGATIVE = bothWays([-1, -2, -MAX_INT64, -MAX_INT64 - 1n, ...LARGE.map((n) => -n)]);
const SIGNED: Values = { ...INTEGERS, edges: [...INTEGERS.edges, ...NEGATIVE] };

const BYTES: Values = {
  usual: quoted(["a", "a/1", "b", "c", "d", "\0"].map(base64)),
  edges: [
    ...quoted(["", "\0\0", "a\0", "\xff", "\xfb\xff\xfe", "k".repeat(3_000)].map(base64)),
    ...quoted(words("YQ YR== YWI -_8= -_8 +/8= +\\/8= \\u0059Q== YWFh\\r\\n\\r\\nYWFh")),
  ],
  faults: quoted([
    ...words(
      "Y YQ= YQ=== = ==== YQ==YQ== YQ==\\n YQ\\n YQ=\\n=\\n\\n\\n \\n -/8= Y*== \xc3\xa9 \xff \\ud800 \\x41 \t",
    ),
    "Y Q==",
  ]),
};
/** Below the limit of a request, above it, and above the limit of a message. */
const HUGE = quoted([1_500_000, 1_600_000, 2_200_000].map((length) => base64("h".repeat(length))));

const STRINGS: Values = {
  usual: quoted(["http://127.0.0.1:1"]),
  edges: quoted(["", "\\u0000", "\xc3\xa9", "\\ud83d\\ude00", "127.0.0.1:1", "http://127.0.0.1"]),
  faults: quoted(["\xff", "\\udc00"]),
};

const BOOLEANS: Values = { usual: ["true", "false"], edges: ["false"], faults: words('"true" 0 1 True') };

function enumValues({ values }: DescEnum): Values {
  const names = values.map(({ name }) => name);
  return {
    usual: [...quoted(names), ...values.map(({ number }) => `${number}`)],
    edges: [
      ...words("-1 5 1.0 1e0 2147483647 -2147483648"),
      ...quoted(["", "1", "OTHER", names[1]!.toLowerCase()]),
    ],
    faults: words("2147483648 -2147483649 4294967297 1.5 1e400"),
  };
}

const WRONG_TYPES = words('null true 1 "a" [] [null] [[]] [1] ["YQ=="] [{}] {} {"key":"YQ=="}');
const UNKNOWN_NAMES = words("x Key KEY id ttl __proto__ constructor @type [a.b] range-end \\u0000 \xc3\xa9");
const DEEP = `${"[".repeat(2_000)}${"]".repeat(2_000)}`;
const UNKNOWN_VALUES = [...words('null 1e400 -0.5 "}" "\\"" {"a":1,"a":2} [{"key":1}]'), DEEP];

/** Ways to spoil a whole body, or to put something around it. */
const WRAPPINGS: readonly ((body: string) => string)[] = [
  ...["", " \n", "null", "nullx", "nul", "true", "1", '"a"', "[]", "{,}", "{'key':1}"].map(
    (text) => () => text,
  ),
  ...[" \t\r\n", "\xef\xbb\xbf", ",", "//\n", "null "].map((before) => (body: string) => before + body),
  ...["\n", "x", "}", ",", '{"key":"eg=="}', "\xff"].map((after) => (body: string) => body + after),
  (body) => `[${body}]`,
  (body) => body.slice(0, -1),
  (body) => `${body.slice(0, -1)},}`,
];

const MAX_DEPTH = 5;
/** Fields without which most requests are refused, or do nothing. */
const NEEDED = words("key name ID TTL leader success");

export class GatewayRequests {
  readonly #random: Random;
  /** For the body that is being made: one in so many values is at an edge. */
  #edgeEvery = 1;
  #needsFault = false;

  constructor(random: Random) {
    this.#random = random;
  }

  body(type: DescMessage, mayBeMalformed: boolean): string {
    this.#edgeEvery = this.pick([2, 4, 20]);
    this.#needsFault = mayBeMalformed && this.#oneIn(2);
    const body = this.#message(type, 0);
    return this.#takeFault() ? this.pick(WRAPPINGS)(body) : body;
  }

  pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)]!;
  }

  #oneIn(count: number): boolean {
    return this.#random.below(count) === 0;
  }

  /** At most once in a body, because one fault would hide the other. */
  #takeFault(rarity = 1): boolean {
    if (!this.#needsFault || !this.#oneIn(4 * rarity)) return false;
    this.#needsFault = false;
    return true;
  }

  #message(type: DescMessage, depth: number): string {
    const fields = type.members.flatMap((member) => {
      if (member.kind === "oneof") return this.#oneIn(20) ? [] : [this.pick(member.fields)];
      const isGiven = NEEDED.includes(member.name) ? !this.#oneIn(20) : this.#oneIn(3);
      return isGiven && depth < MAX_DEPTH ? [member] : [];
    });
    // It may be there already, or be a second choice of a oneof.
    if (type.fields.length > 0 && this.#takeFault(3)) fields.push(this.pick(type.fields));
    const members = fields.map((field) => `"${this.#name(field)}":${this.#field(field, depth)}`);
    if (this.#oneIn(3 * this.#edgeEvery)) {
      members.push(`"${this.pick(UNKNOWN_NAMES)}":${this.pick(UNKNOWN_VALUES)}`);
    }
    if (this.#oneIn(2)) members.reverse();
    return `{${members.join(this.pick([",", " ,\n"]))}}`;
  }

  #name({ name, jsonName }: DescField): string {
    return this.#oneIn(30)
      ? `\\u00${name.charCodeAt(0).toString(16)}${name.slice(1)}`
      : this.pick([name, jsonName]);
  }

  #field(field: DescField, depth: number): string {
    if (this.#oneIn(8 * this.#edgeEvery)) return "null";
    if (this.#takeFault(4)) return this.pick(WRONG_TYPES);
    if (field.fieldKind !== "list") return this.#value(field, depth);
    const values = Array.from({ length: this.pick([0, 1, 1, 1, 2, 3]) }, () => this.#value(field, depth));
    if (this.#takeFault(4)) values.push(this.pick(WRONG_TYPES));
    return `[${values.join(",")}]`;
  }

  #value(field: DescField, depth: number): string {
    if (field.message !== undefined) return this.#message(field.message, depth + 1);
    if (field.name === "value" && depth === 0 && this.#oneIn(50)) return this.pick(HUGE);
    const { usual, edges, faults } = valuesOf(field);
    if (this.#takeFault()) return this.pick(faults);
    return this.pick(this.#oneIn(this.#edgeEvery) ? edges : usual);
  }
}

function valuesOf(field: DescField): Values {
  if (field.enum !== undefined) return enumValues(field.enum);
  switch (field.scalar) {
    case ScalarType.INT64:
      return SIGNED;
    case ScalarType.UINT64:
      return INTEGERS;
    case ScalarType.BYTES:
      return BYTES;
    case ScalarType.STRING:
      return STRINGS;
    case ScalarType.BOOL:
      return BOOLEANS;
    default:
      throw new Error(`there are no values for ${field}`);
  }
}
