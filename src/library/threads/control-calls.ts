// What the program's thread and that of a replica offer each other, whatever the product is.
import type { StoreCredentials } from "../node/s3/credentials-option.js";
import type { Logger, ReplicaEvents, StateSnapshot } from "../replica/status.js";
import type { StoreOption } from "./lent-credentials.js";
import type { SentError } from "./sent-error.js";

export type SnapshotFacts = Omit<StateSnapshot, "pieces" | "lentPieces">;

/** The replica's thread offers these. The caller chooses each `id`, to refer to the call later. */
export interface ControlCalls {
  call(method: string, values: unknown[]): Promise<unknown>;
  ready(id: number): Promise<void>;
  abort(id: number): void;
  snapshot(id: number, options: unknown): Promise<SnapshotFacts>;
  /** Pieces are read only as fast as the program asks for them. */
  piece(id: number, step: "next" | "return"): Promise<Uint8Array | undefined>;
}

/** An `error` among the fields is a `SentError`. */
export type Notice =
  | { readonly kind: "event"; readonly name: keyof ReplicaEvents; readonly fields: object }
  | { readonly kind: "log"; readonly level: keyof Logger; readonly fields: object; readonly text: string }
  | { readonly kind: "warning"; readonly text: string };

export interface Update {
  /** `Readings` as JSON, which is parsed only if the program asks, and then gives it objects of its own. */
  readonly readings: string;
  readonly notices: readonly Notice[];
  /** How many further notices there were, which the program was too busy to take. */
  readonly dropped: number;
}

/** The program's thread offers these. */
export interface ProgramCalls {
  update(update: Update): void;
  crashed(error: SentError): void;
  credentials(option: StoreOption): Promise<StoreCredentials>;
}
