// Keys for an object store that the program supplies, for the logins of AWS that Synod does not follow itself.

/** Returns the keys for an object store. The providers of the AWS SDK fit, such as `fromNodeProviderChain()`. */
export type CredentialsProvider = () => StoreCredentials | PromiseLike<StoreCredentials>;

export interface StoreCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string | undefined;
  /** The keys are used until five minutes before this time. Without it, the function is called for each request. */
  readonly expiration?: Date | undefined;
}

/** Throws a `TypeError` that does not show the value, which may have a secret. */
export function checkCredentials(
  option: string,
  given: unknown,
): asserts given is CredentialsProvider | undefined {
  if (given === undefined || typeof given === "function") return;
  throw new TypeError(
    `${option}.credentials must be a function that returns { accessKeyId, secretAccessKey }`,
  );
}
