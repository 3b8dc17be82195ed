// What a product needs for an HTTP port of its own, and for its client.

export { HttpConnections } from "../node/network/http-connections.js";
export { NotSent, sendRequest } from "../node/network/http-request.js";
export { httpServerOf, pemOf } from "../node/network/http-server.js";
