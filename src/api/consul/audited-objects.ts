// Names the objects of the store's writes for the audit log, without their values.
import type { AuditedObject } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import {
  type AclPermissions,
  type AclPlanChange,
  type AclQueryResult,
  getAclPlanTarget,
  getTokenName,
  type KvReadOp,
  type KvWriteOp,
  type MethodRequest,
  type TxnOp,
} from "../../model/index.ts";

/** Returns the key or prefix that an operation writes. A read or a condition has none. */
export function describeKeyOperation(op: KvWriteOp | KvReadOp): readonly AuditedObject[] {
  switch (op.verb) {
    case "set":
    case "cas":
    case "lock":
    case "unlock":
      return [{ action: "write", type: "key", name: byteStringToUtf8(op.key) }];
    case "delete":
    case "delete-cas":
      return [{ action: "delete", type: "key", name: byteStringToUtf8(op.key) }];
    case "delete-tree":
      return [{ action: "delete", type: "prefix", name: byteStringToUtf8(op.prefix) }];
    case "get":
    case "get-or-empty":
    case "get-tree":
    case "check-index":
    case "check-session":
    case "check-not-exists":
      return [];
    default:
      return assertNever(op);
  }
}

/** Returns the object that a transaction's operation writes, if it writes one. */
export function describeTxnOperation(op: TxnOp): readonly AuditedObject[] {
  if (op.kind === "kv") return describeKeyOperation(op.op);
  if (op.kind === "refused" || op.verb === "get") return [];
  const action = op.verb === "set" || op.verb === "cas" ? "write" : "delete";
  switch (op.kind) {
    case "node":
      return [{ action, type: "node", name: op.node.node }];
    case "service": {
      const { service: name, id, node } = op.service;
      return [{ action, type: "service", name, id, node }];
    }
    case "check": {
      const { name, checkId: id, node } = op.check;
      return [{ action, type: "check", name, id, node }];
    }
    default:
      return assertNever(op);
  }
}

export function describeRegistration({
  node: { node },
  service,
  checks,
}: MethodRequest<"Catalog.Register">["registration"]): readonly AuditedObject[] {
  const objects = [
    { type: "node", name: node },
    ...(service ? [{ type: "service", name: service.service, id: service.id, node }] : []),
    ...checks.map(({ name, checkId }) => ({ type: "check", name, id: checkId, node })),
  ];
  return objects.map((object) => ({ action: "write", ...object }));
}

export function describeDeregistration({
  node,
  serviceId,
  checkId,
}: Omit<MethodRequest<"Catalog.Deregister">, "options">): AuditedObject {
  if (serviceId !== "") return { action: "delete", type: "service", name: "", id: serviceId, node };
  if (checkId !== "") return { action: "delete", type: "check", name: "", id: checkId, node };
  return { action: "delete", type: "node", name: node };
}

/** Returns the stored ACL rows of a result, with what each grants. */
export function describeAclRows(
  action: AuditedObject["action"],
  { rows, names }: AclQueryResult,
): readonly AuditedObject[] {
  const { aclTokens = [], aclPolicies = [], aclRoles = [] } = rows;
  const { aclAuthMethods = [], aclBindingRules = [] } = rows;
  const objects = [
    ...aclTokens.map((token) => ({
      type: "token",
      name: getTokenName(token),
      id: token.id,
      grants: [
        ...(token.legacyType === "" ? [] : [`legacy:${token.legacyType}`]),
        ...token.roles.map(({ id }) => `role:${names[id] ?? id}`),
        ...listGrants(token, names),
      ],
    })),
    ...aclPolicies.map(({ id, name }) => ({ type: "policy", name, id })),
    ...aclRoles.map((role) => ({
      type: "role",
      name: role.name,
      id: role.id,
      grants: listGrants(role, names),
    })),
    ...aclAuthMethods.map(({ id }) => ({ type: "auth-method", name: id })),
    ...aclBindingRules.map(({ id, authMethod, bindType, bindName }) => ({
      type: "binding-rule",
      name: authMethod,
      id,
      grants: [`${bindType}:${bindName}`],
    })),
  ];
  return objects.map((object) => ({ action, ...object }));
}

/** Names the objects of a plan as its caller does. A deleted one has only its ID. */
export function describeAclPlan(changes: readonly AclPlanChange[]): readonly AuditedObject[] {
  const types = { aclPolicies: "policy", aclRoles: "role", aclBindingRules: "binding-rule" };
  return changes.map((change): AuditedObject => {
    const { table, id } = getAclPlanTarget(change);
    const object = { action: "write", type: types[table], id } as const;
    if (change.kind === "delete") return { ...object, action: "delete", name: "" };
    if (change.kind === "policy") return { ...object, name: change.policy.name };
    if (change.kind === "rule") {
      const { authMethod, bindType, bindName } = change.rule;
      return { ...object, name: authMethod, grants: [`${bindType}:${bindName}`] };
    }
    const policies = change.role.policies.map((link) => ({ id: link.name || link.id }));
    return {
      ...object,
      name: change.role.name,
      grants: listGrants({ ...change.role, policies }, {}),
    };
  });
}

function listGrants(
  { policies, serviceIdentities, nodeIdentities, templatedPolicies = [] }: AclPermissions,
  names: AclQueryResult["names"],
): readonly string[] {
  return [
    ...policies.map(({ id }) => `policy:${names[id] ?? id}`),
    ...serviceIdentities.map(({ serviceName }) => `service:${serviceName}`),
    ...nodeIdentities.map(({ nodeName }) => `node:${nodeName}`),
    ...templatedPolicies.map(({ templateName, name }) =>
      `templated-policy:${templateName} ${name}`.trimEnd(),
    ),
  ];
}
