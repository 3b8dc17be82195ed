// `synod serve`: parses its flags, and checks them before anything runs.

import { Command } from "commander";
import { isLoopback } from "../../../base/host-port.js";
import { joinRecipients } from "../../daemon/backup-settings.js";
import { earlyLogFormat, isJsonLog } from "../../daemon/log-output.js";
import type { Note } from "../../daemon/logger.js";
import type { AllSettings } from "../../daemon/settings.js";
import { unusedCertificates } from "../../daemon/tls-plan.js";
import { isWildcard } from "../../daemon/urls.js";
import { explained } from "../../failures.js";
import { CLIENT_SETTINGS, type Environment, strayVariables } from "../../variables.js";
import { planDiscovery, usesDiscovery } from "./discovery-start.js";
import { ETCD_SETTINGS, isSwitch } from "./etcd-settings.js";
import { judgeForeign, throwRefusals } from "./foreign-settings.js";
import { laterStart, storedFor } from "./later-start.js";
import { chooseSettings } from "./legacy/choose-settings.js";
import { type Peek, peekOnce } from "./peek.js";
import { checkMachine } from "./preflight.js";
import { planServe, type ServePlan } from "./serve-plan.js";
import { SETTINGS, type Settings } from "./settings.js";
import { type GatheredSettings, gatherSettings, SERVER_SETTINGS } from "./settings-sources.js";

const SERVE_HELP = `
Without options, it runs a single-member cluster on localhost. Every option can also be set with an environment
variable (SYNOD_DATA_DIR for --data-dir) or in the YAML file named by --config-file (data-dir: ...). Options
override variables, and variables override the file. etcd's variables (ETCD_DATA_DIR) and its other settings
are accepted too; docs/etcd-server/differences.md in the Synod package describes how they are handled.

SIGTERM and SIGINT shut the member down gracefully: it finishes the requests in progress and hands over
leadership. A second SIGINT stops it immediately. Closing the terminal (SIGHUP) also shuts it down, unless its
output goes elsewhere, as with nohup. https:// URLs need certificates.
See TLS in docs/etcd-server/configuration.md.`;

/** The headings of the help. A setting is under the last one that matches its name. */
const GROUPS: readonly (readonly [heading: string, names: RegExp])[] = [
  ["General:", /./],
  [
    "Cluster:",
    /^(initial|quorum|witness|discover|cluster|replace|heartbeat|election|leader|listen-peer|peer)/,
  ],
  ["Clients:", /client.*urls|^(listen-metrics|enable|grpc|watch)/],
  ["Limits:", /^(max|quota)-/],
  ["History and backups:", /^(auto-compaction|backup)-/],
  ["Users:", /^(auth|bcrypt|audit)-/],
  ["TLS for clients:", /^(cert|key|trusted|client-(cert|crl)|auto-tls)/],
  ["TLS between members:", /^peer-.*(cert|key|ca-|crl|san-|tls|plaintext|secret)/],
  ["TLS in general:", /^(tls|cipher)-/],
];

const groupOf = ({ name }: { readonly name: string }): number =>
  GROUPS.map(([, names]) => names.test(name)).lastIndexOf(true);

export function serveCommand(): Command {
  const command = new Command("serve").usage("[options]");
  command.optionsGroup(GROUPS[0]![0]).helpOption(true);
  command.option("--config-file <file>", "YAML or JSON file with these settings");
  for (const setting of [...SETTINGS].sort((a, b) => groupOf(a) - groupOf(b))) {
    const { name, placeholder, description, standard } = setting;
    const suffix = standard === "" ? "" : ` (default: ${standard})`;
    const value = "isSwitch" in setting ? `[${placeholder}]` : `<${placeholder}>`;
    command.optionsGroup(GROUPS[groupOf(setting)]![0]).option(`--${name} ${value}`, description + suffix);
  }
  command.options.find(({ long }) => long === "--backup-recipient")!.argParser<string>(joinRecipients);
  for (const [name, setting] of ETCD_SETTINGS) {
    const value = isSwitch(setting) ? "[value]" : "<value>";
    command.addOption(command.createOption(`--${name} ${value}`).hideHelp());
  }
  command.addHelpText("after", SERVE_HELP);
  return command.action(() => serve(givenFlags(command), process.env));
}

