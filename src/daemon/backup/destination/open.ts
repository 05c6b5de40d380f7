import { KvorumError } from "../../../lib/util/errors.ts";
import { parseBackupLocation } from "../../config/index.ts";
import { DirectoryDestination } from "./directory.ts";
import type { Destination, DestinationOptions } from "./interfaces.ts";

/**
 * Returns the destination at a path or an `s3://` URL, without accessing it. It needs no disposal.
 * Rejects with code `config` for any other URL.
 */
export async function openDestination(
  pathOrUrl: string,
  options: DestinationOptions,
): Promise<Destination> {
  const location = parseBackupLocation(pathOrUrl);
  if (location === undefined)
    throw new KvorumError("config", "a backup's location must be a path or s3://BUCKET/PREFIX");
  if (location.kind === "directory") return new DirectoryDestination(location.path, options);
  const { S3Destination } = await import("./s3.ts");
  return new S3Destination(location, options);
}
