// Gives watches and locks the connection of a client command.
import { RemoteStore } from "../../../client/store/remote-store.js";
import { WatchStream } from "../../../client/store/watch-stream.js";
import type { Connection } from "./connection.js";
import type { ClientFlags } from "./session.js";

export function storeOf({ calls }: Connection, { commandTimeout }: ClientFlags): RemoteStore {
  const watches = new WatchStream(calls);
  return new RemoteStore({ calls, watches, timeoutMs: commandTimeout, namespace: new Uint8Array(0) });
}
