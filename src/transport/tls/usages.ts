// What a certificate may be used for, according to its "extended key usage".

export type Usage = "server" | "client";

export const USAGES: Readonly<Record<Usage, string>> = {
  server: "1.3.6.1.5.5.7.3.1",
  client: "1.3.6.1.5.5.7.3.2",
};
const ANY = "2.5.29.37.0";

/** `listed` are the object identifiers in the certificate. Without any, it may be used for everything. */
export function mayServeAs(usage: Usage, listed: readonly string[] | undefined): boolean {
  return (
    listed === undefined || listed.length === 0 || listed.includes(USAGES[usage]) || listed.includes(ANY)
  );
}
