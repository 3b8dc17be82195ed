// Explains why a connection to a server failed, and what to do about it.
import { NotHttp2 } from "../../transport/sockets/grpc-channel.js";
import { isOfTls } from "../../transport/tls/handshake-fault.js";
import { Untrusted } from "../api/tls-options.js";

export interface Refusal {
  readonly text: string;
  /** Another attempt would fail in the same way. */
  readonly isLasting: boolean;
  /** Of the system, such as ECONNREFUSED. */
  readonly code?: string;
}

/** `advice`: what to check if the server may have rejected our certificate, or asked for one. */
export function refusalOf(error: NodeJS.ErrnoException, isSecure: boolean, advice: string): Refusal {
  const { code = "", message } = error;
  const isOther = error instanceof NotHttp2;
  const lasting = (text: string): Refusal => ({ text, isLasting: true });
  if (error instanceof Untrusted) return lasting(message);
  if (!isSecure) {
    return isOther
      ? lasting(`${message}; if it uses TLS, use https:// in the endpoint`)
      : { text: message, isLasting: false, code };
  }
  if (/wrong version number|packet length|before secure TLS/.test(message)) {
    return lasting("the server does not seem to use TLS; if so, use http:// in the endpoint");
  }
  const isClosed = code === "ECONNRESET" || code === "EPIPE" || isOther;
  if (!isClosed && !(isOfTls(code) && message.includes(" alert "))) {
    return { text: message, isLasting: isOfTls(code), code };
  }
  return lasting(`the server closed the connection; ${advice}`);
}
