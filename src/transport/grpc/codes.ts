// How gRPC calls end: the status codes, and the error that carries one.

export const GrpcCode = {
  ok: 0,
  canceled: 1,
  unknown: 2,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  resourceExhausted: 8,
  failedPrecondition: 9,
  aborted: 10,
  outOfRange: 11,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  dataLoss: 15,
  unauthenticated: 16,
} as const;

/** The error that a client receives for a failed call. */
export class GrpcError extends Error {
  override readonly name = "GrpcError";
  readonly code: number;
  /** The server is certain not to have seen the call, so that it can be repeated. */
  readonly isUnseen: boolean;

  constructor(code: number, text: string, isUnseen = false) {
    super(text);
    this.code = code;
    this.isUnseen = isUnseen;
  }
}
