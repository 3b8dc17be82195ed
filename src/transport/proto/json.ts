// The messages of all services as JSON, in protobuf's standard form: bytes are in base64, and 64-bit numbers are
// strings. Names are those of the .proto files; requests may use camel case, too.
import {
  createFileRegistry,
  type DescMessage,
  type FileRegistry,
  fromBinary,
  fromJson,
  type JsonValue,
  toBinary,
  toJson,
} from "@bufbuild/protobuf";
import { BinaryReader, base64Decode } from "@bufbuild/protobuf/wire";
import { FileDescriptorSetSchema } from "@bufbuild/protobuf/wkt";
import { DESCRIPTORS } from "./gen/descriptors.js";
import { MAX_JSON_DEPTH, parseRequest } from "./json-request.js";

/** Long messages are translated in parts of about this size, each of which takes about 2 ms. */
const PART_BYTES = 64 << 10;
const DEPTH = { recursionLimit: MAX_JSON_DEPTH };

export class JsonMethod {
  readonly input: DescMessage;
  readonly #output: DescMessage;
  /** Whether there can be several requests, and several responses. */
  readonly takesStream: boolean;
  readonly givesStream: boolean;

  constructor(input: DescMessage, output: DescMessage, takesStream: boolean, givesStream: boolean) {
    this.input = input;
    this.#output = output;
    this.takesStream = takesStream;
    this.givesStream = givesStream;
  }

  /** Ignores unknown fields. Throws an error whose message says what is wrong. */
  encodeRequest(json: string): Uint8Array {
    const fields = parseRequest(this.input, json);
    return toBinary(this.input, fromJson(this.input, fields, { ...DEPTH, ignoreUnknownFields: true }));
  }

  /** Calls `pause` between the parts of a long response. */
  async decodeResponse(bytes: Uint8Array, pause: () => Promise<void>): Promise<string> {
    // The parts of a repeated field are put together again; each other field is in one part only.
    const fields = new Map<string, string[]>();
    const repeated = new Set<string>();
    for (const part of partsOf(bytes)) {
      const values = toJson(this.#output, fromBinary(this.#output, part, DEPTH), { useProtoFieldName: true });
      for (const [name, value] of Object.entries(values as Record<string, JsonValue>)) {
        const texts = fields.get(name) ?? [];
        fields.set(name, texts);
        if (Array.isArray(value)) repeated.add(name);
        const text = JSON.stringify(value);
        texts.push(Array.isArray(value) ? text.slice(1, -1) : text);
      }
      if (part.length < bytes.length) await pause();
    }
    const members = Array.from(fields, ([name, texts]) => {
      const text = texts.join(",");
      return `"${name}":${repeated.has(name) ? `[${text}]` : text}`;
    });
    return `{${members.join(",")}}`;
  }
}

/** Cuts an encoded message between its fields. The parts are messages of the same type. */
function* partsOf(bytes: Uint8Array): Generator<Uint8Array> {
  const reader = new BinaryReader(bytes);
  let start = 0;
  while (reader.pos < reader.len) {
    const [, wireType] = reader.tag();
    reader.skip(wireType);
    if (reader.pos - start < PART_BYTES) continue;
    yield bytes.subarray(start, reader.pos);
    start = reader.pos;
  }
  if (start < bytes.length) yield bytes.subarray(start);
}

let registry: FileRegistry | undefined;

/** `path`: `/package.Service/Method`. Null if there is no such method. */
export function jsonMethodOf(path: string): JsonMethod | null {
  registry ??= createFileRegistry(fromBinary(FileDescriptorSetSchema, base64Decode(DESCRIPTORS)));
  const [, service = "", name = ""] = path.split("/");
  const method = registry.getService(service)?.methods.find((each) => each.name === name);
  if (method === undefined) return null;
  const { input, output, methodKind } = method;
  const takesStream = methodKind === "client_streaming" || methodKind === "bidi_streaming";
  const givesStream = methodKind === "server_streaming" || methodKind === "bidi_streaming";
  return new JsonMethod(input, output, takesStream, givesStream);
}
