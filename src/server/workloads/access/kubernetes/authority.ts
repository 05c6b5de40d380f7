import { createHash } from "node:crypto";
import { type Clock, isSameSecret, TimeSlicer } from "../../../../lib/platform/index.ts";
import { LruCache } from "../../../../lib/util/collections/lru-cache.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { ALLOW_ALL, type Authorizer } from "../../../../model/acl/index.ts";
import { ANONYMOUS_SECRET } from "../../../../model/index.ts";
import { getResourceInfo, RESOURCE_KINDS } from "../../../../model/kubernetes/index.ts";
import { encodeDelegation } from "../../../access/delegation.ts";
import type { TokenResolver } from "../../../access/tokens.ts";
import type { StateStore } from "../../../state/index.ts";
import {
  type AccessAttributes,
  type AuthenticatedToken,
  type BoundRules,
  buildUser,
  checkToken,
  findGrantingBinding,
  getSigningKey,
  listBoundRules,
  type PolicyRule,
  parseAccountName,
  RBAC_KINDS,
  type ResourceAttributes,
  type SigningKey,
  type UserInfo,
} from "../../service-accounts/index.ts";
import { canRunHostAccessPods, PUBLIC_KINDS } from "../resources.ts";
import type { AclHolder, TenantIndex } from "./tenants.ts";

const READ_VERBS = ["get", "list", "watch"];
const REVIEW_GROUPS = ["authentication.k8s.io", "authorization.k8s.io"];

/** A caller of the Kubernetes API. RBAC applies to it unless it has `acl`. */
export interface KubernetesCaller {
  readonly user: UserInfo;
  readonly acl?: Authorizer;
}

export interface AccessDecision {
  readonly isAllowed: boolean;
  /** The binding that allows the request, or the tenant that prevents it. It may be empty. */
  readonly reason: string;
}

interface KubernetesAuthorityOptions {
  readonly state: StateStore;
  readonly tenants: TenantIndex | undefined;
  readonly tokens: TokenResolver;
  readonly wall: () => number;
}

/** The number of pairs of a user and a namespace whose rules are cached. */
const MAX_CACHED_RULE_LISTS = 4_096;
const ADMINISTRATOR = { user: buildUser("kvorum:admin", ["system:masters"]), acl: ALLOW_ALL };

/** Authenticates and authorizes the callers of the Kubernetes API from this server's state. */
export class KubernetesAuthority {
  readonly state: StateStore;
  readonly #options: KubernetesAuthorityOptions;
  /** Absent unless ACLs deny by default, because only then do clients use ACL tokens. */
  readonly #tenants: TenantIndex | undefined;
  readonly #rules = new LruCache<string, readonly BoundRules[]>(MAX_CACHED_RULE_LISTS);
  #rulesVersion = "";
  #preparing: Promise<void> | undefined;

  constructor(options: KubernetesAuthorityOptions) {
    this.state = options.state;
    this.#options = options;
    this.#tenants = options.tenants;
  }

  /** The key of service account tokens. It is absent until a server has announced the API. */
  get key(): SigningKey | undefined {
    const secret = this.state.workloads.cluster().value?.kubernetes?.accountKey;
    return secret === undefined ? undefined : getSigningKey(secret);
  }

