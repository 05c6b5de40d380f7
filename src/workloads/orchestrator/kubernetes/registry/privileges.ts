import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getNestedField } from "../../../../lib/util/objects.ts";
import { getResourceId, type ObjectWritePrivileges } from "../../../../model/index.ts";
import {
  type AnyKubeObject,
  asAdmissionPolicy,
  asPolicyBinding,
  findHostAccessSetting,
  findPodSpec,
  getResourceInfo,
  getWorkloadServiceName,
  listContainers,
  NAME_SUFFIX_ANNOTATION,
  NAMESPACE_FINALIZED_ANNOTATION,
  NAMESPACE_HOSTS_ANNOTATION,
} from "../../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  findEscalation,
  findGrantingBinding,
  listBoundRules,
  type UserInfo,
} from "../../../../server/workloads/service-accounts/index.ts";
import { DYNAMIC_PORT_RANGE_END, DYNAMIC_PORT_RANGE_START } from "../../plan/index.ts";
import { addsDestination, allowsAnyAddress, markAnyAddress } from "../network/address-trust.ts";
import { withAnnotation, withoutAnnotation } from "../objects.ts";
import { hasOperatorPolicy, LABEL_PREFIX, relaxesPolicy } from "../pod-security/policy.ts";
import { changesOperatorLimit, hasOperatorLimit, isOperatorLimit } from "../quotas/ownership.ts";
import { findBoundPolicy, findParameterKind } from "../webhooks/matching.ts";
import { isPortOpen } from "./allocate.ts";
import { findUnmountableSecret } from "./mountable-secrets.ts";
import { findEscapedAdmission, findLabelRestriction, findPolicyLabel } from "./namespace-labels.ts";

const OPERATOR_RULE = 'a token with the ACL rule operator = "write"';
const HOST_RULE = 'a token with the ACL rule host = "write"';

/**
 * Returns why a write needs more than access to its namespace, or `undefined`. Only
 * changes count, so a tenant can still scale or label an object that an operator has created.
 */
export function findMissingPrivilege(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { allowsHost, isOperator, user }: ObjectWritePrivileges,
): string | undefined {
  const escalation =
    (user && findEscalation(view.resources, user, object, before)) ??
    (user && findParameterDenial(view, user, object, before)) ??
    findUnmountableSecret(view, object, before);
  if (escalation !== undefined) return escalation;
  const setting = allowsHost ? undefined : findNewHostAccess(object, before);
  if (setting !== undefined) return `${setting} requires ${HOST_RULE}`;
  if (isOperator) return undefined;
  if (before !== undefined && changesOperatorLimit(view, object, before))
    return `changing an operator's limit, or the usage that counts toward it, requires ${OPERATOR_RULE}`;
  if (object.kind === "Namespace") return findNamespaceDenial(view, object, before);
  return allowsHost ? undefined : findNewNodePort(view, object, before);
}

/**
 * Marks a new workload whose token may not register its name in the catalog, because nodes register
 * its pods with their own tokens. An update keeps the stored mark.
 */
export function withNameSuffixMark(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { isOperator, canRegister }: ObjectWritePrivileges,
): AnyKubeObject {
  if (findPodSpec(object) === undefined) return object;
  const { namespace = "", name } = object.metadata;
  const needsMark =
    before === undefined
      ? !isOperator && !canRegister(getWorkloadServiceName(namespace, name))
      : before.metadata.annotations?.[NAME_SUFFIX_ANNOTATION] !== undefined;
  if (needsMark) return withAnnotation(object, NAME_SUFFIX_ANNOTATION, "true");
  return withoutAnnotation(object, NAME_SUFFIX_ANNOTATION);
}

/** Requires read access to the parameters of an admission policy, whose messages can quote them. */
function findParameterDenial(
  { resources }: WorkloadStateView,
  user: UserInfo,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  const binding = asPolicyBinding(object);
  const policy = binding ? findBoundPolicy(resources, binding) : asAdmissionPolicy(object);
  if ((binding ? binding.spec.paramRef : policy?.spec.paramKind) === undefined) return undefined;
  if (deepEqual(getNestedField(object, "spec"), getNestedField(before, "spec"))) return undefined;
  const kind = findParameterKind(resources, policy);
  const { group, plural } = kind ? getResourceInfo(kind) : { group: "*", plural: "*" };
  const { namespace = "", name = "" } = binding?.spec.paramRef ?? {};
  const read = { verb: "get", group, resource: plural, subresource: "", namespace, name };
  if (findGrantingBinding(listBoundRules(resources, user, namespace), read)) return undefined;
  return `the parameters require the verb get on resource "${plural}" in API group "${group}"`;
}

