// The options that change how SQL is compiled or run. Every engine of a replica is made with the same record.

export interface EngineSettings {
  readonly doubleQuotedText: boolean;
}

export const DEFAULT_SETTINGS: EngineSettings = { doubleQuotedText: false };

/** The quotes that may enclose a value, which logs and listings must hide. */
export function quotesOfValues(settings: EngineSettings): string {
  return settings.doubleQuotedText ? `'"` : "'";
}
