// The client on Node.js. It has a file of its own, so that the public declarations need none of Node.js.
import type { Client, ConnectOptions } from "./api/client.js";
import { connectOn } from "./assemble-client.js";
import { NODE_HOST } from "./connection/node-host.js";

/**
 * Returns a client. It connects when it is first used, and keeps the process running until `close` is called. Throws
 * `InvalidArgument` for invalid options.
 *
 * @example
 * ```ts
 * import { connect } from "synod/client";
 *
 * const client = connect({ endpoints: ["10.0.0.1:2379", "10.0.0.2:2379", "10.0.0.3:2379"] });
 * await client.put("greeting", "hello");
 * console.log((await client.get("greeting"))?.value); // hello
 * await client.close();
 * ```
 */
export function connect(options: ConnectOptions): Client {
  return connectOn(NODE_HOST, options);
}
