import type {
  AclFound,
  CatalogNode,
  Check,
  CheckedInstance,
  EngineResponse,
  NodeWithAll,
  PreparedQuery,
  QueryResolved,
  ServiceInstance,
  ServiceWithNode,
} from "../../model/index.ts";
import type { Requester } from "./gate.ts";

/** What of a list the requester may see: rows of nodes and services that it may read. A filter of nothing gives the list itself, so that shared answers stay one. */
export function visible<T>(rows: readonly T[], isVisible: (row: T) => boolean): readonly T[] {
  return rows.every(isVisible) ? rows : rows.filter(isVisible);
}

export const seesNode = ({ may }: Requester, node: string): boolean => may.allows("node", node, "read");
export const seesService = ({ may }: Requester, service: string): boolean => service === "" || may.allows("service", service, "read");

export function visibleNodes(requester: Requester, nodes: readonly CatalogNode[]): readonly CatalogNode[] {
  return visible(nodes, ({ node }) => seesNode(requester, node));
}

export function visibleChecks(requester: Requester, checks: readonly Check[]): readonly Check[] {
  return visible(checks, ({ node, serviceName }) => seesNode(requester, node) && seesService(requester, serviceName));
}

export function visibleInstances<T extends ServiceWithNode | CheckedInstance>(requester: Requester, instances: readonly T[]): readonly T[] {
  return visible(instances, ({ node, service }) => seesNode(requester, node.node) && seesService(requester, service.service));
}

export function visibleNode<T extends { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] }>(
  requester: Requester,
  found: T,
): T | undefined {
  if (!seesNode(requester, found.node.node)) return undefined;
  return { ...found, services: visible(found.services, ({ service }) => seesService(requester, service)) };
}

/** As Consul 1.8 has it, whose rule for a node's services goes by their ids: here by their names too, so that nothing shows that may not be read. */
export function visibleNodeServices<T extends { readonly node: CatalogNode; readonly services: readonly ServiceInstance[] }>(
  requester: Requester,
  found: T,
): T | undefined {
  const shown = visibleNode(requester, found);
  return shown === undefined ? undefined : { ...shown, services: visible(shown.services, ({ id }) => seesService(requester, id)) };
}

export function visibleDump(requester: Requester, found: NodeWithAll): NodeWithAll | undefined {
  const shown = visibleNode(requester, found);
  return shown === undefined ? undefined : { ...shown, checks: visibleChecks(requester, shown.checks) };
}

/** A query without a name is its maker's: only who may manage access sees it. The token that it runs with is shown to nobody else either. */
export function visibleQuery({ may }: Requester, query: PreparedQuery): PreparedQuery | undefined {
  const manages = may.allowsWhole("acl", "write");
  const hasPrefix = query.name !== "" || query.template.type !== "";
  if (!manages && !(hasPrefix && may.allows("query", query.name, "read"))) return undefined;
  return manages || query.token === "" ? query : { ...query, token: "<hidden>" };
}

/** A query with a token finds what that token may see, whoever executes it (Consul api-docs, prepared queries). The token stays on the servers. */
export function visibleExecution(requester: Requester, { query, instances }: QueryResolved): QueryResolved {
  const may = query.token === "" ? requester.may : requester.tokens.authorizer(query.token);
  return { query: { ...query, token: "" }, instances: visibleInstances({ ...requester, may }, instances) };
}

/** Secrets are shown to those alone who may change them. */
export function visibleAcl({ may }: Requester, found: AclFound): AclFound {
  const { aclTokens } = found.rows;
  if (aclTokens === undefined || may.allowsWhole("acl", "write")) return found;
  return { ...found, rows: { aclTokens: aclTokens.map((token) => ({ ...token, secretId: "<hidden>" })) } };
}

/**
 * Hides join tokens from callers without `operator:write`. The manager token also requires
 * `host:write`, because a manager can run any program on any node.
 */
export function visibleSwarm({ may }: Requester, response: EngineResponse): EngineResponse {
  const { body } = response;
  if (typeof body !== "object" || body === null || !("JoinTokens" in body)) return response;
  const isOperator = may.allowsWhole("operator", "write");
  if (isOperator && may.allowsWhole("host", "write")) return response;
  const { Worker } = body.JoinTokens as { readonly Worker: string };
  return { ...response, body: { ...body, JoinTokens: { Worker: isOperator ? Worker : "<hidden>", Manager: "<hidden>" } } };
}
