// What a product needs for an HTTP port of its own, and for its client.

export { NotSent, sendRequest } from "../node/network/http-request.js";
export { closerOf, httpServerOf, pemOf } from "../node/network/http-server.js";
