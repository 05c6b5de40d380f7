import { DirectoryDestination } from "./directory.ts";
import type { Destination, DestinationOptions } from "./interfaces.ts";

/** Returns the destination at a path, without accessing it. It needs no disposal. */
export async function openDestination(
  location: string,
  options: DestinationOptions,
): Promise<Destination> {
  return new DirectoryDestination(location, options);
}
