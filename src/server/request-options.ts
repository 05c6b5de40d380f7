import type { ReadOptions } from "../model/index.ts";

/** Returns the request's target datacenter, or an empty string for the local one. */
export function getRequestDatacenter(request: object): string {
  const { options, datacenter } = request as {
    readonly options?: { readonly datacenter: string };
    readonly datacenter?: string;
  };
  return options?.datacenter ?? datacenter ?? "";
}

/** Returns the consistency mode of a read, or an empty string for other requests. */
export function getRequestConsistency(request: object): string {
  return (request as { readonly options?: Partial<ReadOptions> }).options?.consistency ?? "";
}
