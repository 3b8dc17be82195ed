// The error for a certificate, key or revocation list of this replica.
import { shareErrors } from "../../base/shared-errors.js";

/** A certificate, key or revocation list cannot be used. The message names the file and says what to do. */
export class CertificateError extends Error {
  override readonly name = "CertificateError";
  readonly code = "CERTIFICATE";
}

shareErrors("transport", { CertificateError });
