import { createHash } from "node:crypto";
import { KvorumError } from "../../lib/util/errors.ts";
import type { AclChange, Admitted, NodeAccess, NodeRow, RequestOf } from "../../model/index.ts";
import type { ServerContext } from "../context.ts";
import type { Indexed, StateStore, WatchSet } from "../state/index.ts";
import { newIds } from "./acl/tokens.ts";
import { writeAcl } from "./acl/write.ts";

const VERSION_DIGITS = 16;

/** Gives a newcomer its access token along with its place in the cluster. */
export async function withAccess(context: ServerContext, admitted: Admitted): Promise<Admitted> {
  const node = nodeOf(context.state, admitted.nodeId);
  return context.access.settings.enabled && node !== undefined ? { ...admitted, access: await issue(context, node, []) } : admitted;
}

export async function renewNodeToken(context: ServerContext, { nodeId, options }: RequestOf<"Swarm.RenewToken">): Promise<NodeAccess> {
  const node = nodeOf(context.state, nodeId);
  if (node === undefined || !context.access.settings.enabled) throw new KvorumError("not-found", `No access token is given to node ${nodeId}`);
  // The agent asks with one, and drops it when it has stored the new one. Others were lost on the way.
  const lost = context.state.acl.list("aclTokens").value.filter(({ swarmNode, secretId }) => swarmNode === nodeId && secretId !== options.token);
  return issue(
    context,
    node,
    lost.map(({ id, modifyIndex }) => ({ table: "aclTokens", seen: modifyIndex, delete: id })),
  );
}

/** Removes the tokens of nodes that are no more. */
export function lostNodeTokens({ acl, swarm }: StateStore): readonly AclChange[] {
  const tokens = acl.list("aclTokens").value.filter(({ swarmNode }) => swarmNode !== undefined);
  if (tokens.length === 0) return [];
  const { nodes } = swarm.view();
  return tokens.flatMap(({ id, modifyIndex, swarmNode = "" }) =>
    nodes.get(swarmNode) === undefined ? [{ table: "aclTokens" as const, seen: modifyIndex, delete: id }] : [],
  );
}

export function joinVersion(state: StateStore, nodeId: string, watch?: WatchSet): Indexed<string> {
  const { index, value: cluster } = state.swarm.cluster(watch);
  const node = nodeOf(state, nodeId);
  if (cluster === undefined || node === undefined) return { index, value: "" };
  return { index, value: createHash("sha256").update(cluster.joinSecrets[node.spec.Role]).digest("hex").slice(0, VERSION_DIGITS) };
}

/** A node identity is all it needs: the node's own tasks may be registered by whoever may write the node. */
async function issue(context: ServerContext, node: NodeRow, more: readonly AclChange[]): Promise<NodeAccess> {
  const { state, settings, access } = context;
  const ids = newIds(context);
  const put = {
    ...ids,
    description: `Agent of node ${node.agentName}`,
    policies: [],
    roles: [],
    serviceIdentities: [],
    nodeIdentities: [{ nodeName: node.agentName, datacenter: settings.datacenter }],
    local: true,
    authMethod: "",
    expiresAt: undefined,
    legacyType: "",
    legacyRules: "",
    swarmNode: node.id,
  } as const;
  await writeAcl(context, [{ table: "aclTokens", seen: 0, put }, ...more]);
  const { defaultPolicy, needsKeyList, needsHost = false } = access.settings;
  return { secretId: ids.secretId, joinVersion: joinVersion(state, node.id).value, defaultPolicy, needsKeyList, needsHost };
}

function nodeOf({ swarm }: StateStore, nodeId: string): NodeRow | undefined {
  return swarm.view().nodes.get(nodeId);
}
