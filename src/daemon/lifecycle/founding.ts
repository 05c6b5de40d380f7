import type { Admission } from "../../model/index.ts";
import type { ClusterOptions } from "../../orchestrator/index.ts";
import { ipFamily } from "../config/index.ts";
import type { Body } from "./body.ts";
import { Refusal } from "./refusal.ts";

export interface Founding {
  readonly options: ClusterOptions;
  readonly availability: Admission["availability"];
}

/** What `swarm init` says of the cluster to be. Throws `Refusal` in Docker's words. */
export function foundingOf(body: Body): Founding {
  const spec = body.object("Spec");
  const name = spec?.["Name"] ?? "";
  if (name !== "" && name !== "default") throw new Refusal(400, 'swarm spec must be named "default"');
  const pools = body.texts("DefaultAddrPool");
  const subnetSize = body.number("SubnetSize");
  for (const pool of pools) checkPool(pool, subnetSize);
  const port = body.number("DataPathPort");
  if (port !== 0 && !(port >= 1024 && port <= 49_151)) throw new Refusal(500, `Datapath port number is not in valid range (1024-49151) : ${port}`);
  return {
    options: {
      ...(pools.length === 0 ? {} : { defaultAddressPools: pools, ...(subnetSize === 0 ? {} : { subnetSize }) }),
      ...(port === 0 ? {} : { dataPathPort: port }),
    },
    availability: availabilityOf(body),
  };
}

export function availabilityOf(body: Body): Admission["availability"] {
  const said = body.text("Availability").toLowerCase();
  if (said === "" || said === "active") return "active";
  if (said === "pause" || said === "drain") return said;
  throw new Refusal(500, `invalid Availability: ${JSON.stringify(body.text("Availability"))}`);
}

function checkPool(pool: string, subnetSize: number): void {
  const [, ip = "", size = ""] = /^([^/]+)\/(\d{1,3})$/.exec(pool) ?? [];
  if (ipFamily(ip) !== 4 || Number(size) > 32) throw new Refusal(500, `invalid CIDR address: ${pool}`);
  if (subnetSize !== 0 && (subnetSize < Number(size) || subnetSize > 32))
    throw new Refusal(500, `invalid CIDR: ${JSON.stringify(pool)}. Subnet size is too small for pool: ${subnetSize}`);
}
