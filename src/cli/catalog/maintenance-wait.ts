// What `maint -wait` needs to know before it can wait for the consumers of services.
import { type Client, loadClock, sleepUnlessAborted } from "../../api/client/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, asJsonObjects, asString } from "../../lib/util/json.ts";
import { isMaintenanceCheck } from "../../model/index.ts";
import type { FlagSet } from "../flags.ts";

const POLL_MS = 250;
const SYNC_TIMEOUT_MS = 60_000;

/** Returns the node and the names of its services that the maintenance affects. */
export async function findAffectedServices(
  client: Client,
  flags: FlagSet,
): Promise<{ readonly node: string; readonly names: readonly string[] }> {
  const node = flags.string("node") || (await fetchOwnName(client));
  const id = flags.string("service").toLowerCase();
  const found = await client.json("GET", `/v1/catalog/node-services/${encodeURIComponent(node)}`);
  const instances = asJsonObjects(asJsonObject(found)["Services"]);
  const affected = instances.filter(({ ID }) => id === "" || asString(ID).toLowerCase() === id);
  if (!asJsonObject(found)["Node"] || (id !== "" && affected.length === 0))
    throw new KvorumError(
      "not-found",
      "Nothing was changed, because -wait cannot find the target in the catalog. The token needs read access to its node and its service",
    );
  return { node, names: [...new Set(affected.map(({ Service }) => asString(Service)))] };
}

/** Resolves once the catalog shows the change, which an agent may sync after it has responded. */
export async function waitForCatalog(client: Client, node: string, flags: FlagSet): Promise<void> {
  const id = flags.string("service").toLowerCase();
  const clock = await loadClock();
  const deadline = clock.now() + SYNC_TIMEOUT_MS;
  while (clock.now() < deadline) {
    const checks = asJsonObjects(
      await client.json("GET", `/v1/health/node/${encodeURIComponent(node)}`),
    );
    const isEnabled = checks.some(
      ({ CheckID, ServiceID }) =>
        isMaintenanceCheck(asString(CheckID)) && asString(ServiceID).toLowerCase() === id,
    );
    if (isEnabled === flags.bool("enable")) return;
    await sleepUnlessAborted(POLL_MS);
  }
  throw new KvorumError(
    "timeout",
    "The catalog does not show the change after a minute. See kvorum status",
  );
}

async function fetchOwnName(client: Client): Promise<string> {
  const { Config } = asJsonObject(await client.json("GET", "/v1/agent/self"));
  return asString(asJsonObject(Config)["NodeName"]);
}
