// Runs the steps through etcd's Go client, in the program test/go/objects.
import { buildGoProgram } from "../../../test/support/go-programs.js";
import { start } from "../../../test/support/process.js";
import { PAGE_SIZE, PREFIX, type StartLoad, type StepOutcome, VALUE_BYTES, WRITERS } from "./steps.js";

let program: string | undefined;

/** Builds it when it is first needed. Throws an `Error` if that fails. */
export function goLoadProgram(): string {
  program ??= buildGoProgram("./objects", "objects");
  return program;
}

export const startGoLoad: StartLoad = async (endpoint, { objects, seconds }) => {
  const args = [
    ...[`-endpoint=${endpoint}`, `-prefix=${PREFIX}`, `-objects=${objects}`, `-value-bytes=${VALUE_BYTES}`],
    ...[`-writers=${WRITERS}`, `-page-size=${PAGE_SIZE}`, `-duration=${seconds}s`],
  ];
  let answer: (outcome: StepOutcome) => void = () => {};
  const onLine = (line: string): void => {
    if (line.startsWith("{")) answer(JSON.parse(line));
  };
  const running = start(goLoadProgram(), args, { input: "", onLine });
  return {
    pids: [running.pid],
    run: (step) =>
      new Promise((resolve, reject) => {
        answer = resolve;
        void running.ended.then(() => reject(new Error(`the Go client has ended: ${running.lines.at(-1)}`)));
        running.process.stdin!.write(`${step}\n`);
      }),
    close: () => running.stop(),
  };
};
