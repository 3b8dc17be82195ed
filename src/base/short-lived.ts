/**
 * Returns `callback`. Use it where each call stores a new function in a property. V8 assumes that a function literal
 * after `object.property =` is a method, and allocates it in the old generation. That is slow, and everything that the
 * function refers to, such as a request and its result, then survives until a full collection.
 */
export function shortLived<Callback extends (...parameters: never[]) => unknown>(
  callback: Callback,
): Callback {
  return callback;
}
