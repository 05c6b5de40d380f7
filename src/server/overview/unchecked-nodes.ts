import { type CatalogNode, type Check, EXTERNAL_NODE_META, rankAgent } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";

export function isExternalNode({ meta }: CatalogNode): boolean {
  return Object.entries(EXTERNAL_NODE_META).every(([key, value]) => meta?.[key] === value);
}

/** Recognizes consul-esm's own check, also if its service has been renamed. */
export function isEsmCheck({ serviceName, name }: Check): boolean {
  return serviceName === "consul-esm" || name === "Consul External Service Monitor Alive";
}

/** Returns a function that reports whether an external check is assigned to an authorized agent. */
export function createRunningCheckTest(context: ServerContext): (check: Check) => boolean {
  const { members, settings } = context;
  if (!members.pooled) return () => settings.runsExternalChecks === true;
  const alive = members.members().filter(({ status }) => status === "alive");
  const enabled = alive.filter(({ checkAccessorId }) => checkAccessorId !== undefined);
  const working = alive.filter(({ runsExternalChecks }) => runsExternalChecks);
  return (check) => {
    const topRank = Math.max(...working.map(({ name }) => rankAgent(name, check)));
    return enabled
      .filter(({ name }) => rankAgent(name, check) >= topRank)
      .some(({ checkAccessorId = "" }) => mayRunCheck(context, checkAccessorId, check));
  };
}

function mayRunCheck({ access, state }: ServerContext, accessorId: string, check: Check): boolean {
  if (!access.settings.enabled || accessorId === "") return true;
  const token = state.acl.get("aclTokens", accessorId).value;
  if (token === undefined || access.tokens.isExpired(token)) return false;
  const authorizer = access.tokens.authorizer(token.secretId);
  const { node, serviceName } = check;
  if (serviceName === "") return authorizer.allows("node", node, "write");
  return (
    authorizer.allows("node", node, "read") && authorizer.allows("service", serviceName, "write")
  );
}
