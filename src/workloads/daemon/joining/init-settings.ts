import { getIpFamily } from "../../../daemon/config/index.ts";
import type { NodeAdmissionRequest } from "../../../model/workload/index.ts";
import { type ClusterOptions, DEFAULT_ADDRESS_POOL } from "../../orchestrator/index.ts";
import { SwarmRequestError } from "../errors.ts";
import type { EngineRequestBody } from "../request-body.ts";

export interface SwarmInitSettings {
  readonly options: ClusterOptions;
  readonly availability: NodeAdmissionRequest["availability"];
}

/**
 * Parses the cluster settings of a `swarm init` request. Throws Docker's error if they are invalid.
 */
export function parseInitSettings(body: EngineRequestBody): SwarmInitSettings {
  const spec = body.object("Spec");
  const name = spec?.["Name"] ?? "";
  if (name !== "" && name !== "default")
    throw new SwarmRequestError(400, 'swarm spec must be named "default"');
  const pools = body.texts("DefaultAddrPool");
  const subnetSize = body.number("SubnetSize");
  for (const pool of pools.length > 0 ? pools : [DEFAULT_ADDRESS_POOL])
    validateAddressPool(pool, subnetSize);
  const port = body.number("DataPathPort");
  if (port !== 0 && !(port >= 1024 && port <= 49_151))
    throw new SwarmRequestError(
      500,
      `Datapath port number is not in valid range (1024-49151) : ${port}`,
    );
  return {
    options: {
      ...(pools.length === 0 ? {} : { defaultAddressPools: pools }),
      ...(subnetSize === 0 ? {} : { subnetSize }),
      ...(port === 0 ? {} : { dataPathPort: port }),
    },
    availability: parseAvailability(body),
  };
}

export function parseAvailability(body: EngineRequestBody): NodeAdmissionRequest["availability"] {
  const value = body.text("Availability").toLowerCase();
  if (value === "" || value === "active") return "active";
  if (value === "pause" || value === "drain") return value;
  throw new SwarmRequestError(
    500,
    `invalid Availability: ${JSON.stringify(body.text("Availability"))}`,
  );
}

function validateAddressPool(pool: string, subnetSize: number): void {
  const [, ip = "", size = ""] = /^([^/]+)\/(\d{1,3})$/.exec(pool) ?? [];
  if (getIpFamily(ip) !== 4 || Number(size) > 32)
    throw new SwarmRequestError(500, `invalid CIDR address: ${pool}`);
  if (subnetSize !== 0 && (subnetSize < Number(size) || subnetSize > 32))
    throw new SwarmRequestError(
      500,
      `invalid CIDR: ${JSON.stringify(pool)}. Subnet size is too small for pool: ${subnetSize}`,
    );
}
