import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { type AclGrants, type Authorizer, AuthorizerFactory } from "../../../model/acl/index.ts";
import { type AclTokenRow, getResource } from "../../../model/index.ts";
import type { StateStore } from "../../state/index.ts";
import { resolveTokenPermissions } from "../grants.ts";
import { canRunHostAccessPods } from "../resources.ts";
import type { ServerAclSettings } from "../tokens.ts";

/** The permissions of some ACL tokens, or of a policy that no token has at the moment. */
export interface AclHolder {
  /** Names one of the tokens or the policy, for messages. */
  readonly description: string;
  readonly authorizer: Authorizer;
}

/** What the ACLs allow to the service accounts of one namespace. */
interface NamespaceLimits {
  /** The holders that can write to the namespace without being operators. */
  readonly tenants: readonly AclHolder[];
  readonly allowsHost: boolean;
}

const NAMESPACE_RULE = /kubernetes_namespace/i;
const RELEVANT_RULE = /kubernetes_namespace|operator/i;

/** Tokens with the same links have the same access to Kubernetes objects. */
const getLinks = memoizeByObject(({ policies, roles, legacyRules, legacyType }: AclTokenRow) => ({
  key: [legacyType, legacyRules, ...[...policies, ...roles].map(({ id }) => id)].join(),
}));

/** Finds the ACL tokens that control a namespace, if ACLs deny by default. */
export class TenantIndex {
  readonly #state: StateStore;
  readonly #datacenter: string;
  readonly #authorizers: AuthorizerFactory;
  /** The holder for each set of links, or `undefined` if its rules are irrelevant. */
  #byLinks = new Map<string, AclHolder | undefined>();
  readonly #byNamespace = new Map<string, NamespaceLimits>();
  #holders: readonly AclHolder[] = [];
  #policyVersion = "";
  #tokenIndex = -1;

  constructor(state: StateStore, settings: ServerAclSettings) {
    this.#state = state;
    this.#datacenter = settings.datacenter;
    this.#authorizers = new AuthorizerFactory(settings);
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

  #refresh(): void {
    const { acl, generation } = this.#state;
    const indexes = [generation, acl.getTableIndex("aclPolicies"), acl.getTableIndex("aclRoles")];
    const tokenIndex = acl.getTableIndex("aclTokens");
    const isSamePolicies = indexes.join() === this.#policyVersion;
    if (isSamePolicies && tokenIndex === this.#tokenIndex) return;
    this.#policyVersion = indexes.join();
    this.#tokenIndex = tokenIndex;
    const previous = isSamePolicies ? this.#byLinks : undefined;
    this.#byLinks = new Map();
    const linked = new Set<string>();
    for (const token of acl.list("aclTokens").value) {
      const { key } = getLinks(token);
      if (this.#byLinks.has(key)) continue;
      this.#byLinks.set(key, previous?.has(key) ? previous.get(key) : this.#resolveToken(token));
      const roles = token.roles.flatMap(({ id }) => acl.get("aclRoles", id).value ?? []);
      for (const { policies } of [token, ...roles]) for (const { id } of policies) linked.add(id);
    }
    // A policy counts even without a token, because the tokens of a login come and go.
    const unlinked = acl
      .list("aclPolicies")
      .value.filter(({ id, rules }) => !linked.has(id) && NAMESPACE_RULE.test(rules))
      .map(({ name, rules }) => this.#createHolder(`the ACL policy "${name}"`, [rules]));
    this.#holders = [...this.#byLinks.values(), ...unlinked].filter((one) => one !== undefined);
    this.#byNamespace.clear();
  }

  #resolveToken(token: AclTokenRow): AclHolder | undefined {
    const { rules, isManagement } = resolveTokenPermissions(this.#state, token, this.#datacenter);
    if (isManagement || !rules.some((text) => RELEVANT_RULE.test(text))) return undefined;
    return this.#createHolder(`the ACL token ${token.id}`, rules);
  }

  #createHolder(description: string, rules: AclGrants["rules"]): AclHolder {
    const grants = { accessorId: "", isManagement: false, rules, services: [], nodes: [] };
    return { description, authorizer: this.#authorizers.create(grants) };
  }
}

function isOperator({ authorizer }: AclHolder): boolean {
  return authorizer.allowsGlobal("operator", "write");
}
