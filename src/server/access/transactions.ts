import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { mapPages } from "../../lib/util/page-stream.ts";
import type {
  CatalogVerb,
  Check,
  KvReadOp,
  KvWriteOp,
  ServiceInstance,
  TxnError,
  TxnOp,
  TxnResponse,
  TxnResult,
} from "../../model/index.ts";
import { type AuthorizationContext, requirePermission } from "./authorization.ts";
import { mayWriteNode, mayWriteService } from "./catalog-names.ts";
import { authorizeDeregistration } from "./registrations.ts";
import { canReadNode, canReadService, filterVisibleRows } from "./visible.ts";

/** Authorizes one KV write. Throws an error with code `permission-denied`. */
export function authorizeKvWrite({ authorizer }: AuthorizationContext, write: KvWriteOp): void {
  requirePermission(
    write.verb === "delete-tree"
      ? authorizer.allowsWriteUnder(write.prefix)
      : authorizer.allows("key", write.key, "write"),
  );
}

/**
 * Returns an error for each denied operation. A plain read is never denied; unreadable entries are
 * filtered from its results. A KV condition on an unreadable key is denied, because its outcome
 * would leak information about the key.
 */
export function findDeniedOps(
  requester: AuthorizationContext,
  ops: readonly TxnOp[],
): readonly TxnError[] {
  return ops.flatMap((op, opIndex) => {
    try {
      checkOp(requester, op);
      return [];
    } catch (error) {
      if (!(error instanceof KvorumError) || error.code !== "permission-denied") throw error;
      return [{ opIndex, what: error.message }];
    }
  });
}

export function filterTxnResults(
  requester: AuthorizationContext,
  response: TxnResponse,
): TxnResponse {
  const filter = (page: readonly TxnResult[]): readonly TxnResult[] =>
    filterVisibleRows(page, (result) => canReadResult(requester, result));
  const results = filter(response.results);
  if (response.more !== undefined)
    return { ...response, results, more: mapPages(response.more, filter) };
  return results === response.results ? response : { ...response, results };
}

function checkOp(requester: AuthorizationContext, op: TxnOp): void {
  switch (op.kind) {
    case "kv":
      return isKvRead(op.op) ? checkKvRead(requester, op.op) : authorizeKvWrite(requester, op.op);
    case "node":
      if (op.verb === "get") return undefined;
      // A deletion selects its node by name alone.
      return requirePermission(
        mayWriteNode(requester, op.node.node, isDelete(op.verb) ? "" : op.node.id),
      );
    case "service":
      if (isDelete(op.verb))
        return authorizeDeregistration(requester, {
          node: op.service.node,
          serviceId: op.service.id,
        });
      return op.verb === "get" ? undefined : checkServiceWrite(requester, op.service);
    case "check":
      if (isDelete(op.verb))
        return authorizeDeregistration(requester, {
          node: op.check.node,
          checkId: op.check.checkId,
        });
      return op.verb === "get" ? undefined : checkCheckWrite(requester, op.check);
    case "refused":
      return undefined;
    default:
      return assertNever(op);
  }
}

/** Consul requires write access for `check-not-exists`, and read access for other conditions. */
function checkKvRead({ authorizer }: AuthorizationContext, read: KvReadOp): void {
  if (read.verb === "get" || read.verb === "get-or-empty" || read.verb === "get-tree") return;
  requirePermission(
    authorizer.allows("key", read.key, read.verb === "check-not-exists" ? "write" : "read"),
  );
}

/**
 * Requires write access to the instance's service. If the write replaces an existing instance, also
 * requires write access to that instance's service.
 */
function checkServiceWrite(
  requester: AuthorizationContext,
  instance: Pick<ServiceInstance, "node" | "id" | "service">,
): void {
  const { state } = requester;
  const replaced = state.catalog.findInstance(instance.node, instance.id || instance.service);
  for (const { service } of [instance, replaced ?? instance])
    requirePermission(mayWriteService(requester, service));
}

/**
 * Requires write access to the service or node that the check belongs to. If the check replaces an
 * existing check, the same requirement applies to the existing one.
 */
function checkCheckWrite(
  requester: AuthorizationContext,
  check: Pick<Check, "node" | "checkId" | "serviceId" | "serviceName">,
): void {
  const replaced = requester.state.health.findCheck(check.node, check.checkId);
  for (const each of [check, replaced ?? check])
    requirePermission(
      each.serviceId === ""
        ? mayWriteNode(requester, each.node)
        : mayWriteService(requester, getCheckServiceName(requester, each)),
    );
}

function getCheckServiceName(
  { state }: AuthorizationContext,
  check: { readonly node: string; readonly serviceId: string; readonly serviceName: string },
): string {
  return state.catalog.findInstance(check.node, check.serviceId)?.service ?? check.serviceName;
}

function canReadResult(requester: AuthorizationContext, result: TxnResult): boolean {
  switch (result.kind) {
    case "kv":
      return requester.authorizer.allows("key", result.entry.key, "read");
    case "node":
      return canReadNode(requester, result.node.node);
    case "service":
      return canReadService(requester, result.service.service);
    case "check":
      return (
        canReadNode(requester, result.check.node) &&
        canReadService(requester, result.check.serviceName)
      );
    default:
      return assertNever(result);
  }
}

const isDelete = (verb: CatalogVerb): boolean => verb === "delete" || verb === "delete-cas";

function isKvRead(op: KvWriteOp | KvReadOp): op is KvReadOp {
  return op.verb.startsWith("get") || op.verb.startsWith("check-");
}
