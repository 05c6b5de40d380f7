import { type NamedRule, parseAclRules } from "../../model/acl/index.ts";
import type { AclPolicyRow } from "../../model/index.ts";
import { WORKLOAD_TABLES, type WorkloadChange } from "../../model/workload/index.ts";
import type { Growth, StateStore } from "../state/index.ts";
import { MIN_TENANT_UPKEEP_RATIO, TENANT_SHARES } from "./limits.ts";

/**
 * Keeps tenants from filling the store. A tenant is a namespace that an ACL policy lets a
 * token write. Rows that controllers write count too, because one small object can create many.
 */
export class TenantShare {
  readonly #state: StateStore;
  readonly #rulesByPolicy = new WeakMap<AclPolicyRow, readonly NamedRule[]>();
  #rules = { generation: -1, index: -1, list: [] as readonly NamedRule[] };

  constructor(state: StateStore) {
    this.#state = state;
  }

  /** Reports whether all workloads together would exceed the size up to which tenants may write. */
  isExceeded({ bytes, priority }: Growth, quotaBytes: number, pendingBytes: number): boolean {
    if (bytes === 0) return false;
    const { tables, sizeBytes } = this.#state;
    const usedBytes = WORKLOAD_TABLES.reduce((sum, of) => sum + tables.objects.rows[of].bytes, 0);
    const roomBytes = quotaBytes - (sizeBytes - usedBytes);
    const limitBytes =
      priority === "data" || priority === "generated"
        ? roomBytes * TENANT_SHARES[priority]
        : Math.max(roomBytes * TENANT_SHARES.upkeep, quotaBytes * MIN_TENANT_UPKEEP_RATIO);
    return usedBytes + pendingBytes + bytes > limitBytes;
  }

  /** Returns the tenant to which a change adds or updates a row, if any. */
  findTenant(change: WorkloadChange): string | undefined {
    const namespace = findNamespace(change);
    if (namespace === undefined) return undefined;
    const isDelegated = this.#listRules().some(({ name, isPrefix }) =>
      isPrefix ? namespace.startsWith(name) : namespace === name,
    );
    return isDelegated ? namespace : undefined;
  }

  /** Returns the rules of all policies that allow writes to namespaces. */
  #listRules(): readonly NamedRule[] {
    const { acl, generation, tables } = this.#state;
    const index = acl.getTableIndex("aclPolicies");
    if (generation !== this.#rules.generation || index !== this.#rules.index) {
      const policies = [...tables.objects.rows.aclPolicies.entries()];
      const list = policies.flatMap(([, policy]) => this.#parseRules(policy));
      this.#rules = { generation, index, list };
    }
    return this.#rules.list;
  }

  #parseRules(policy: AclPolicyRow): readonly NamedRule[] {
    if (!/kubernetes_namespace/i.test(policy.rules)) return [];
    const rules =
      this.#rulesByPolicy.get(policy) ??
      parseAclRules(policy.rules).named.filter(
        ({ resource, access }) => resource === "kubernetes_namespace" && access === "write",
      );
    this.#rulesByPolicy.set(policy, rules);
    return rules;
  }
}

function findNamespace(change: WorkloadChange): string | undefined {
  if (!("put" in change) || change.table === "clusters" || change.table === "nodes")
    return undefined;
  if (change.table === "certificates") return undefined;
  if (change.table === "resources") {
    const { kind, metadata } = change.put.object;
    return kind === "Namespace" ? metadata.name : metadata.namespace;
  }
  // A Compose project can have the same name as a namespace.
  const isKubernetes =
    change.table === "tasks"
      ? change.put.spec.Instance !== undefined
      : change.put.spec.Owner?.FrontEnd === "kubernetes";
  return isKubernetes ? change.put.spec.Namespace : undefined;
}
