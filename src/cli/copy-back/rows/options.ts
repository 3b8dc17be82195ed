// Which rows to copy, and how. The command's help explains the flags of the same names.
import type { CopyOptions } from "../options.js";

export interface RowOptions extends CopyOptions {
  readonly tables: readonly string[];
  readonly where?: string | undefined;
  readonly triggers?: boolean | undefined;
  readonly trustIds?: readonly string[] | undefined;
  /** The most rows that one statement handles. Tests make it tiny. */
  readonly pageRows?: number;
}
