import {
  type CatalogNode,
  EXTERNAL_NODE_META,
  isHttpOrTcpCheck,
  SERF_CHECK_ID,
} from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { StateStore } from "../state/index.ts";

/** The service that consul-esm registers, for sites that still run it. */
const ESM_SERVICE = "consul-esm";

/** Returns a function that reports whether gossip or an external check watches a node. */
export function createCheckedNodeTest(
  { members, settings }: ServerContext,
  { health }: StateStore,
): (node: CatalogNode) => boolean {
  const alive = members.members().filter(({ status }) => status === "alive");
  const agents = new Set(alive.map(({ name }) => name));
  const hasChecker = members.pooled
    ? alive.some(({ runsExternalChecks }) => runsExternalChecks)
    : settings.runsExternalChecks === true;
  const hasEsm = health.checks(ESM_SERVICE, {}).value.some(({ status }) => status === "passing");
  const externalMeta = Object.entries(EXTERNAL_NODE_META);
  return ({ node, meta }) => {
    if (agents.has(node) || health.findCheck(node, SERF_CHECK_ID) !== undefined) return true;
    if (!externalMeta.every(([key, value]) => meta?.[key] === value)) return false;
    const checks = health.node(node).value;
    return (hasEsm && checks.length > 0) || (hasChecker && checks.some(isHttpOrTcpCheck));
  };
}