  /**
   * Identifies the token of a service account, an ACL token or the administrator's token. Returns
   * `undefined` if it is invalid.
   */
  authenticate(
    bearer: string,
    adminToken = this.state.workloads.cluster().value?.kubernetes?.token,
  ): KubernetesCaller | undefined {
    const account = this.reviewToken(bearer);
    if (typeof account !== "string") return { user: account.user };
    if (this.#tenants !== undefined) return this.#authenticateAclToken(bearer);
    const isAdmin = Boolean(adminToken) && isSameSecret(bearer, adminToken ?? "");
    return isAdmin ? ADMINISTRATOR : undefined;
  }

  /** Returns the identity in a service account's token, or the reason why it is invalid. */
  reviewToken(token: string, audiences?: readonly string[]): AuthenticatedToken | string {
    const { key } = this;
    if (key === undefined) return "invalid bearer token";
    const context = { key, view: this.state.workloads.view(), now: this.#options.wall() };
    return checkToken(context, token, audiences);
  }

  /** Compiles the ACL policies that limit service accounts, in time slices. */
  async prepare(clock: Clock): Promise<void> {
    if (this.#tenants === undefined) return;
    this.#preparing ??= new TimeSlicer(clock).drive(this.#tenants.prepare()).finally(() => {
      this.#preparing = undefined;
    });
    await this.#preparing;
  }

  authorize({ user, acl }: KubernetesCaller, attributes: AccessAttributes): AccessDecision {
    if (acl !== undefined) return { isAllowed: isAllowedByAcl(acl, attributes), reason: "" };
    const bound = this.#listBoundRules(user, "path" in attributes ? "" : attributes.namespace);
    const binding = findGrantingBinding(bound, attributes);
    if (binding === undefined) return { isAllowed: false, reason: "" };
    const tenant = this.listTenants(user).find(
      ({ authorizer }) => !isAllowedByAcl(authorizer, attributes),
    );
    if (tenant !== undefined) return { isAllowed: false, reason: describeLimit(tenant) };
    const { kind, metadata, roleRef } = binding;
    const role = `${roleRef?.kind} "${roleRef?.name}"`;
    return { isAllowed: true, reason: `RBAC: allowed by ${kind} "${metadata.name}" of ${role}` };
  }

  /** Returns the rules of a caller in a namespace, within the limits that tenants impose. */
  listRules({ user, acl }: KubernetesCaller, namespace: string): readonly PolicyRule[] {
    if (acl !== undefined) return describeAclAsRules(acl, namespace);
    let rules = this.#listBoundRules(user, namespace).flatMap((bound) => bound.rules);
    for (const { authorizer } of this.listTenants(user))
      rules = rules.flatMap((rule) => limitRule(authorizer, rule, namespace) ?? []);
    return rules;
  }

  /** Returns the tenants that could act as a service account, and therefore limit it. */
  listTenants({ username }: Pick<UserInfo, "username">): readonly AclHolder[] {
    const account = parseAccountName(username);
    return (account && this.#tenants?.getLimits(account.namespace).tenants) ?? [];
  }

  /**
   * Returns the token for the RPCs of a request that `authorize` has allowed. Throws an error with
   * code `unavailable` if the cluster has no key yet.
   */
  delegate(user: UserInfo, attributes: AccessAttributes): string {
    const { key } = this;
    if (key === undefined)
      throw new KvorumError(
        "unavailable",
        "The key that signs tokens does not exist yet; try again",
      );
    const request = "path" in attributes ? undefined : attributes;
    const isAllowed = (changes: object): boolean =>
      request !== undefined && this.authorize({ user }, { ...request, ...changes }).isAllowed;
    // Only an account that an operator has trusted with the whole cluster counts as an operator.
    const isOperator =
      this.#tenants === undefined ||
      (this.listTenants(user).length === 0 && isAllowed({ namespace: "" }));
    return encodeDelegation(key.secret, {
      user,
      namespace: isOperator ? "" : (request?.namespace ?? ""),
      allowsHost: this.#allowsHost(user),
      mayCreate: request?.verb !== "patch" || isAllowed({ verb: "create" }),
    });
  }

  #allowsHost({ username }: UserInfo): boolean {
    if (this.#tenants === undefined)
      return canRunHostAccessPods(this.#options.tokens.authorizer(""));
    const account = parseAccountName(username);
    return account !== undefined && this.#tenants.getLimits(account.namespace).allowsHost;
  }

  #authenticateAclToken(bearer: string): KubernetesCaller | undefined {
    const { tokens } = this.#options;
    if (bearer === "" || bearer === ANONYMOUS_SECRET || tokens.isUnknown(bearer)) return undefined;
    try {
      const acl = tokens.authorizer(bearer);
      return { user: buildUser(`kvorum:token:${acl.accessorId}`), acl };
    } catch (error) {
      if (error instanceof KvorumError && error.code === "permission-denied") return undefined;
      throw error;
    }
  }

  #listBoundRules(user: UserInfo, namespace: string): readonly BoundRules[] {
    const { resources, generation, lastIndex } = this.state;
    const indexes = RBAC_KINDS.map((kind) => resources.changes(kind, lastIndex).index);
    const version = `${generation} ${indexes.join()}`;
    if (version !== this.#rulesVersion) this.#rules.clear();
    this.#rulesVersion = version;
    const key = digest(JSON.stringify([user.username, user.groups, namespace])).toString("base64");
    const bound = this.#rules.get(key) ?? listBoundRules(resources.rows, user, namespace);
    this.#rules.set(key, bound);
    return bound;
  }
}

function describeLimit({ description }: AclHolder): string {
  return `${description} can write to the account's namespace, and the account gets no more access than that`;
}

function digest(text: string): Buffer {
  return createHash("sha256").update(text).digest();
}

/** Reports whether ACL rules allow a request that is described in the terms of RBAC. */
function isAllowedByAcl(authorizer: Authorizer, attributes: AccessAttributes): boolean {
  if ("path" in attributes) {
    const isPublic = !attributes.path.startsWith("/metrics");
    return attributes.verb === "get" && (isPublic || authorizer.allowsGlobal("operator", "read"));
  }
  const { verb, group, resource } = attributes;
  const namespace = getScope(attributes);
  if (REVIEW_GROUPS.includes(group) && resource.startsWith("selfsubject")) return true;
  const isRead = READ_VERBS.includes(verb) && resource !== "secrets" && resource !== "*";
  // Even a GET request through the proxy reaches the program in a pod.
  const reachesPod = attributes.subresource === "proxy" && resource !== "nodes";
  const access = isRead && !reachesPod ? "read" : "write";
  if (authorizer.allowsGlobal("operator", access)) return true;
  if (namespace !== "") return authorizer.allows("kubernetes_namespace", namespace, access);
  const publicResources = PUBLIC_KINDS.map(getResourceInfo);
  return isRead && publicResources.some((one) => one.group === group && one.plural === resource);
}

/** Returns the namespace whose rule applies. kubectl names one even for cluster-scoped resources. */
function getScope({ group, resource, namespace, name }: ResourceAttributes): string {
  if (group === "" && resource === "namespaces") return name;
  const isClusterScoped = Object.values(RESOURCE_KINDS).some(
    (kind) => !kind.namespaced && kind.group === group && kind.plural === resource,
  );
  return isClusterScoped ? "" : namespace;
}

/**
 * Limits an RBAC rule to the verbs that ACL rules allow in a namespace, or returns `undefined` if
 * none remain. Rules for reviews and for URLs do not depend on the namespace, and are kept.
 */
function limitRule(
  authorizer: Authorizer,
  rule: PolicyRule,
  namespace: string,
): PolicyRule | undefined {
  const { resources = [], verbs = [] } = rule;
  if (resources.every((resource) => resource.startsWith("selfsubject"))) return rule;
  const allowed = describeAclAsRules(authorizer, namespace)[0]?.verbs ?? [];
  if (allowed.includes("*")) return rule;
  const remaining = allowed.filter((verb) => verbs.includes(verb) || verbs.includes("*"));
  return remaining.length === 0 ? undefined : { ...rule, verbs: remaining };
}

/** Summarizes a token's access to a namespace as RBAC rules, which cannot exclude Secrets. */
function describeAclAsRules(authorizer: Authorizer, namespace: string): PolicyRule[] {
  const allows = (access: "read" | "write"): boolean =>
    authorizer.allowsGlobal("operator", access) ||
    authorizer.allows("kubernetes_namespace", namespace, access);
  const verbs = allows("write") ? ["*"] : READ_VERBS;
  return allows("read") ? [{ verbs, apiGroups: ["*"], resources: ["*"] }] : [];
}