async function serve(flags: ReadonlyMap<string, string>, environment: Environment): Promise<void> {
  const notes = strayNotes(environment);
  // An error can come at any step, so these follow what is known.
  let format = earlyLogFormat(flags.get("log-format"), environment);
  let name: string | undefined;
  // These two are loaded only here, so that client commands start fast.
  const { logFailure, openLogger } = await import("../../daemon/logger.js");
  try {
    const gathered = gatherSettings(flags, environment);
    format = gathered.now.get("log-format")?.text ?? null;
    const plan = await planOf(gathered, notes);
    ({ logFormat: format, name } = plan);
    const logger = await openLogger(plan);
    await checkMachine(plan);
    const { runMember } = await import("./run-member.js");
    await runMember(plan, logger, notes.splice(0));
  } catch (error) {
    // One of the notes that were not logged yet may explain the error.
    if (isJsonLog(format)) {
      process.exitCode = logFailure(name, notes, explained(error));
      return;
    }
    for (const { level, text } of notes) if (level === "warn") console.error(`Warning: ${text}`);
    throw error;
  }
}

/** Adds what should be logged to `notes`. */
export async function planOf(gathered: GatheredSettings, notes: Note[]): Promise<ServePlan> {
  if (gathered.warning !== null) notes.push({ level: "warn", text: gathered.warning });
  const peek = peekOnce();
  const discovers = usesDiscovery(gathered.now);
  const { settings, note } = discovers
    ? { settings: gathered.now, note: null }
    : await chooseSettings(gathered, peek);
  const judgement = judgeForeign(settings);
  notes.push(...judgement.notes);
  if (note !== null) notes.push(note);
  throwRefusals(judgement.refusals);
  const { plan, warnings } = discovers
    ? { plan: await planDiscovery(settings, peek), warnings: [] }
    : await planListed(settings, peek);
  notes.push(
    ...[...warnings, ...shortcomingsOf(plan, settings)].map((text): Note => ({ level: "warn", text })),
  );
  return plan;
}

async function planListed(
  given: AllSettings,
  peek: Peek,
): Promise<{ plan: ServePlan; warnings: readonly string[] }> {
  const { later, warnings, ...urlNews } = laterStart(given, await storedFor(given, peek));
  return { plan: { ...planServe(given, later), ...urlNews }, warnings };
}

/** Warnings about settings that are not fully supported, or that will probably not work as intended. */
function shortcomingsOf(plan: ServePlan, settings: Settings): string[] {
  const texts: string[] = [];
  const size = settings.get("max-request-bytes");
  if (size !== undefined && Number(size.text) > plan.maxRequestBytes) {
    texts.push(
      `${size.source} is ${size.text}, but requests over ${plan.maxRequestBytes} bytes are always refused`,
    );
  }
  texts.push(...unusedCertificates(settings, plan.tls));
  const open = [
    ...plan.listenClientUrls,
    ...plan.listenHttpUrls,
    ...(plan.tls.peers === null ? [plan.listenPeerUrl, ...plan.otherListenPeerUrls] : []),
  ].filter((one) => !one.isSecure && !isLoopback(one));
  if (open.length > 0) {
    const urls = open.map(({ text }) => text).join(" and ");
    texts.push(`${urls} without TLS: anyone who can connect can read and change all data`);
  }
  const url = plan.advertiseClientUrls.find(isWildcard);
  if (url !== undefined) {
    texts.push(
      `--advertise-client-urls contains ${url.text}, which clients on other machines cannot connect to`,
    );
  }
  return texts;
}

function strayNotes(environment: Environment): Note[] {
  const strays = [
    ...strayVariables(environment, "SYNOD_", [...SERVER_SETTINGS, ...CLIENT_SETTINGS]),
    ...strayVariables(environment, "ETCD_", SERVER_SETTINGS),
  ];
  return strays.map(({ name, similar }) => {
    const hint = similar === null ? "" : `; did you mean ${similar}?`;
    return {
      level: "warn",
      text: `ignoring the environment variable ${name}, which is not a known setting${hint}`,
    };
  });
}

function givenFlags(command: Command): Map<string, string> {
  const given = command.options.filter(
    (option) => command.getOptionValue(option.attributeName()) !== undefined,
  );
  return new Map(
    given.map((option) => [option.long!.slice(2), String(command.getOptionValue(option.attributeName()))]),
  );
}
