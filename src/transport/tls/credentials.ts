// Keeps certificates up to date. Every new connection uses the current files. If they are broken, this is reported once
// and the previous ones stay in use.
import { lacksDescriptors } from "../../base/no-descriptors.js";
import { CertificateError } from "./certificate-error.js";
import type { Usage } from "./material.js";
import { type Material, type ReadRevocations, readMaterial, type Sources } from "./material.js";
import { versionOf } from "./pem-source.js";
import type { ProtocolOptions } from "./protocol-options.js";

export interface CredentialOptions extends Sources {
  /** How the certificate will be used. */
  readonly usages: readonly Usage[];
  readonly protocol: ProtocolOptions;
  /** Called when files have changed, and are in use or broken. */
  readonly tell: (news: { readonly isFault: boolean; readonly text: string }) => void;
}

export class Credentials {
  readonly #options: CredentialOptions;
  readonly #readRevocations: ReadRevocations | null;
  #version: string;
  /** The last version that could not be read for lack of descriptors, which is reported once too. */
  #unread: string | null = null;
  #material: Material;

  private constructor(options: CredentialOptions, readRevocations: ReadRevocations | null) {
    this.#options = options;
    this.#readRevocations = readRevocations;
    this.#version = versionsOf(options);
    this.#material = this.#read();
  }

  /** Rejects with a `CertificateError`. */
  static async open(options: CredentialOptions): Promise<Credentials> {
    const reader = options.crl === undefined ? null : await import("./revocations.js");
    return new Credentials(options, reader?.readRevocations ?? null);
  }

  #read(): Material {
    const { usages, protocol } = this.#options;
    return readMaterial(this.#options, usages, protocol, this.#readRevocations);
  }

  get hasRevocationList(): boolean {
    return this.#options.crl !== undefined;
  }

  /** Stays the same object until a file changes. */
  get current(): Material {
    const version = versionsOf(this.#options);
    if (version === this.#version) return this.#material;
    const known = this.#version;
    this.#version = version;
    try {
      this.#material = this.#read();
      this.#options.tell({
        isFault: false,
        text: "reloaded the certificate files, which have changed",
      });
    } catch (error) {
      if (!(error instanceof CertificateError)) throw error;
      // Nothing is wrong with the files, so the next connection reads them again.
      if (lacksDescriptors(error)) {
        this.#version = known;
        if (version === this.#unread) return this.#material;
        this.#unread = version;
      }
      this.#options.tell({
        isFault: true,
        text: `${error.message}; the previous certificates stay in use until this is fixed`,
      });
    }
    return this.#material;
  }
}

function versionsOf({ cert, key, ca, crl }: Sources): string {
  return [cert, key, ca, crl].map(versionOf).join("\n");
}
