import type { Client } from "../api/client/index.ts";
import { BadRequestError } from "../lib/util/errors.ts";
import { isJsonArray } from "../lib/util/json.ts";
import { failAs } from "./command-helpers.ts";
import type { FlagSet } from "./flags.ts";

/**
 * Rejects if `-datacenter` is not the agent's own. A command that changes one agent cannot be
 * forwarded, so it would change the wrong datacenter.
 */
export async function requireLocalDatacenter(client: Client, flags: FlagSet): Promise<void> {
  const datacenter = flags.string("datacenter");
  if (datacenter === "") return;
  // This list starts with the nearest datacenter, and needs no permission.
  const names = await client
    .json("GET", "/v1/catalog/datacenters")
    .catch(failAs("Cannot check -datacenter, which this command does not need"));
  if (isJsonArray(names) && names[0] === datacenter.toLowerCase()) return;
  throw new BadRequestError(
    `the agent is not in -datacenter ${datacenter}. Name an agent of that datacenter in -http-addr`,
  );
}
