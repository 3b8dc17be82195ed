// A client command that is printed as the next step. It reaches the cluster in the same way as the one that prints it.
import { synodCommand } from "../../../base/shell-words.js";
import { type ClientFlags, STANDARD_ENDPOINT } from "./session.js";
import { splitUser } from "./user-flags.js";

/** `subject`: a member's ID or name, if the command takes one. */
export function nextCommand(
  flags: ClientFlags,
  command: string,
  subject: bigint | string | null = null,
  more: readonly string[] = [],
): string {
  const endpoints = flags.endpoints.join(",");
  const connection = {
    endpoints: endpoints === STANDARD_ENDPOINT ? undefined : endpoints,
    cacert: flags.cacert,
    cert: flags.cert,
    key: flags.key,
    // Without the password, which the command then asks for.
    user: flags.user && (flags.password ? flags.user : splitUser(flags.user).name),
    "insecure-skip-tls-verify": flags.insecureSkipTlsVerify,
    "insecure-transport": flags.insecureTransport,
  };
  const given = Object.entries(connection).flatMap(([name, value]) =>
    value === undefined ? [] : [`--${name}=${value}`],
  );
  const word = typeof subject === "bigint" ? subject.toString(16) : subject;
  return synodCommand(command, word, [...more, ...given]);
}

/** An error text, followed by a line for each hint. */
export function withHints(text: string, hints: readonly string[]): string {
  return [text, ...hints].join("\nHint: ");
}
