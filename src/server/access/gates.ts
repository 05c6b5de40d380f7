import { KvorumError } from "../../lib/util/errors.ts";
import { type EngineRequest, LOGS_EVENT, type MethodName, type PreparedQuery, REMOTE_EXEC_EVENT, USER_EVENT_PREFIX } from "../../model/index.ts";
import { deny, type Gate, need, type Requester } from "./gate.ts";
import { checkDeregistration, checkRegistration } from "./registrations.ts";
import { checkKvWrite, visibleResults } from "./transactions.ts";
import {
  seesNode,
  seesService,
  visible,
  visibleAcl,
  visibleChecks,
  visibleDump,
  visibleExecution,
  visibleInstances,
  visibleNodeServices,
  visibleNodes,
  visibleQuery,
  visibleSwarm,
} from "./visible.ts";

const OPEN = {};
const operatorRead = { enter: ({ may }: Requester) => need(may.allowsWhole("operator", "read")) };
const operatorWrite = { enter: ({ may }: Requester) => need(may.allowsWhole("operator", "write")) };
const aclWrite = { enter: ({ may }: Requester) => need(may.allowsWhole("acl", "write")) };
const sessionById = { enter: (requester: Requester, { id }: { readonly id: string }) => checkSession(requester, id) };
const listsKeys = {
  enter: ({ may, needsKeyList }: Requester, { prefix }: { readonly prefix: string }) => need(!needsKeyList || may.allows("key", prefix, "list")),
};

/**
 * What each method asks of a token, and what of its answer the token may see. Consul docs, ACL rules. The type wants an entry for every method: a new one that is
 * left out does not compile. Methods that a server answers before it knows anybody (`Status`) are open, as in Consul.
 */
export const GATES: { readonly [M in MethodName]: Gate<M> } = {
  "KV.Apply": { enter: (requester, { write }) => checkKvWrite(requester, write) },
  "KV.Get": { enter: ({ may }, { key }) => need(may.allows("key", key, "read")) },
  "KV.List": { ...listsKeys, show: ({ may }, entries) => visible(entries, ({ key }) => may.allows("key", key, "read")) },
  "KV.Keys": { ...listsKeys, show: ({ may }, keys) => visible(keys, (key) => may.allows("key", key, "read")) },
  "Session.Create": { enter: ({ may }, { session }) => need(may.allows("session", session.node, "write")) },
  "Session.Destroy": sessionById,
  "Session.Renew": sessionById,
  "Session.Get": { show: ({ may }, session) => (session !== undefined && may.allows("session", session.node, "read") ? session : undefined) },
  "Session.List": { show: ({ may }, sessions) => visible(sessions, ({ node }) => may.allows("session", node, "read")) },
  "Session.Node": { show: ({ may }, sessions) => visible(sessions, ({ node }) => may.allows("session", node, "read")) },
  "Txn.Apply": { show: visibleResults },
  "Txn.Read": { show: visibleResults },
  "Catalog.Register": { enter: (requester, { registration }) => checkRegistration(requester, registration) },
  "Catalog.Deregister": { enter: checkDeregistration },
  "Catalog.Datacenters": OPEN,
  "Catalog.Nodes": { show: visibleNodes },
  "Catalog.Services": { show: (requester, services) => Object.fromEntries(Object.entries(services).filter(([name]) => seesService(requester, name))) },
  "Catalog.ServiceNodes": { show: visibleInstances },
  "Catalog.NodeServices": { show: (requester, found) => (found === undefined ? undefined : visibleNodeServices(requester, found)) },
  "Health.Node": { show: visibleChecks },
  "Health.Checks": { show: visibleChecks },
  "Health.State": { show: visibleChecks },
  "Health.ServiceNodes": { show: visibleInstances },
  "Health.Instances": { show: (requester, page) => ({ ...page, instances: visibleInstances(requester, page.instances) }) },
  "Internal.Nodes": { show: (requester, nodes) => nodes.map((node) => visibleDump(requester, node)).filter((node) => node !== undefined) },
  "Internal.Node": { show: (requester, node) => (node === undefined ? undefined : visibleDump(requester, node)) },
  "Internal.Services": { show: visibleInstances },
  "Coordinate.Update": { enter: ({ may }, { update }) => need(may.allows("node", update.node, "write")) },
  "Coordinate.ListNodes": { show: (requester, coordinates) => visible(coordinates, ({ node }) => seesNode(requester, node)) },
  "Coordinate.Node": { enter: (requester, { node }) => need(seesNode(requester, node)) },
  "Coordinate.Datacenters": OPEN,
  "Event.Fire": { enter: checkEvent },
  "Operator.Keyring": { enter: ({ may }, { operation }) => checkKeyring(may.allowsWhole("keyring", operation === "list" ? "read" : "write"), operation) },
  "Query.Create": { enter: (requester, { query }) => checkQuery(requester, query) },
  "Query.Update": { enter: (requester, { query }) => checkQuery(requester, query, query.id) },
  "Query.Delete": { enter: (requester, { id }) => checkQuery(requester, undefined, id) },
  "Query.Get": { show: (requester, query) => visibleQuery(requester, query) ?? deny() },
  "Query.List": { show: (requester, queries) => queries.map((query) => visibleQuery(requester, query)).filter((query) => query !== undefined) },
  "Query.Resolve": {
    show: (requester, found, { explain }) =>
      explain === true ? { query: visibleQuery(requester, found.query) ?? deny(), instances: [] } : visibleExecution(requester, found),
  },
  "Query.Instances": { show: (requester, found) => ({ ...found, instances: visibleInstances(requester, found.instances) }) },
  "Query.Execute": OPEN, // made of the two before
  "Acl.Read": { enter: ({ may }) => need(may.allowsWhole("acl", "read")), show: visibleAcl },
  "Acl.Self": OPEN, // who knows a secret may see what it is good for
  "Acl.Resolve": OPEN,
  "Acl.Write": aclWrite,
  "Acl.Delete": aclWrite,
  "Acl.Replication": OPEN, // as in Consul
  "Acl.Bootstrap": OPEN, // there is nobody yet who could be asked
  "Acl.Introduce": OPEN, // by a signed token
  "Acl.Login": OPEN,
  "Acl.Logout": OPEN,
  "Swarm.Request": {
    // The orchestrator checks the `host` rule once it has resolved the objects to write.
    enter: ({ may }, { request }) => need(may.allowsWhole("operator", readsSwarm(request) ? "read" : "write")),
    show: visibleSwarm,
  },
  "Swarm.Report": { enter: (requester, { report }) => checkSwarmNode(requester, report.nodeId, "write") },
  "Swarm.Admit": OPEN, // by the secret of the join token
  "Swarm.JoinVersion": { enter: (requester, { nodeId }) => checkSwarmNode(requester, nodeId, "write") },
  "Swarm.Authorities": OPEN, // TLS shows them to everybody
  "Swarm.Restricted": OPEN,
  "Swarm.RenewToken": { enter: checkTokenRenewal },
  "Swarm.Assignments": { enter: (requester, { nodeId }) => checkSwarmNode(requester, nodeId, "write") },
  "Swarm.Networks": { enter: (requester, { nodeId }) => checkSwarmNode(requester, nodeId, "write") },
  "Swarm.Attach": { enter: checkKnownNode },
  "Swarm.NameAttached": { enter: checkKnownNode },
  "Swarm.Detach": { enter: checkKnownNode },
  "Swarm.TellLogs": { enter: checkKnownNode },
  "Swarm.TakeLogs": operatorRead,
  "Swarm.Traffic": { enter: checkKnownNode },
  "Swarm.Retire": { enter: checkTaskOwner },
  "Swarm.Services": operatorRead,
  "Swarm.Tasks": operatorRead,
  "Swarm.Nodes": operatorRead,
  "Status.Leader": OPEN,
  "Status.Peers": OPEN,
  "Status.Pledge": OPEN,
  "Status.Server": OPEN,
  "Journal.Read": OPEN, // shows of each event what may be read
  "Operator.RaftServers": operatorRead,
  "Operator.RaftTrace": operatorRead,
  "Operator.RaftConfiguration": operatorRead,
  "Operator.RaftRemovePeer": operatorWrite,
  "Operator.RaftAddPeer": operatorWrite,
  "Operator.RaftTransferLeader": operatorWrite,
  "Operator.AutopilotGetConfig": operatorRead,
  "Operator.AutopilotSetConfig": operatorWrite,
  "Operator.AutopilotHealth": operatorRead,
};

