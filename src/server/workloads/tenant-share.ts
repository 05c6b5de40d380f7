import { type NamedRule, parseAclRules } from "../../model/acl/index.ts";
import type { AclPolicyRow } from "../../model/index.ts";
import { WORKLOAD_TABLES } from "../../model/workload/index.ts";
import { getReserveBytes } from "../quota/capacity.ts";
import type { SizeLimit } from "../quota/ledger.ts";
import {
  ALARM_HYSTERESIS_RATIO,
  TENANT_HEADROOM_RATIO,
  TENANT_SHARE_RATIO,
} from "../quota/limits.ts";
import type { MemoryLimit } from "../quota/memory-limit.ts";
import { createTenantShareError } from "../quota/messages.ts";
import type { StateStore } from "../state/index.ts";

/**
 * Keeps tenants from filling the store. A tenant is a namespace that an ACL policy lets a
 * token write. Rows that controllers write count too, because one small object can create many.
 */
export class TenantShare {
  readonly #state: StateStore;
  readonly #memory: MemoryLimit;
  readonly #rulesByPolicy = new WeakMap<AclPolicyRow, readonly NamedRule[]>();
  #rules = { generation: -1, index: -1, list: [] as readonly NamedRule[] };
  #lastRefused: string | undefined;

  constructor(state: StateStore, memory: MemoryLimit) {
    this.#state = state;
    this.#memory = memory;
  }

  /** Returns the limit of a namespace, if it is a tenant. It leaves room for smaller ones. */
  findLimit(namespace: string | undefined): SizeLimit | undefined {
    if (namespace === undefined) return undefined;
    const isTenant = this.#listRules().some(({ name, isPrefix }) =>
      isPrefix ? namespace.startsWith(name) : namespace === name,
    );
    if (!isTenant) return undefined;
    const { rows, namespaceBytes } = this.#state.tables.objects;
    const { quotaBytes } = this.#memory;
    const usedBytes = WORKLOAD_TABLES.reduce((sum, table) => sum + rows[table].bytes, 0);
    const shareBytes = (quotaBytes - (this.#state.sizeBytes - usedBytes)) * TENANT_SHARE_RATIO;
    const ownBytes = namespaceBytes.get(namespace) ?? 0;
    const leftBytes = Math.max(0, shareBytes - (usedBytes - ownBytes));
    return {
      id: "tenants",
      roomBytes: leftBytes / (1 + TENANT_HEADROOM_RATIO) - ownBytes,
      // Other data can push a tenant up to 35% of the quota above its limit.
      reserveBytes: 2 * getReserveBytes(quotaBytes),
      refuse: () => {
        this.#lastRefused = namespace;
        return createTenantShareError(namespace);
      },
    };
  }

  /** Returns the namespace that was last refused, while it has almost no room. */
  findFullTenant(): string | undefined {
    const tenant = this.#lastRefused ?? "";
    if (this.#state.tables.objects.namespaceBytes.get(tenant) === undefined) return undefined;
    const roomBytes = this.findLimit(this.#lastRefused)?.roomBytes ?? Number.POSITIVE_INFINITY;
    return roomBytes < this.#memory.quotaBytes * ALARM_HYSTERESIS_RATIO ? tenant : undefined;
  }

  forgetRefusal(): void {
    this.#lastRefused = undefined;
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
