// Reads values from the answers of S3 and STS. The elements that we need have only text, so this takes no parser.

const ENTITIES: Readonly<Record<string, string>> = { amp: "&", lt: "<", gt: ">", quot: '"', apos: "'" };

/** The text of every element with this name. */
export function textsOf(xml: string, name: string): string[] {
  return [...xml.matchAll(new RegExp(`<${name}>([^<]*)</${name}>`, "g"))].map(([, text]) =>
    text!.replace(/&(?:#(x[\da-f]{1,5}|\d{1,6})|(\w+));/gi, (all, number?: string, word = "") =>
      number === undefined ? (ENTITIES[word] ?? all) : String.fromCodePoint(Number(`0${number}`)),
    ),
  );
}
