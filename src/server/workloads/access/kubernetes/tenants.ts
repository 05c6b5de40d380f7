import { diffTrees } from "../../../../lib/util/collections/cow-diff.ts";
import { CowTree } from "../../../../lib/util/collections/cow-tree.ts";
import type { AclGrants, Authorizer } from "../../../../model/acl/index.ts";
import { type AclTokenRow, getResource } from "../../../../model/index.ts";
import { resolveTokenPermissions } from "../../../access/grants.ts";
import type { ServerAclSettings, TokenResolver } from "../../../access/tokens.ts";
import type { StateStore } from "../../../state/index.ts";
import { canRunHostAccessPods } from "../resources.ts";

/** The permissions of some ACL tokens, or of a policy that no token has at the moment. */
export interface AclHolder {
  /** Names the policies, for messages. */
  readonly description: string;
  readonly authorizer: Authorizer;
}

/** What the ACLs allow to the service accounts of one namespace. */
interface NamespaceLimits {
  /** The holders that can write to the namespace without being operators. */
  readonly tenants: readonly AclHolder[];
  readonly allowsHost: boolean;
}

/** The tokens with the same policies and roles, which have the same access to Kubernetes objects. */
interface TokenGroup {
  readonly sample: AclTokenRow;
  size: number;
  /** The state of the policies and roles from which the remaining fields were computed. */
  version?: string;
  policyIds: readonly string[];
  /** Absent if the rules do not concern Kubernetes. */
  holder?: AclHolder | undefined;
}

const NAMESPACE_RULE = /kubernetes_namespace/i;
const RELEVANT_RULE = /kubernetes_namespace|operator/i;

/**
 * Finds the ACL tokens that control a namespace, if ACLs deny by default. A new token with the same
 * policies as another one, as from a login, costs constant time.
 */
export class TenantIndex {
  readonly #state: StateStore;
  readonly #datacenter: string;
  readonly #resolver: TokenResolver;
  readonly #groups = new Map<string, TokenGroup>();
  readonly #byNamespace = new Map<string, NamespaceLimits>();
  #holders: readonly AclHolder[] = [];
  #policyVersion = "";
  #tokens = new CowTree<AclTokenRow>().freeze();

  constructor(state: StateStore, settings: ServerAclSettings, resolver: TokenResolver) {
    this.#state = state;
    this.#datacenter = settings.datacenter;
    this.#resolver = resolver;
  }

  /**
   * Returns the limits for a namespace's accounts. They get host access if a rule for the namespace
   * is combined with the `host` rule, and no holder without host access could take them over.
   */
  getLimits(namespace: string): NamespaceLimits {
    this.#refresh();
    const known = this.#byNamespace.get(namespace);
    if (known !== undefined) return known;
    const owners = this.#holders.filter(({ authorizer }) =>
      authorizer.allows("kubernetes_namespace", namespace, "write"),
    );
    const writers = [...owners, ...this.#holders.filter(isOperator)];
    const limits = {
      tenants: owners.filter((holder) => !isOperator(holder)),
      allowsHost:
        owners.length > 0 && writers.every(({ authorizer }) => canRunHostAccessPods(authorizer)),
    };
    if (getResource(this.#state.resources.rows, "Namespace", "", namespace) !== undefined)
      this.#byNamespace.set(namespace, limits);
    return limits;
  }

  /** Compiles, in short steps, the policies that `getLimits` would otherwise compile at once. */
  *prepare(): Generator<void, void> {
    const version = this.#findPendingVersion();
    if (version === undefined) return;
    for (const group of [...this.#groups.values()]) {
      if (group.version === version) continue;
      const { rules } = resolveTokenPermissions(this.#state, group.sample, this.#datacenter);
      if (rules.some((text) => RELEVANT_RULE.test(text))) yield* this.#resolver.precompile(rules);
      yield;
    }
    for (const { rules } of this.#state.acl.list("aclPolicies").value)
      if (NAMESPACE_RULE.test(rules)) yield* this.#resolver.precompile([rules]);
    this.#refresh();
  }

  /** Returns the version of the policies and roles, or `undefined` if the holders are current. */
  #findPendingVersion(): string | undefined {
    const { acl, generation } = this.#state;
    const version = [
      generation,
      acl.getTableIndex("aclPolicies"),
      acl.getTableIndex("aclRoles"),
    ].join();
    if (this.#updateGroups()) this.#policyVersion = "";
    return version === this.#policyVersion ? undefined : version;
  }

  #refresh(): void {
    const { acl } = this.#state;
    const version = this.#findPendingVersion();
    if (version === undefined) return;
    const linked = new Set<string>();
    for (const group of this.#groups.values()) {
      if (group.version !== version) Object.assign(group, this.#resolve(group.sample), { version });
      for (const id of group.policyIds) linked.add(id);
    }
    // A policy counts even without a token, because the tokens of a login come and go.
    const unlinked = acl
      .list("aclPolicies")
      .value.filter(({ id, rules }) => !linked.has(id) && NAMESPACE_RULE.test(rules))
      .map(({ name, rules }) => this.#createHolder(`the ACL policy ${name}`, [rules]));
    this.#holders = [...this.#groups.values()]
      .flatMap(({ holder }) => holder ?? [])
      .concat(unlinked);
    this.#policyVersion = version;
    this.#byNamespace.clear();
  }

  /** Applies the changes to the tokens. Returns whether a group has appeared or disappeared. */
  #updateGroups(): boolean {
    const [previous, current] = [this.#tokens, this.#state.acl.freeze("aclTokens")];
    this.#tokens = current;
    let hasChanged = false;
    const count = (token: AclTokenRow, change: 1 | -1): void => {
      const { policies, roles, legacyRules, legacyType } = token;
      const key = [legacyType, legacyRules, ...[...policies, ...roles].map(({ id }) => id)].join();
      const group = this.#groups.get(key) ?? { sample: token, size: 0, policyIds: [] };
      hasChanged ||= group.size === 0 || group.size + change === 0;
      group.size += change;
      if (group.size === 0) this.#groups.delete(key);
      else this.#groups.set(key, group);
    };
    for (const { before, after } of diffTrees(previous, current)) {
      if (after !== undefined) count(after, 1);
      if (before !== undefined) count(before, -1);
    }
    return hasChanged;
  }

  #resolve(token: AclTokenRow): Pick<TokenGroup, "holder" | "policyIds"> {
    const { acl } = this.#state;
    const roles = token.roles.flatMap(({ id }) => acl.get("aclRoles", id).value ?? []);
    const policies = [token, ...roles].flatMap((each) => acl.policies(each.policies));
    const policyIds = policies.map(({ id }) => id);
    const { rules, isManagement } = resolveTokenPermissions(this.#state, token, this.#datacenter);
    if (isManagement || !rules.some((text) => RELEVANT_RULE.test(text)))
      return { policyIds, holder: undefined };
    const names = policies.map(({ name }) => name).join(" and ");
    const description = names ? `an ACL token with the policy ${names}` : "a legacy ACL token";
    return { policyIds, holder: this.#createHolder(description, rules) };
  }

  #createHolder(description: string, rules: AclGrants["rules"]): AclHolder {
    const grants = { accessorId: "", isManagement: false, rules, services: [], nodes: [] };
    return { description, authorizer: this.#resolver.createAuthorizer(grants) };
  }
}

function isOperator({ authorizer }: AclHolder): boolean {
  return authorizer.allowsGlobal("operator", "write");
}