/** Records whether the writer of endpoint addresses has host access, because nodes dial them. */
export function withAddressTrust(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
  { allowsHost }: ObjectWritePrivileges,
): AnyKubeObject {
  if (object.kind !== "Endpoints" && object.kind !== "EndpointSlice") return object;
  const staysTrusted = !!before && allowsAnyAddress(before) && !addsDestination(before, object);
  return markAnyAddress(object, allowsHost || staysTrusted);
}

function findNewHostAccess(
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  if (object.kind === "PersistentVolume") {
    const { nfs, hostPath, local } = object.spec;
    if (nfs !== undefined) return "nfs";
    return (hostPath ?? local) === undefined ? undefined : "a host directory";
  }
  const spec = findPodSpec(object)?.spec;
  const isEdited = spec !== undefined && !deepEqual(spec, before && findPodSpec(before)?.spec);
  return isEdited ? findHostAccessSetting(spec) : undefined;
}

/** Returns why a tenant may not delete an object in its namespace, or `undefined`. */
export function findDeletionDenial(
  view: WorkloadStateView,
  object: AnyKubeObject,
): string | undefined {
  if (isOperatorLimit(object))
    return `deleting an operator's ${object.kind} requires ${OPERATOR_RULE}`;
  const restriction = describeRestriction(view, object);
  if (restriction === undefined) return undefined;
  return `deleting a namespace with ${restriction} requires ${OPERATOR_RULE}, because it could be recreated without that restriction`;
}

/** Describes a label or limit that restricts a namespace and that its tenants may not remove. */
function describeRestriction(
  view: WorkloadStateView,
  object: AnyKubeObject | undefined,
): string | undefined {
  if (object?.kind !== "Namespace") return undefined;
  if (hasOperatorPolicy(object)) return `an operator's ${LABEL_PREFIX}enforce label`;
  if (hasOperatorLimit(view, object.metadata.name)) return "an operator's quota or limit";
  return findLabelRestriction(view, object);
}

function findNamespaceDenial(
  view: WorkloadStateView,
  namespace: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  const { annotations, ownerReferences } = namespace.metadata;
  for (const key of [NAMESPACE_HOSTS_ANNOTATION, NAMESPACE_FINALIZED_ANNOTATION])
    if (annotations?.[key] !== before?.metadata.annotations?.[key])
      return `changing ${key} requires ${OPERATOR_RULE}`;
  if (relaxesPolicy(namespace, before))
    return `lowering or removing ${LABEL_PREFIX}enforce, or changing its version, requires ${OPERATOR_RULE}`;
  // The garbage collector would delete a namespace whose owner does not exist.
  const keepsOwners = deepEqual(ownerReferences, before?.metadata.ownerReferences);
  const imposed = keepsOwners ? undefined : describeRestriction(view, before);
  if (imposed !== undefined)
    return `changing the owners of a namespace with ${imposed} requires ${OPERATOR_RULE}`;
  const escaped = findEscapedAdmission(view, namespace, before);
  if (escaped !== undefined)
    return `these labels would exempt the namespace from the ${escaped}, which requires ${OPERATOR_RULE}`;
  const label = findPolicyLabel(view, namespace, before);
  if (label === undefined) return undefined;
  return `changing the label ${label} requires ${OPERATOR_RULE}, because a NetworkPolicy of another namespace selects by it`;
}

/** Returns why a tenant may not open a port that the object adds, if there is such a port. */
function findNewNodePort(
  view: WorkloadStateView,
  object: AnyKubeObject,
  before: AnyKubeObject | undefined,
): string | undefined {
  const held = new Set(listChosenPorts(before).map(({ port, protocol }) => `${port}/${protocol}`));
  for (const { port, protocol } of listChosenPorts(object)) {
    if (held.has(`${port}/${protocol}`)) continue;
    if (object.kind !== "Service") return `hostPort ${port} requires ${HOST_RULE}`;
    if (port < DYNAMIC_PORT_RANGE_START || port > DYNAMIC_PORT_RANGE_END)
      return `load balancer port ${port} requires ${HOST_RULE}; use a port from ${DYNAMIC_PORT_RANGE_START} to ${DYNAMIC_PORT_RANGE_END}, the type NodePort or an Ingress`;
    if (isPortOpen({ id: getResourceId(object), view }, port))
      return `load balancer port ${port} is already allocated`;
  }
  return undefined;
}

/** Lists the ports that an object opens on the nodes, except allocated node ports. */
function listChosenPorts(
  object: AnyKubeObject | undefined,
): readonly { readonly port: number; readonly protocol: string }[] {
  if (object?.kind === "Service")
    return object.spec.type === "LoadBalancer" ? (object.spec.ports ?? []) : [];
  const spec = object && findPodSpec(object)?.spec;
  return (spec === undefined ? [] : listContainers(spec))
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ hostPort, protocol }) => (hostPort ? { port: hostPort, protocol } : []));
}
