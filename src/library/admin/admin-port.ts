// Ties the admin port to the life of its replica. It opens at once, so that probes get answers while the replica waits
// for the others; and a replica whose port cannot be opened stops, because nobody could operate it.
import { type CancelSignal, untilCanceled } from "../../base/cancel.js";
import { Unavailable } from "../replica/calls/errors.js";
import type { CheckedAdmin } from "./admin-options.js";
import type { AdminControl, Administered } from "./administered.js";
import { listenForAdmin } from "./listener.js";

/** Returns `administered.control`, with the port as a part of its start and its end. */
export function withAdminPort<Control extends AdminControl>(
  options: CheckedAdmin | null,
  administered: Administered<Control>,
): Control {
  const { control } = administered;
  if (options === null) return control;
  let isClosing = false;
  /** Why the port could not be opened. */
  let failure: Error | null = null;
  let isOpening = true;
  const opening = listenForAdmin(options, administered, () => isClosing)
    .catch((error: Error) => {
      if (!isClosing) failure = error;
      return null;
    })
    .finally(() => {
      isOpening = false;
    });
  const closePort = async (): Promise<void> => {
    isClosing = true;
    await (await opening)?.close();
  };
  const crashed = new Promise<Error>((resolve) => {
    // A program exits when it hears of this, and the admin who has removed this replica still needs the answer.
    void control.crashed.then((error) => closePort().finally(() => resolve(error)));
    void opening.then(async () => {
      if (failure === null) return;
      administered.logger?.error({ error: failure }, `the replica has stopped: ${failure.message}`);
      // The port is the failure to report. A later `close` still rejects if this one does.
      await Promise.allSettled([control.close()]);
      resolve(failure);
    });
  });
  const withPort = async (ofReplica: Promise<void>, signal?: CancelSignal): Promise<void> => {
    await ofReplica.catch((error: unknown) => Promise.reject(failure ?? error));
    if (isOpening && signal)
      await untilCanceled(opening, signal).catch((cause: unknown) => {
        throw new Unavailable("the replica is not ready yet: its admin port is not open", { cause });
      });
    await opening;
    if (failure !== null) throw failure;
  };
  return {
    ...control,
    crashed,
    started: () => withPort(control.started()),
    ready: (given) => withPort(control.ready(given), given?.signal),
    async close() {
      await Promise.all([closePort(), control.close()]);
    },
  };
}
