// The settings for TLS, with etcd's names.

const file = "file";

export const TLS_SETTINGS = [
  {
    name: "cert-file",
    placeholder: file,
    description: "certificate to present to clients, with its intermediate CAs; required for https:// URLs",
    standard: "",
  },
  { name: "key-file", placeholder: file, description: "private key of --cert-file", standard: "" },
  {
    name: "trusted-ca-file",
    placeholder: file,
    description: "trusted CAs; clients must present a certificate signed by one of them",
    standard: "",
  },
  {
    name: "client-cert-auth",
    placeholder: "value",
    description: "take a certificate's common name as its user; needs --trusted-ca-file",
    standard: "",
    isSwitch: true,
  },
  {
    name: "client-crl-file",
    placeholder: file,
    description: "revocation list (CRL) for client certificates, PEM or DER",
    standard: "",
  },
  {
    name: "client-cert-allowed-hostname",
    placeholder: "names",
    description: "host names; a client's certificate must be valid for one of them",
    standard: "",
  },
  {
    name: "auto-tls",
    placeholder: "value",
    description: "generate a certificate for clients at startup; they cannot verify it",
    standard: "",
    isSwitch: true,
  },
  {
    name: "peer-cert-file",
    placeholder: file,
    description:
      "certificate to present to other members, valid for this member's host; required for https:// URLs",
    standard: "",
  },
  { name: "peer-key-file", placeholder: file, description: "private key of --peer-cert-file", standard: "" },
  {
    name: "peer-trusted-ca-file",
    placeholder: file,
    description: "trusted CAs for the members' certificates",
    standard: "",
  },
  {
    name: "peer-client-cert-auth",
    placeholder: "value",
    description: "no effect: members always verify each other's certificates",
    standard: "",
    isSwitch: true,
  },
  {
    name: "peer-client-cert-file",
    placeholder: file,
    description: "certificate to present when connecting to another member, instead of --peer-cert-file",
    standard: "",
  },
  {
    name: "peer-client-key-file",
    placeholder: file,
    description: "private key of --peer-client-cert-file",
    standard: "",
  },
  {
    name: "peer-crl-file",
    placeholder: file,
    description: "revocation list (CRL) for members' certificates",
    standard: "",
  },
  {
    name: "peer-cert-allowed-cn",
    placeholder: "names",
    description: "common names; a member's certificate must have one of them",
    standard: "",
  },
  {
    name: "peer-cert-allowed-hostname",
    placeholder: "names",
    description: "host names; a member's certificate must be valid for one of them",
    standard: "",
  },
  {
    name: "peer-skip-client-san-verification",
    placeholder: "value",
    description: "let members connect whose certificate is not valid for their address",
    standard: "",
    isSwitch: true,
  },
  {
    name: "peer-auto-tls",
    placeholder: "value",
    description:
      "encrypt traffic between members with a certificate generated at startup; anyone can connect",
    standard: "",
    isSwitch: true,
  },
  {
    name: "peer-secret-file",
    placeholder: file,
    description: "in place of certificates: a secret that all members share, for TLS between them",
    standard: "",
  },
  {
    name: "peer-secret",
    placeholder: "secret",
    description:
      "the shared secret itself; prefer the environment variable, because other users can see command lines",
    standard: "",
  },
  {
    name: "peer-allow-plaintext",
    placeholder: "value",
    description: "while migrating a cluster to TLS: also talk to members that do not use it yet",
    standard: "",
    isSwitch: true,
  },
  {
    name: "tls-min-version",
    placeholder: "version",
    description: "lowest TLS version: TLS1.2 or TLS1.3",
    standard: "TLS1.2",
  },
  {
    name: "tls-max-version",
    placeholder: "version",
    description: "highest TLS version: TLS1.2 or TLS1.3",
    standard: "TLS1.3",
  },
  {
    name: "cipher-suites",
    placeholder: "names",
    description:
      "allowed cipher suites by their Go or IANA names, such as TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    standard: "",
  },
] as const;

/** The sections of etcd's configuration file, with the setting for each of their keys. */
export const TLS_SECTIONS: ReadonlyMap<string, Readonly<Record<string, string>>> = new Map([
  [
    "client-transport-security",
    {
      "cert-file": "cert-file",
      "key-file": "key-file",
      "client-cert-file": "client-cert-file",
      "client-key-file": "client-key-file",
      "client-cert-auth": "client-cert-auth",
      "trusted-ca-file": "trusted-ca-file",
      "auto-tls": "auto-tls",
      "allowed-hostname": "client-cert-allowed-hostname",
    },
  ],
  [
    "peer-transport-security",
    {
      "cert-file": "peer-cert-file",
      "key-file": "peer-key-file",
      "client-cert-file": "peer-client-cert-file",
      "client-key-file": "peer-client-key-file",
      "client-cert-auth": "peer-client-cert-auth",
      "trusted-ca-file": "peer-trusted-ca-file",
      "auto-tls": "peer-auto-tls",
      "allowed-cn": "peer-cert-allowed-cn",
      "allowed-hostname": "peer-cert-allowed-hostname",
      "skip-client-san-verification": "peer-skip-client-san-verification",
    },
  ],
]);
