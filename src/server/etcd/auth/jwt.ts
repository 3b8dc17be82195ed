// JSON Web Tokens with etcd's claims, signed with a key from the operator. Loaded only if they are used.

import { createPrivateKey, createPublicKey, type KeyObject } from "node:crypto";
import { decodeJwt, errors, jwtVerify, SignJWT } from "jose";
import { GrpcCode, GrpcError } from "../../../transport/grpc/codes.js";
import { asUtf8 } from "../../../transport/tls/as-utf8.js";
import type { TokenFormat } from "./tokens.js";

export interface JwtKeys {
  /** Such as RS256. */
  readonly method: string;
  /** Without it, tokens must come from elsewhere. */
  readonly signing: KeyObject | Uint8Array | null;
  readonly verifying: KeyObject | Uint8Array;
}

/** Takes the contents of the key files, at least one. Rejects if they do not suit the method or each other. */
export async function jwtKeysOf(method: string, privateKey?: Buffer, publicKey?: Buffer): Promise<JwtKeys> {
  if (method.startsWith("HS")) {
    if (!privateKey?.length) throw new Error(`${method} needs priv-key, a file with the secret`);
    return { method, signing: privateKey, verifying: privateKey };
  }
  const signing = privateKey === undefined ? null : createPrivateKey(asUtf8(privateKey));
  const verifying = createPublicKey(publicKey === undefined ? signing! : asUtf8(publicKey));
  if (signing !== null && !createPublicKey(signing).equals(verifying)) {
    throw new Error("pub-key does not belong to priv-key");
  }
  // The library checks the key before the signature.
  const unsigned = `${Buffer.from(JSON.stringify({ alg: method })).toString("base64url")}.e30.`;
  await jwtVerify(unsigned, verifying).catch((error: unknown) => {
    if (!(error instanceof errors.JWSSignatureVerificationFailed)) throw error;
  });
  return { method, signing, verifying };
}

/** Tokens from here name their cluster, so that they do not work in another one with the same key. */
export function jwtTokens(
  { method, signing, verifying }: JwtKeys,
  cluster: string,
  ttlMs: number,
): TokenFormat {
  return {
    extensionMs: 0,
    async sign({ name }, revision, now) {
      if (signing === null) {
        throw new GrpcError(GrpcCode.unknown, "auth: token signing attempted with verify-only key");
      }
      const exp = Math.ceil((now + ttlMs) / 1000);
      return new SignJWT({ username: name, revision, exp, cluster })
        .setProtectedHeader({ alg: method, typ: "JWT" })
        .sign(signing);
    },
    async verify(token, now) {
      const options = { algorithms: [method], requiredClaims: ["exp"], currentDate: new Date(now) };
      const claims = (await jwtVerify(token, verifying, options).catch(ifInvalid))?.payload;
      if (typeof claims?.username !== "string" || (claims.cluster ?? cluster) !== cluster) return null;
      const revision = revisionIn(claims);
      return revision === 0 ? null : { name: claims.username, revision, expiresAt: claims.exp! * 1000 };
    },
    revisionOf(token) {
      try {
        return revisionIn(decodeJwt(token));
      } catch (error) {
        return ifInvalid(error) ?? 0;
      }
    },
  };
}

function revisionIn({ revision }: Record<string, unknown>): number {
  if (typeof revision !== "number" || revision < 1) return 0;
  return Math.min(Math.floor(revision), Number.MAX_SAFE_INTEGER);
}

function ifInvalid(error: unknown): null {
  if (error instanceof errors.JOSEError) return null;
  throw error;
}
