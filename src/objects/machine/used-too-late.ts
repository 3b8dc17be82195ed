// The error in the fault about code that goes on after its command. Its stack shows the line in the program.
import { describeId } from "./ids.js";

export class UsedTooLate extends Error {
  override readonly name = "UsedTooLate";
  readonly code = "USED_TOO_LATE";

  /** `id` is null if the object is not known. */
  constructor(id: string | null, what: string) {
    const object = id === null ? "an object" : describeId(id);
    super(
      `${what} has had no effect, because the command of ${object} had already ended: a command must not go on after an await or in a timer, so put that work into an effect`,
    );
  }
}
