// TLS versions and cipher suites, with the names that Go, and therefore etcd, uses.
import { DEFAULT_CIPHERS, type SecureContextOptions, type SecureVersion } from "node:tls";

const VERSIONS: Readonly<Record<string, SecureVersion>> = { "TLS1.2": "TLSv1.2", "TLS1.3": "TLSv1.3" };

/** OpenSSL's names for the cipher suites of TLS 1.2. */
const SUITES: Readonly<Record<string, string>> = {
  TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256: "ECDHE-ECDSA-AES128-GCM-SHA256",
  TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384: "ECDHE-ECDSA-AES256-GCM-SHA384",
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-ECDSA-CHACHA20-POLY1305",
  TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: "ECDHE-RSA-AES128-GCM-SHA256",
  TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384: "ECDHE-RSA-AES256-GCM-SHA384",
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256: "ECDHE-RSA-CHACHA20-POLY1305",
  // Older names that Go still accepts.
  TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305: "ECDHE-ECDSA-CHACHA20-POLY1305",
  TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305: "ECDHE-RSA-CHACHA20-POLY1305",
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256: "ECDHE-ECDSA-AES128-SHA256",
  TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA: "ECDHE-ECDSA-AES128-SHA",
  TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA: "ECDHE-ECDSA-AES256-SHA",
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256: "ECDHE-RSA-AES128-SHA256",
  TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA: "ECDHE-RSA-AES128-SHA",
  TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA: "ECDHE-RSA-AES256-SHA",
  TLS_RSA_WITH_AES_128_GCM_SHA256: "AES128-GCM-SHA256",
  TLS_RSA_WITH_AES_256_GCM_SHA384: "AES256-GCM-SHA384",
  TLS_RSA_WITH_AES_128_CBC_SHA256: "AES128-SHA256",
  TLS_RSA_WITH_AES_128_CBC_SHA: "AES128-SHA",
  TLS_RSA_WITH_AES_256_CBC_SHA: "AES256-SHA",
};

/** OpenSSL uses the standard names for the cipher suites of TLS 1.3. */
const SUITES_OF_13 = DEFAULT_CIPHERS.split(":").filter((name) => name.startsWith("TLS_"));

export interface ProtocolWishes {
  /** `TLS1.2` or `TLS1.3`. */
  readonly minVersion?: string | undefined;
  readonly maxVersion?: string | undefined;
  /** Names as in Go and in IANA's list. Default: the platform's choice. */
  readonly cipherSuites?: readonly string[] | undefined;
}

export type ProtocolOptions = Pick<SecureContextOptions, "minVersion" | "maxVersion" | "ciphers">;

/** Throws a `RangeError` that names the unsupported value and the supported ones. */
export function protocolOptions(wishes: ProtocolWishes): ProtocolOptions {
  const minVersion = versionOf(wishes.minVersion || "TLS1.2");
  const maxVersion = versionOf(wishes.maxVersion || "TLS1.3");
  if (minVersion > maxVersion) {
    throw new RangeError(
      `the minimum version, ${wishes.minVersion}, is higher than the maximum, ${wishes.maxVersion}`,
    );
  }
  const names = wishes.cipherSuites ?? [];
  if (names.length === 0) return { minVersion, maxVersion };
  const suites = names.map(suiteOf);
  if (suites.every((name) => name.startsWith("TLS_")) && maxVersion === "TLSv1.2") {
    throw new RangeError(`${names.join(", ")} require TLS 1.3, which is disabled`);
  }
  // As in Go, a list of TLS 1.2 suites does not affect TLS 1.3.
  if (!suites.some((name) => name.startsWith("TLS_"))) suites.push(...SUITES_OF_13);
  return { minVersion, maxVersion, ciphers: suites.join(":") };
}

function versionOf(name: string): SecureVersion {
  const version = VERSIONS[name];
  if (version !== undefined) return version;
  throw new RangeError(`"${name}" is not a supported TLS version; use TLS1.2 or TLS1.3`);
}

function suiteOf(name: string): string {
  if (SUITES_OF_13.includes(name)) return name;
  const suite = SUITES[name];
  if (suite !== undefined) return suite;
  const known = [...Object.keys(SUITES).slice(0, 6), ...SUITES_OF_13].join(", ");
  throw new RangeError(`"${name}" is not a supported cipher suite; use any of ${known}`);
}
