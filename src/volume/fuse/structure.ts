// Reads and writes a C structure by the names of its fields, on machines that are little-endian.

/** A `u64` is a number, which is rounded beyond 2^53, but is still beyond every limit then. An `i64` is a bigint. */
const WIDTHS = { u16: 2, u32: 4, u64: 8, i64: 8 } as const;

type Type = keyof typeof WIDTHS;
type Layout = Readonly<Record<string, Type>>;
type Values<Fields extends Layout> = { [Name in keyof Fields]: Fields[Name] extends "i64" ? bigint : number };

export class Structure<Fields extends Layout> {
  readonly #fields: readonly { readonly name: string; readonly type: Type; readonly offset: number }[];
  readonly bytes: number;

  /** `fields` are in their order in memory, without gaps. `bytes` includes the unused ones at the end. */
  constructor(fields: Fields, bytes?: number) {
    let end = 0;
    this.#fields = Object.entries(fields).map(([name, type]) => {
      end += WIDTHS[type];
      return { name, type, offset: end - WIDTHS[type] };
    });
    this.bytes = bytes ?? end;
  }

  read(from: Buffer, start: number): Values<Fields> {
    const values: Record<string, number | bigint> = {};
    for (const { name, type, offset } of this.#fields) {
      const at = start + offset;
      if (type === "i64") values[name] = from.readBigInt64LE(at);
      else if (type === "u64") values[name] = from.readUInt32LE(at) + from.readUInt32LE(at + 4) * 2 ** 32;
      else values[name] = from.readUIntLE(at, WIDTHS[type]);
    }
    return values as Values<Fields>;
  }

  /** The fields that are left out are zero. */
  encode(values: Partial<Values<Fields>>): Buffer {
    const bytes = Buffer.allocUnsafe(this.bytes).fill(0);
    for (const { name, type, offset } of this.#fields) {
      const value = values[name];
      if (typeof value === "bigint") bytes.writeBigInt64LE(value, offset);
      else if (value === undefined) continue;
      else if (type === "u16") bytes.writeUInt16LE(value, offset);
      else {
        bytes.writeUInt32LE(value >>> 0, offset);
        if (type === "u64") bytes.writeUInt32LE(Math.floor(value / 2 ** 32), offset + 4);
      }
    }
    return bytes;
  }
}
