import { withoutTimes } from "../plan/index.ts";
import { EMPTY, type Handler, write } from "./call.ts";
import { badRequest } from "./errors.ts";
import { parseBool } from "./query.ts";
import { requireCluster } from "./swarm.ts";

/** `POST /swarm/restrict?enabled=BOOL`: turns the restriction of administration on or off. */
export const restrictSwarm: Handler = async (call) => {
  const text = call.query.get("enabled") ?? "true";
  const enabled = parseBool(text);
  if (enabled === undefined) throw badRequest(`invalid value for enabled: ${text}`);
  const { restricted: _, ...cluster } = requireCluster(call.view);
  const put = { ...withoutTimes(cluster), ...(enabled && { restricted: true }) };
  await write(call, { table: "clusters", seen: cluster.modifyIndex, put });
  return EMPTY;
};
