// Keeps rows in their order, in a scratch file, so that they need not fit into the heap. Its methods throw `SqlError`.
import { deserialize, serialize } from "node:v8";
import { ScratchFile } from "../../blocks/files/scratch-file.js";
import { usingFiles } from "../../engine/handle.js";
import type { RunnerHost } from "../../tasks/runner.js";

const LENGTH_BYTES = 4;

export class RowSpool<Row> {
  readonly #file: ScratchFile;
  readonly #length = Buffer.alloc(LENGTH_BYTES);
  #readAt = 0;
  /** The end of the last whole row. */
  #end = 0;

  constructor({ disk, sizes }: Pick<RunnerHost, "disk" | "sizes">) {
    this.#file = new ScratchFile(disk, sizes);
  }

  add(row: Row): void {
    const bytes = serialize(row);
    this.#length.writeUInt32BE(bytes.length);
    usingFiles(() => {
      this.#file.write(this.#end, this.#length);
      this.#file.write(this.#end + LENGTH_BYTES, bytes);
    });
    this.#end += LENGTH_BYTES + bytes.length;
  }

  /** Null after the last. */
  take(): IteratorYieldResult<Row> | null {
    if (this.#readAt === this.#end) return null;
    usingFiles(() => this.#file.read(this.#readAt, this.#length));
    // A blob in the row is a view of these bytes.
    const bytes = Buffer.allocUnsafe(this.#length.readUInt32BE());
    usingFiles(() => this.#file.read(this.#readAt + LENGTH_BYTES, bytes));
    this.#readAt += LENGTH_BYTES + bytes.length;
    return { value: deserialize(bytes), done: false };
  }

  close(): void {
    this.#file.close();
  }
}
