import { createHash } from "node:crypto";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type AclChange, type MethodRequest, SAFE_TO_REPEAT } from "../../../model/index.ts";
import type {
  NodeAclCredentials,
  NodeAdmissionResult,
  NodeRow,
} from "../../../model/workload/index.ts";
import type { ServerContext } from "../../context.ts";
import { allocateTokenIds } from "../../endpoints/acl/tokens.ts";
import { writeAcl } from "../../endpoints/acl/write.ts";
import type { IndexedResult, StateStore, WatchSet } from "../../state/index.ts";

const VERSION_DIGITS = 16;

/** Adds an ACL token to a joining node's admission response, if ACLs are enabled. */
export async function attachNodeToken(
  context: ServerContext,
  admitted: NodeAdmissionResult,
): Promise<NodeAdmissionResult> {
  const node = getNode(context.state, admitted.nodeId);
  return context.access.settings.enabled && node !== undefined
    ? { ...admitted, access: await issueNodeToken(context, node, []) }
    : admitted;
}

export async function renewNodeToken(
  context: ServerContext,
  { nodeId, options }: MethodRequest<"Swarm.RenewToken">,
): Promise<NodeAclCredentials> {
  const node = getNode(context.state, nodeId);
  if (node === undefined || !context.access.settings.enabled)
    throw new KvorumError(
      "not-found",
      `Cannot issue an ACL token for node ${nodeId}: the node is unknown or ACLs are disabled`,
    );
  // Delete any other tokens of this node; they were issued, but the agent never received them. Keep
  // the current token, which the agent deletes after it has stored the new one.
  const lost = context.state.acl
    .list("aclTokens")
    .value.filter(({ swarmNode, secretId }) => swarmNode === nodeId && secretId !== options.token);
  return issueNodeToken(
    context,
    node,
    lost.map(({ id, modifyIndex }) => ({ table: "aclTokens", seen: modifyIndex, delete: id })),
  );
}

export function readJoinTokenVersion(
  state: StateStore,
  nodeId: string,
  watch?: WatchSet,
): IndexedResult<string> {
  const { index, value: cluster } = state.workloads.cluster(watch);
  const node = getNode(state, nodeId);
  if (cluster === undefined || node === undefined) return { index, value: "" };
  return {
    index,
    value: createHash("sha256")
      .update(cluster.joinSecrets[node.spec.Role])
      .digest("hex")
      .slice(0, VERSION_DIGITS),
  };
}

/**
 * Issues a token that has only a node identity. The agent needs no service permissions, because
 * write access to a node allows registering that node's tasks.
 */
async function issueNodeToken(
  context: ServerContext,
  node: NodeRow,
  relatedChanges: readonly AclChange[],
): Promise<NodeAclCredentials> {
  const { state, settings, access } = context;
  const ids = allocateTokenIds(context);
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
  await writeAcl(context, SAFE_TO_REPEAT, [
    { table: "aclTokens", seen: 0, put },
    ...relatedChanges,
  ]);
  const { defaultPolicy, needsKeyList, needsHost = false } = access.settings;
  return {
    secretId: ids.secretId,
    joinVersion: readJoinTokenVersion(state, node.id).value,
    defaultPolicy,
    needsKeyList,
    needsHost,
  };
}

function getNode({ workloads }: StateStore, nodeId: string): NodeRow | undefined {
  return workloads.view().nodes.get(nodeId);
}