/** Who owns the session decides; one that is not there is for the method itself to say. */
function checkSession({ may, state }: Requester, id: string): void {
  const session = state.sessions.get(id).value;
  if (session !== undefined) need(may.allows("session", session.node, "write"));
}

function checkEvent({ may }: Requester, { name }: { readonly name: string }): void {
  if (name === LOGS_EVENT) return need(may.allowsWhole("operator", "read"));
  const event = name.replace(USER_EVENT_PREFIX, "");
  need(may.allows("event", event, "write"));
  if (event === REMOTE_EXEC_EVENT) need(may.allowsWhole("host", "write"));
}

function checkKeyring(isAllowed: boolean, operation: string): void {
  if (!isAllowed) throw new KvorumError("internal", operation === "list" ? "Reading keyring denied by ACLs" : "Modifying keyring denied due to ACLs");
}

/** The name under which a query is found, as it is and as it shall be. One without a name or template needs no right but to know its id. */
function checkQuery({ may, state }: Requester, query: Pick<PreparedQuery, "name" | "template"> | undefined, id = ""): void {
  const before = id === "" ? undefined : state.queries.get(id).value;
  for (const each of [query, before]) {
    if (each !== undefined && (each.name !== "" || each.template.type !== "")) need(may.allows("query", each.name, "write"));
  }
}

/** An agent replaces the token that it got as this node; others have to be allowed to make tokens. */
function checkTokenRenewal({ may, state }: Requester, { nodeId }: { readonly nodeId: string }): void {
  const token = state.acl.get("aclTokens", may.accessorId).value;
  need(token?.swarmNode === nodeId || may.allowsWhole("acl", "write"));
}

/** The key that unlocks managers is for those who may change the swarm. */
function readsSwarm({ method, path }: EngineRequest): boolean {
  return (method === "GET" || method === "HEAD") && path !== "/swarm/unlockkey";
}

/** The node that runs the task decides, whichever node the request names. */
function checkTaskOwner(requester: Requester, { nodeId, taskId }: { readonly nodeId: string; readonly taskId: string }): void {
  checkKnownNode(requester, { nodeId: requester.state.swarm.view().tasks.get(taskId)?.nodeId ?? nodeId });
}

/** For methods that work without looking the node up: an invented ID must not open them. */
function checkKnownNode({ may, state }: Requester, { nodeId }: { readonly nodeId: string }): void {
  const name = state.swarm.view().nodes.get(nodeId)?.agentName;
  need(name === undefined ? may.allowsWhole("operator", "write") : may.allows("node", name, "write"));
}

/** An agent of the swarm speaks for its own node. An unknown ID passes, so that a removed node learns of its removal. */
function checkSwarmNode({ may, state }: Requester, nodeId: string, access: "read" | "write"): void {
  const name = state.swarm.view().nodes.get(nodeId)?.agentName;
  if (name !== undefined) need(may.allows("node", name, access));
}
