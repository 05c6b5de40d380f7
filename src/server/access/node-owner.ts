// What an agent may do to its node's rows with `node:write` alone. The tokens of applications can
// be revoked at any time, so the health of an instance must not depend on them. The HTTP API never
// sets the request fields that these rules need.
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { MethodRequest } from "../../model/index.ts";
import type { AuthorizationContext } from "./authorization.ts";
import { mayWriteNode } from "./catalog-names.ts";

type Context = Pick<AuthorizationContext, "tokens" | "state">;

/** Reports whether a read is an agent's own, of the node that has the name `node` in the catalog. */
export function isReadOfAgent(
  { authorizer }: AuthorizationContext,
  { byOwner }: { readonly byOwner?: boolean | undefined },
  node: string | undefined,
): boolean {
  return byOwner === true && node !== undefined && authorizer.allows("node", node, "write");
}

/** Reports whether a write has the token of an agent that may write its node. */
export function isFromAgent(
  { tokens, state }: Context,
  { node, nodeToken }: { readonly node: string; readonly nodeToken?: string | undefined },
  nodeId = "",
): boolean {
  if (nodeToken === undefined) return false;
  try {
    return mayWriteNode({ authorizer: tokens.authorizer(nodeToken), state }, node, nodeId);
  } catch (error) {
    // The token of the registration may still be valid.
    if (error instanceof KvorumError && error.code === "permission-denied") return false;
    throw error;
  }
}

/** Reports whether a registration comes from the node's agent, and adds or changes no instance. */
export function isReportOfAgent(
  context: Context,
  { registration: { node, service }, nodeToken }: MethodRequest<"Catalog.Register">,
): boolean {
  if (!isFromAgent(context, { node: node.node, nodeToken }, node.id)) return false;
  if (service === undefined) return true;
  const stored = context.state.catalog.findInstance(node.node, service.id);
  if (stored === undefined) return false;
  const { createIndex, modifyIndex } = stored;
  return deepEqual(stored, { ...service, node: stored.node, createIndex, modifyIndex });
}
