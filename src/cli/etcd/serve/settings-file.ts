// Reads the --config-file, which is YAML (or JSON, a subset of it) with one entry per setting. Rule: values are taken
// as written. YAML would read 0123, 1.10 and 767e04 as numbers, which are written differently.
import { readFileSync } from "node:fs";
import { type Document, parseDocument, visit } from "yaml";
import { causeAndWayOut } from "../../../library/node/directory/file-errors.js";
import { CommandFailed, UsageError } from "../../failures.js";
import { parseBoolean } from "../../format/go-boolean.js";

/** The sections of etcd's configuration file, with the setting for each of their keys. */
export const TLS_SECTIONS: ReadonlyMap<string, Readonly<Record<string, string>>> = new Map([
  [
    "client-transport-security",
    {
      "cert-file": "cert-file",
      "key-file": "key-file",
      "client-cert-file": "client-cert-file",
      "client-key-file": "client-key-file",
      "client-cert-auth": "client-cert-auth",
      "trusted-ca-file": "trusted-ca-file",
      "auto-tls": "auto-tls",
      "allowed-hostname": "client-cert-allowed-hostname",
    },
  ],
  [
    "peer-transport-security",
    {
      "cert-file": "peer-cert-file",
      "key-file": "peer-key-file",
      "client-cert-file": "peer-client-cert-file",
      "client-key-file": "peer-client-key-file",
      "client-cert-auth": "peer-client-cert-auth",
      "trusted-ca-file": "peer-trusted-ca-file",
      "auto-tls": "peer-auto-tls",
      "allowed-cn": "peer-cert-allowed-cn",
      "allowed-hostname": "peer-cert-allowed-hostname",
      "skip-client-san-verification": "peer-skip-client-san-verification",
    },
  ],
]);

export interface FileValue {
  /** Lists are joined with commas. */
  readonly text: string;
  /** The same text, but with plain numbers formatted by JavaScript, which is how version 0.1.0 read it. */
  readonly asNumber: string;
  /** Its location in the file: the key, or `cert-file of peer-transport-security`. */
  readonly place: string;
}

/** Returns settings that have a value, by name. Throws `CommandFailed` or `UsageError`. */
export function readSettingsFile(path: string): Map<string, FileValue> {
  const document = parseDocument(textOf(path), { merge: true });
  const withNumbers = contentOf(document, path);
  visit(document, {
    Scalar: (place, scalar) => {
      if (place === "key" || scalar.value === null || typeof scalar.value === "string") return;
      scalar.value = scalar.source;
    },
  });
  const values = new Map<string, FileValue>();
  const take = (name: string, place: string, value: unknown, withNumber: unknown): void => {
    const source = `${place} in ${path}`;
    const text = textOfValue(value, source);
    if (text !== "") values.set(name, { text, asNumber: textOfValue(withNumber, source), place });
  };
  for (const [key, value] of Object.entries(contentOf(document, path))) {
    const section = TLS_SECTIONS.get(key);
    if (section === undefined || !isMap(value)) take(key, key, value, withNumbers[key]);
    else
      for (const [part, inner] of Object.entries(value))
        take(section[part] ?? `${key}.${part}`, `${part} of ${key}`, inner, inner);
  }
  return values;
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function contentOf(document: Document.Parsed, path: string): Readonly<Record<string, unknown>> {
  let content: unknown;
  try {
    const [fault] = document.errors;
    if (fault !== undefined) throw fault;
    content = document.toJS();
  } catch (error) {
    throw new UsageError(`--config-file ${path} ${faultOf(document, error as Error)}`);
  }
  if (content === null || content === undefined) return {};
  if (isMap(content)) return content;
  throw new UsageError(`--config-file ${path}: it must contain settings in the form \`name: value\``);
}

function whyNot(error: NodeJS.ErrnoException, path: string): string {
  if (error.code === "ENOENT") return "no such file; correct the path";
  return error.code === "EISDIR" ? "it is a directory; specify a file" : causeAndWayOut(error, path, false);
}

/** Uses the parser's message only if it helps somebody who writes a settings file. */
function faultOf({ errors }: Document.Parsed, error: Error): string {
  const [fault] = errors;
  const line = fault?.linePos?.[0].line;
  if (fault?.code === "MULTIPLE_DOCS") {
    return `contains more than one YAML document; put all settings in one, and remove the --- in line ${line}`;
  }
  if (fault?.code === "DUPLICATE_KEY") return `has a duplicate setting in line ${line}`;
  return `is not valid YAML: ${error.message.split("\n", 1)[0]?.replace(/:$/, "")}`;
}

function textOf(path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new CommandFailed(
      `--config-file ${path} cannot be read: ${whyNot(error as NodeJS.ErrnoException, path)}`,
    );
  }
  // UTF-16 may lack its byte order mark, but YAML never contains zero bytes.
  const isUtf16 = /^(?:\xff\xfe|\xfe\xff)/.test(bytes.toString("latin1", 0, 2)) || bytes.includes(0);
  // A lone carriage return ends a line in YAML, but the parser does not support that.
  if (!isUtf16) return bytes.toString("utf8").replace(/\r\n?/g, "\n");
  throw new UsageError(`--config-file ${path} is encoded as UTF-16; save it as UTF-8`);
}

/** Returns an empty text for empty values, such as sections of etcd's sample file whose keys have no values. */
function textOfValue(value: unknown, source: string): string {
  if (value === null || value === undefined) return "";
  if (Array.isArray(value)) return value.map((part) => textOfValue(part, source)).join(",");
  if (typeof value === "object") {
    const parts = Object.values(value).map((part) => textOfValue(part, source));
    return parts.every((part) => part === "" || parseBoolean(part) === false) ? "" : JSON.stringify(value);
  }
  const text = String(value);
  if (!text.includes("\uFFFD")) return text;
  throw new UsageError(`${source}: the file is not valid UTF-8; save it as UTF-8`);
}
