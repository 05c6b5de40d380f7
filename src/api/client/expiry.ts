import { KvorumError } from "../../lib/util/errors.ts";
import type { Answer, CallOptions, Client } from "./client.ts";

/**
 * Sends a request to the counterpart of `path` under `/v1/expiry/`. Consul, which would ignore a
 * lifetime, has no such route, so it writes nothing, and this rejects with code `unavailable`.
 */
export async function callExpiryRoute(
  client: Client,
  method: string,
  path: string,
  options: CallOptions,
): Promise<Answer> {
  const response = await client.call(method, path.replace("/v1/", "/v1/expiry/"), options);
  if (response.status !== 404) return response;
  throw new KvorumError(
    "unavailable",
    "The agent does not support keys that expire. It may be Consul",
  );
}
