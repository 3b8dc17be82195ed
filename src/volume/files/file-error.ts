// The refusals that a program gets from a volume, by their names in POSIX.

export type FileErrorCode =
  | "ENOENT"
  | "EEXIST"
  | "ENOTEMPTY"
  | "ENAMETOOLONG"
  | "EFBIG"
  | "ENOSPC"
  | "EINVAL"
  | "ENOSYS"
  | "EPROTO"
  | "EOPNOTSUPP";

/** The operation has changed nothing. */
export class FileError extends Error {
  readonly code: FileErrorCode;

  constructor(code: FileErrorCode) {
    super(code);
    this.code = code;
  }
}
