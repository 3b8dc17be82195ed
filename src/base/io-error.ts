// I/O errors (EIO), such as an unreadable sector. Trying again may help.
import { isError } from "./thrown.js";

export function ioError(message: string): Error {
  return Object.assign(new Error(`EIO: i/o error, ${message}`), { code: "EIO" });
}

export function isIoError(error: unknown): boolean {
  return isError(error) && "code" in error && error.code === "EIO";
}

/** The number of attempts, without a pause. The cause may be a cable or a controller. */
export const READ_TRIES = 3;

/** Calls `read` until it succeeds. Rejects if the last attempt fails, or at once for any error other than EIO. */
export async function readAgain<T>(read: () => Promise<T>): Promise<T> {
  for (let left = READ_TRIES; ; left -= 1) {
    try {
      return await read();
    } catch (error) {
      if (left <= 1 || !isIoError(error)) throw error;
    }
  }
}
