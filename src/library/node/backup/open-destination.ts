// Chooses the kind of destination for a path or URL. The client for object stores is loaded only when needed.
import { isUrl } from "../s3/url.js";
import type { Access, Destination } from "./destination.js";
import { inDirectory } from "./in-directory.js";

export async function openDestination(place: string, access: Access): Promise<Destination> {
  if (!isUrl(place)) return inDirectory(place, access);
  const { InBucket } = await import("./in-bucket.js");
  return new InBucket(place, access);
}
