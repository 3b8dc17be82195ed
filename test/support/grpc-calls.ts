// Calls a member by path, with the client of grpc-js.
import { Client, credentials, Metadata, type ServiceError } from "@grpc/grpc-js";
import type { MessageCodec } from "../../src/server/etcd/calls/service.js";

export function connect(address: string): Client {
  return new Client(address, credentials.createInsecure(), {
    "grpc.max_receive_message_length": -1,
    "grpc.use_local_subchannel_pool": 1,
  });
}

export interface Failure {
  readonly code: number;
  readonly text: string;
}

export interface CallOptions {
  readonly metadata?: Readonly<Record<string, string>>;
  readonly deadline?: Date;
  readonly onCall?: (cancel: () => void) => void;
}

/** Sends the bytes unchanged. Rejects with a `ServiceError`. */
export function callBytes(
  client: Client,
  path: string,
  request: Uint8Array,
  { metadata = {}, deadline, onCall }: CallOptions = {},
): Promise<Buffer> {
  const headers = new Metadata();
  for (const [key, value] of Object.entries(metadata)) headers.set(key, value);
  return new Promise((resolve, reject) => {
    const call = client.makeUnaryRequest(
      path,
      (bytes: Uint8Array) => Buffer.from(bytes),
      (bytes) => bytes,
      request,
      headers,
      deadline === undefined ? {} : { deadline },
      (error, response) => (error === null ? resolve(response!) : reject(error)),
    );
    onCall?.(() => call.cancel());
  });
}

export async function call<Request, Response>(
  client: Client,
  path: string,
  codecs: readonly [MessageCodec<Request>, MessageCodec<Response>],
  request: Request,
  options?: CallOptions,
): Promise<Response> {
  return codecs[1].decode(await callBytes(client, path, codecs[0].encode(request).finish(), options));
}

/** Returns how a call failed; rejects if it succeeded. */
export async function failureOfCall(outcome: Promise<unknown>): Promise<Failure> {
  try {
    await outcome;
  } catch (error) {
    const { code, details } = error as ServiceError;
    return { code, text: details };
  }
  throw new Error("the call succeeded");
}
