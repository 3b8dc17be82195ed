// Reads armor, the text form of age's files. The library's decoder needs the whole file in memory.

export const ARMOR_BEGIN = "-----BEGIN AGE ENCRYPTED FILE-----";
const ARMOR_END = "-----END AGE ENCRYPTED FILE-----";
const COLUMNS = 64;
/** White space may surround the armor. */
export const MAX_SPACE_BYTES = 1024;

/** Throws an ordinary error if the armor is damaged. */
export async function* unarmored(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  let next: "begin" | "data" | "end" | "nothing" = "begin";
  const decode = (line: string): Buffer[] => {
    if ((next === "begin" || next === "nothing") && line.trim() === "") return [];
    if (next === "begin" && line.trimStart() === ARMOR_BEGIN) next = "data";
    else if ((next === "data" || next === "end") && line.trimEnd() === ARMOR_END) next = "nothing";
    else {
      const bytes = Buffer.from(line, "base64");
      if (next !== "data" || line === "" || line.length > COLUMNS || bytes.toString("base64") !== line)
        throw new Error("its armor has an invalid line");
      if (line.length < COLUMNS || line.endsWith("=")) next = "end";
      return [bytes];
    }
    return [];
  };
  let rest = "";
  for await (const chunk of chunks) {
    const lines = (rest + Buffer.from(chunk).toString("latin1")).split(/\r?\n/);
    rest = lines.pop()!;
    if (rest.length > MAX_SPACE_BYTES) throw new Error("its armor has an invalid line");
    const bytes = Buffer.concat(lines.flatMap(decode));
    if (bytes.length > 0) yield bytes;
  }
  if (rest !== "") decode(rest);
  if ((next as string) !== "nothing") throw new Error("its armor has no last line");
}
