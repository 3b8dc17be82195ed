// Reads a CSV file as text. Rule: an encoding is never guessed, because a wrong guess would store wrong names.
import { TextDecoder } from "node:util";
import { chunksOf } from "../../../../library/node/backup/local-files.js";
import { fileErrorIn, fileSentence } from "../../../../library/node/directory/file-errors.js";
import { ShellError } from "../answers.js";

const BYTE_ORDER_MARKS = { "utf-8": "efbbbf", "utf-16le": "fffe", "utf-16be": "feff" };
/** How the files of Excel and LibreOffice begin. */
const WORKBOOKS = ["504b0304", "d0cf11e0"];

/** Throws a `ShellError`. */
export async function* textOf(file: string, encoding = "utf-8"): AsyncGenerator<string> {
  let decoder: TextDecoder | undefined;
  try {
    for await (const chunk of chunksOf(file)) {
      decoder ??= decoderFor(file, chunk, encoding);
      yield decode(file, decoder, chunk);
    }
    if (decoder !== undefined) yield decode(file, decoder);
  } catch (error) {
    const ofFile = fileErrorIn(error);
    if (ofFile?.code === "EISDIR") throw new ShellError(`${file} is a directory: name a CSV file`);
    throw ofFile === null ? error : new ShellError(fileSentence(ofFile, file));
  }
}

function decoderFor(file: string, head: Uint8Array, given: string): TextDecoder {
  const start = Buffer.from(head.subarray(0, 4)).toString("hex");
  if (WORKBOOKS.includes(start))
    throw new ShellError(`${file} is a workbook or an archive: save the sheet as CSV`);
  const marked = Object.entries(BYTE_ORDER_MARKS).find(([, mark]) => start.startsWith(mark));
  try {
    return new TextDecoder(marked?.[0] ?? given, { fatal: true });
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    throw new ShellError(`unknown encoding ${given}: use a name such as windows-1252, shift_jis or utf-16le`);
  }
}

function decode(file: string, decoder: TextDecoder, chunk?: Uint8Array): string {
  try {
    const text = decoder.decode(chunk, { stream: chunk !== undefined });
    if (!text.includes("\0")) return text;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  throw new ShellError(
    `${file} is not valid ${decoder.encoding.toUpperCase()} text: save it as "CSV UTF-8", or name its encoding, as in --encoding windows-1252 or --encoding utf-16le`,
  );
}
