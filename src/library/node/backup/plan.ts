// What scheduled backups are made of: their settings, their cluster, and the format of their files.

import type { PlatformSignal } from "../../../base/cancel.js";
import type { StateSnapshot } from "../../replica/status.js";
import type { CredentialsProvider } from "../s3/credentials-option.js";
import type { Ledger } from "./ownership.js";

export interface BackupPlan {
  /** A path, or an `s3://` URL. */
  readonly directory: string;
  readonly intervalMs: number;
  readonly keep: number;
  /** Milliseconds between the pieces of the archive. Without it, the log is not archived. */
  readonly logEveryMs?: number | undefined;
  /** The size at which a piece is cut. Only the searches change it. */
  readonly pieceBytes?: number | undefined;
  /** Public keys of age. Without any, backups are not encrypted. */
  readonly recipients?: readonly string[];
  readonly credentials?: CredentialsProvider | undefined;
}

export interface BackupOwner {
  readonly clusterId: string;
  /** Of the first members. A cluster that is formed again after losing all its disks has the same id, but not these. */
  readonly diskIds: readonly string[];
  readonly replica: number;
  /** Empty if the program has storage of its own. */
  readonly dataDir: string;
  readonly ledger: Ledger;
}

/** The files of the server and of the library differ. */
export interface BackupFormat {
  piecesOf(snapshot: StateSnapshot): AsyncIterable<Uint8Array>;
  /** Rejects unless the file is intact. Resolves with facts for the log. */
  check(path: string, signal: PlatformSignal): Promise<object>;
}

export type TakeSnapshot = () => Promise<StateSnapshot>;

/** Gets a backup that has just been verified, with the slot of its state. */
export type OnStored = (name: string, slot: number) => Promise<void>;
