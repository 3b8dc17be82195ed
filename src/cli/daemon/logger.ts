// The server's log on standard error: JSON lines, or readable text on a terminal.
// Rule: in a JSON log, whatever else the process has to say is JSON too.

import { format } from "node:util";
import { type Logger, type LoggerOptions, pino } from "pino";
import { isForeseen, messageOf } from "../../base/thrown.js";
import { CommandFailed, REMOVED_STATUS, UsageError } from "../failures.js";
import { isJsonLog, type LogPlan, logOutput } from "./log-output.js";

/** A line for the log. */
export interface Note {
  readonly level: "info" | "warn";
  readonly text: string;
}

export async function openLogger(plan: LogPlan): Promise<Logger> {
  const logger = await loggerFor(plan);
  logOutput().onDropped = (lines) => logger.warn({ lines }, "dropped log lines that could not be written");
  // Node.js prints warnings from a listener, which may block, and is missing with --no-warnings.
  if (process.listenerCount("warning") > 0) {
    process.removeAllListeners("warning");
    process.on("warning", (warning) => logger.warn({}, `${warning.name}: ${warning.message}`));
  }
  return logger;
}

async function loggerFor(plan: LogPlan): Promise<Logger> {
  if (isJsonLog(plan.logFormat)) {
    const logger = jsonLogger(plan.name, plan.logLevel);
    takeOverOutput(logger, plan.name);
    return logger;
  }
  // Loaded only here, because most servers log JSON.
  const { readableLog } = await import("./readable-log.js");
  const logger = pino(
    optionsOf(plan.name, plan.logLevel),
    readableLog(logOutput(), process.stderr.isTTY === true),
  );
  // Node.js would print it only after the listeners of `exit`, one of which ends the process.
  process.on("uncaughtException", (error) => {
    logger.fatal({ error }, messageOf(error));
    process.exit(1);
  });
  return logger;
}

/** Logs as JSON why the process ends, at any log level, after the warnings among `notes`. Returns the exit status. */
export function logFailure(name: string | undefined, notes: readonly Note[], error: unknown): number {
  const logger = jsonLogger(name, "warn");
  for (const { level, text } of notes) logger[level]({}, text);
  if (error instanceof CommandFailed || error instanceof UsageError) {
    const exitStatus = error instanceof CommandFailed ? error.status : 2;
    logger[exitStatus === REMOVED_STATUS ? "warn" : "fatal"]({ exitStatus }, error.message);
    return exitStatus;
  }
  logger.fatal({ exitStatus: 1, error }, messageOf(error));
  return 1;
}

function optionsOf(name: string | undefined, level: string): LoggerOptions {
  const serialize = (error: unknown) =>
    isForeseen(error)
      ? { type: error.name, code: error.code, message: error.message }
      : pino.stdSerializers.err(error as Error);
  return { level, base: { member: name }, serializers: { error: serialize } };
}

function jsonLogger(name: string | undefined, level: string): Logger {
  const formatters = { level: (label: string) => ({ level: label }) };
  return pino(
    { ...optionsOf(name, level), formatters, timestamp: pino.stdTimeFunctions.isoTime },
    logOutput(),
  );
}

/** Logs what Node.js and packages would print as text. For native code, see `log-output.ts`. */
function takeOverOutput(logger: Logger, name: string): void {
  console.warn = (...parts) => logger.warn({}, format(...parts));
  console.error = (...parts) => logger.error({}, format(...parts));
  process.on("uncaughtException", (error) => process.exit(logFailure(name, [], error)));
}
