import type { Check } from "./catalog.ts";

/** The check in which the leader records whether gossip can reach a node's agent. */
export const SERF_CHECK_ID = "serfHealth";

/** The metadata of a node whose checks other agents run. It is the same as for consul-esm. */
export const EXTERNAL_NODE_META: Readonly<Record<string, string>> = { "external-node": "true" };

/** The gossip tag of an agent that runs its share of the external checks. */
export const EXTERNAL_CHECKER_TAG = "ext_checks";

/** Reports whether agents run this check if its node is external. */
export function isHttpOrTcpCheck({ definition }: Check): boolean {
  if (typeof definition !== "object" || definition === null) return false;
  return "HTTP" in definition || "TCP" in definition;
}
