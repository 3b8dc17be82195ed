/**
 * Returns `callback`. Use it to store a function in a property on the path of every call. V8 takes a function that is
 * written right after `object.property =` for a method, and allocates it in the old generation. That is slow, and
 * everything that the function refers to, such as a request and its result, then survives until a full collection.
 */
export function shortLived<Callback extends (...parameters: never[]) => unknown>(
  callback: Callback,
): Callback {
  return callback;
}
