// Failures of an object store. Rule: no message has a credential, so of an answer only its code is repeated.

export class StoreError extends Error {
  override readonly name = "StoreError";
  /** The store's code, such as `NoSuchKey`, or the system's. */
  readonly code: string;
  /** Whether the same request may succeed later. */
  readonly isTransient: boolean;

  constructor(message: string, code = "BadSettings", isTransient = false) {
    super(message);
    this.code = code;
    this.isTransient = isTransient;
  }
}
