// A function cannot go to a thread. So the options `credentials` stay with the program, and are asked for keys.
import type { CredentialsProvider } from "../node/s3/credentials-option.js";

export type StoreOption = "backups" | "restore";
type WithProvider = { readonly credentials?: CredentialsProvider | undefined } | null | undefined;

/** As the program gives them, or as they are after their check. */
interface Options {
  readonly backups?: WithProvider;
  readonly restore?: WithProvider | string;
}

export function providersIn({ backups, restore }: Options): Map<StoreOption, CredentialsProvider> {
  const providers = new Map<StoreOption, CredentialsProvider>();
  if (backups?.credentials) providers.set("backups", backups.credentials);
  if (typeof restore === "object" && restore?.credentials) providers.set("restore", restore.credentials);
  return providers;
}

/** Replaces `credentials` in the options with these `names`. */
export function withProviders<Given extends Options>(
  options: Given,
  names: readonly StoreOption[],
  providerOf: (name: StoreOption) => CredentialsProvider | undefined,
): Given {
  const replaced = names.map((name) => [
    name,
    { ...(options[name] as object), credentials: providerOf(name) },
  ]);
  return { ...options, ...Object.fromEntries(replaced) };
}
