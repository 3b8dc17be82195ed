// URLs such as `s3://bucket/key`. As in other tools, the key is taken literally, without percent-encoding.

const S3_URL = /^s3:\/\/(\w[\w.-]*)(?:\/(.*))?$/;

/** Also for other schemes, so that they are refused instead of becoming a directory named `gs:`. */
export function isUrl(place: string): boolean {
  return /^\w{2,}:\/\//.test(place);
}

/** What is wrong with a path or URL; null if nothing. It does not repeat the URL, which may have a password. */
export function placeRefusal(place: string): string | null {
  if (!isUrl(place)) return null;
  const match = S3_URL.exec(place);
  if (match === null)
    return "a URL must have the form s3://bucket/prefix; the endpoint and the credentials belong in AWS_* variables";
  // HTTP clients and proxies would normalize these away.
  return /\/\/|\/\.\.?(\/|$)/.test(`/${match[2] ?? ""}`) ? 'remove "//", "." and ".." from the URL' : null;
}

/** For a URL that `placeRefusal` accepts. */
export function parseS3Url(url: string): { readonly bucket: string; readonly key: string } {
  const [, bucket, key = ""] = S3_URL.exec(url)!;
  return { bucket: bucket!, key };
}
