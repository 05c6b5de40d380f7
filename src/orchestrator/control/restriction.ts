import { omitStoreMetadata } from "../plan/index.ts";
import { EMPTY_OK_RESPONSE, type SwarmRouteHandler } from "./call.ts";
import { badRequest } from "./errors.ts";
import { parseBool } from "./query.ts";
import { requireCluster } from "./swarm.ts";

/**
 * Handles `POST /swarm/restrict?enabled=BOOL`, which enables or disables restricted administration
 * of the swarm.
 */
export const restrictSwarm: SwarmRouteHandler = (call) => {
  const text = call.query.get("enabled") ?? "true";
  const enabled = parseBool(text);
  if (enabled === undefined) throw badRequest(`invalid value for enabled: ${text}`);
  const { restricted: _, ...cluster } = requireCluster(call.view);
  const put = { ...omitStoreMetadata(cluster), ...(enabled && { restricted: true }) };
  call.tx.put("clusters", put);
  return EMPTY_OK_RESPONSE;
};
