import { type NamedRule, parseAclRules } from "../../model/acl/index.ts";
import type { AclPolicyRow } from "../../model/index.ts";
import { WORKLOAD_TABLES, type WorkloadChange } from "../../model/workload/index.ts";
import { findRowNamespace, type Growth, type StateStore } from "../state/index.ts";
import { MIN_TENANT_UPKEEP_RATIO, TENANT_HEADROOM_RATIO, TENANT_SHARES } from "./limits.ts";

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

  /**
   * Reports whether a namespace's growth would exceed the tenants' share, or leave too little of it
   * for smaller namespaces. Without `namespace`, reports whether that is possible for any of them.
   */
  isExceeded(
    { bytes, priority }: Growth,
    quotaBytes: number,
    pendingBytes: number,
    namespace?: string,
  ): boolean {
    if (bytes === 0) return false;
    const { tables, sizeBytes } = this.#state;
    const usedBytes = WORKLOAD_TABLES.reduce((sum, of) => sum + tables.objects.rows[of].bytes, 0);
    const roomBytes = quotaBytes - (sizeBytes - usedBytes);
    const totalBytes = usedBytes + pendingBytes + bytes;
    if (priority !== "data" && priority !== "generated")
      return (
        totalBytes >
        Math.max(roomBytes * TENANT_SHARES.upkeep, quotaBytes * MIN_TENANT_UPKEEP_RATIO)
      );
    const ownBytes =
      namespace === undefined ? usedBytes : (tables.objects.namespaceBytes.get(namespace) ?? 0);
    const headroomBytes = (ownBytes + bytes) * TENANT_HEADROOM_RATIO;
    return totalBytes + headroomBytes > roomBytes * TENANT_SHARES[priority];
  }

  /** Returns the tenant to which a change adds or updates a row, if any. */
  findTenant(change: WorkloadChange): string | undefined {
    const namespace = "put" in change ? findRowNamespace(change.table, change.put) : undefined;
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
