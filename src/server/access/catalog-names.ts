// Decides who may write a node or a service. The catalog ignores the case of names and knows a node
// by its ID too, whereas ACL rules match exact names. A write therefore needs permission under the
// name that it requests, and under the stored name of each row that it changes or deletes.
import type { AuthorizationContext } from "./authorization.ts";

type Requester = Pick<AuthorizationContext, "authorizer" | "state">;

/**
 * Reports whether the caller may write a node. A write that sets `id` renames the node that has this
 * ID, which deletes its services, checks and sessions.
 */
export function mayWriteNode({ authorizer, state }: Requester, name: string, id = ""): boolean {
  const stored = [state.catalog.findNode(name), state.catalog.findNodeById(id)];
  return (
    authorizer.allows("node", name, "write") &&
    stored.every((row) => row === undefined || authorizer.allows("node", row.node, "write"))
  );
}

/** Reports whether the caller may create a session on a node. */
export function mayCreateSession({ authorizer, state }: Requester, node: string): boolean {
  const names = [node, state.catalog.findNode(node)?.node ?? node];
  return names.every((name) => authorizer.allows("session", name, "write"));
}

/**
 * Reports whether the caller may write instances under a service's name. An instance under another
 * spelling would join the service, and receive its traffic.
 */
export function mayWriteService({ authorizer, state }: Requester, name: string): boolean {
  const names = [name, ...state.catalog.listOtherSpellings(name)];
  return names.every((each) => authorizer.allows("service", each, "write"));
}
