import type { Logger } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { withDenialDetail } from "../../model/acl/index.ts";
import {
  ANONYMOUS_TOKEN_ID,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
  type ObjectDeletePrivileges,
  type ObjectWritePrivileges,
  type TxnResponse,
} from "../../model/index.ts";
import { findMissingKeyAccess, isTaskToken } from "../../model/key-access/index.ts";
import type { KeyAccess, StreamRequest, WorkloadPrivilege } from "../../model/workload/index.ts";
import type {
  IndexedResult,
  PagePosition,
  StateRead,
  StateStore,
  WatchSet,
} from "../state/index.ts";
import type { KubernetesAuthority } from "../workloads/access/kubernetes/authority.ts";
import { TenantIndex } from "../workloads/access/kubernetes/tenants.ts";
import { canRunHostAccessPods, getObjectWritePrivileges } from "../workloads/access/resources.ts";
import { resolveStreamRule } from "../workloads/access/streams.ts";
import { TaskTokenResolver } from "../workloads/access/task-token-resolver.ts";
import {
  type AuthorizationContext,
  type MethodAclChecks,
  type ResponseValue,
  reportsHiddenRows,
  requirePermission,
} from "./authorization.ts";
import { createDelegatedAuthorizer, decodeDelegation, isDelegation } from "./delegation.ts";
import { METHOD_ACL_CHECKS } from "./method-checks.ts";
import { type ServerAclSettings, TokenResolver } from "./tokens.ts";
import { findDeniedOps } from "./transactions.ts";
import { wereRowsFilteredOut } from "./visible.ts";

/** The server's single enforcement point for ACLs. With ACLs disabled, it checks only tasks. */
export class AclEnforcer {
  readonly tokens: TokenResolver;
  readonly settings: ServerAclSettings;
  readonly #state: StateStore;
  readonly #wall: () => number;
  readonly #tasks: TaskTokenResolver;
  /** Absent unless ACLs deny by default. */
  readonly #tenants: TenantIndex | undefined;
  readonly #logger: Logger | undefined;
  #kubernetes: KubernetesAuthority | undefined;

  constructor(options: {
    readonly state: StateStore;
    readonly settings: ServerAclSettings;
    readonly wall: () => number;
    readonly logger?: Logger;
  }) {
    this.tokens = new TokenResolver({
      ...options,
      resolveSigned: (secret) => {
        if (isTaskToken(secret)) return this.#tasks.resolve(secret).authorizer;
        const delegation = decodeDelegation(options.state, secret);
        return delegation && createDelegatedAuthorizer(delegation);
      },
    });
    this.#wall = options.wall;
    this.#logger = options.logger;
    const { state, settings } = options;
    this.settings = settings;
    this.#state = state;
    const deniesByDefault = settings.enabled && settings.defaultPolicy === "deny";
    this.#tenants = deniesByDefault ? new TenantIndex(state, settings, this.tokens) : undefined;
    this.#tasks = new TaskTokenResolver({
      state,
      needsKeyList: settings.needsKeyList,
      listTenants: (namespace) => this.#tenants?.getLimits(namespace).tenants,
    });
  }

  /** Reports whether the request's token limits it. That of a task does so even without ACLs. */
  appliesTo(request: object): boolean {
    return this.settings.enabled || isTaskToken(getRequestToken(request));
  }

  /** Returns the steps to run before a request, if its token has many rules to compile. */
  prepare(request: object): Generator<void, void> | undefined {
    return this.settings.enabled ? this.tokens.prepare(getRequestToken(request)) : undefined;
  }

  /** Returns true if the request has an ACL token that this server's state lacks. */
  lacksToken(request: object): boolean {
    const token = getRequestToken(request);
    if (isTaskToken(token)) return this.#tasks.isUnknown(token);
    return this.tokens.isUnknown(token) && !isDelegation(token);
  }

  /**
   * Reports whether the request has the configured management token, which the cluster's first
   * leader has yet to create. The same write creates the anonymous token, which cannot be deleted.
   */
  awaitsInitialToken(request: object): boolean {
    return (
      getRequestToken(request) === this.settings.masterToken &&
      this.#state.acl.get("aclTokens", ANONYMOUS_TOKEN_ID).value === undefined
    );
  }

  /**
   * Wraps a read so that it rejects unauthorized requests and filters the result by the token's
   * permissions.
   */
  guard<M extends MethodName, V>(
    method: M,
    request: MethodRequest<M>,
    read: (
      watch?: WatchSet,
      page?: PagePosition,
      requester?: AuthorizationContext,
    ) => IndexedResult<V>,
  ): StateRead<V> {
    if (!this.appliesTo(request)) return read;
    const checks = getChecks(method, request);
    if (isOpen(checks)) return read;
    let requester: AuthorizationContext | undefined;
    let authorizedIndex: number | undefined;
    return (watch, page) => {
      requester ??= this.#createRequester(getRequestToken(request));
      authorize(checks, requester, request);
      let found = read(watch, page, requester);
      authorizedIndex ??= found.index;
      // A blocking query gets a change only if its token still allows that. As in Consul, it gets
      // an unchanged result regardless. The pages of a list all come from one authorized view.
      if (found.index !== authorizedIndex && page === undefined && checks.outlivesToken !== true) {
        const previous = requester.authorizer;
        requester = this.#createRequester(getRequestToken(request));
        authorize(checks, requester, request);
        if (requester.authorizer !== previous) found = read(watch, page, requester);
        authorizedIndex = found.index;
      }
      const rejected = rejectDeniedTransaction(method, requester, request);
      if (rejected !== undefined) return { ...found, value: rejected as V };
      // The casts are safe because `V` is the value type of this method's reader.
      if (checks.filter === undefined) return found;
      const all = found.value as ResponseValue<MethodResponse<M>>;
      const value = checks.filter(requester, all, request) as V;
      const isWholeList = found.next === undefined && !page?.from;
      if (isWholeList && isEmptyList(value) && !isEmptyList(all))
        this.#logHiddenResult(method, request, requester);
      const filteredByAcls = reportsHiddenRows(requester) && wereRowsFilteredOut(value, all);
      return { ...V8_SPREAD_WORKAROUND, ...found, value, filteredByAcls };
    };
  }

  /** Filters some rows of a list for the requester that `guard` has passed to the list's read. */
  filter<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    requester: AuthorizationContext,
    value: unknown,
  ): unknown {
    const { filter } = getChecks(method, request);
    return filter?.(requester, value as ResponseValue<MethodResponse<M>>, request) ?? value;
  }

  /**
   * Authorizes and runs a method that is not a read. Throws an error with code `permission-denied`.
   */
  async call<M extends MethodName>(
    method: M,
    request: MethodRequest<M>,
    run: () => MethodResponse<M> | Promise<MethodResponse<M>>,
  ): Promise<MethodResponse<M>> {
    if (!this.appliesTo(request)) return run();
    const checks = getChecks(method, request);
    if (isOpen(checks)) return run();
    if (checks.isPreauthorized?.({ tokens: this.tokens, state: this.#state }, request))
      return run();
    const requester = this.#createRequester(getRequestToken(request));
    authorize(checks, requester, request);
    const rejected = rejectDeniedTransaction(method, requester, request);
    if (rejected !== undefined) return rejected as MethodResponse<M>;
    const response = await run();
    if (checks.waits === true)
      authorize(checks, this.#createRequester(getRequestToken(request)), request);
    return checks.filter === undefined
      ? response
      : (checks.filter(
          requester,
          response as ResponseValue<MethodResponse<M>>,
          request,
        ) as MethodResponse<M>);
  }

  /**
   * Throws an error with code `permission-denied` unless the token may save and restore snapshots.
   */
  checkSnapshots(token: string): void {
    if (!this.settings.enabled) return;
    const authorizer = this.tokens.authorizer(token);
    withDenialDetail(authorizer, () => requirePermission(authorizer.allowsSnapshots));
  }

  /**
   * Throws an error with code `permission-denied` unless the token may run programs with host
   * privileges.
   */
  checkHost(token: string): void {
    if (!this.settings.enabled) return;
    const authorizer = this.tokens.authorizer(token);
    withDenialDetail(authorizer, () => requirePermission(authorizer.allowsGlobal("host", "write")));
  }

  /** Throws an error with code `permission-denied` unless the token has a workload's privilege. */
  checkPrivilege(token: string, privilege: WorkloadPrivilege): void {
    if (privilege === "host") return this.checkHost(token);
    const detail = this.#findMissingKeyAccess(token, privilege);
    if (detail === undefined) return;
    const message = "Permission denied: the workload has access to keys that the caller lacks";
    throw new KvorumError("permission-denied", message, { detail });
  }

  /** Returns the text that ends the IDs of a token's sessions. It is empty except for tasks. */
  getSessionSuffix(token: string): string {
    return isTaskToken(token) ? this.#tasks.resolve(token).sessionSuffix : "";
  }

  /**
   * Throws unless the token may use tasks that have host access. Unlike `checkHost`, this method
   * requires an explicit `host` rule if the token is limited to specific Kubernetes namespaces.
   */
  checkHostTask(token: string): void {
    if (!this.settings.enabled) return;
    const authorizer = this.tokens.authorizer(token);
    withDenialDetail(authorizer, () => requirePermission(canRunHostAccessPods(authorizer)));
  }

  /**
   * Returns a function that throws an error with code `permission-denied` once the token no longer
   * allows the stream. The function also works after the stream's task has been deleted.
   */
  createStreamCheck(token: string, request: StreamRequest): () => void {
    if (!this.settings.enabled) return () => undefined;
    const isAllowed = resolveStreamRule(this.#state, request);
    return () => requirePermission(isAllowed(this.tokens.authorizer(token)));
  }

  /** Returns the access control of the Kubernetes API, which is loaded on the first call. */
  async loadKubernetes(): Promise<KubernetesAuthority> {
    const { KubernetesAuthority } = await import("../workloads/access/kubernetes/authority.ts");
    const { tokens } = this;
    const options = { tokens, tenants: this.#tenants, state: this.#state, wall: this.#wall };
    this.#kubernetes ??= new KubernetesAuthority(options);
    return this.#kubernetes;
  }

  /**
   * Returns what the token of a write may do beyond its namespace. Throws an error with code
   * `permission-denied` if the write creates an object that the caller may only change.
   */
  getWritePrivileges({ options, seen }: MethodRequest<"Kubernetes.Write">): ObjectWritePrivileges {
    const delegation = decodeDelegation(this.#state, options.token);
    if (delegation === undefined)
      return {
        ...getObjectWritePrivileges(this.tokens.authorizer(options.token)),
        findMissingKeyAccess: (access) => this.#findMissingKeyAccess(options.token, access),
      };
    if (seen === 0 && !delegation.mayCreate)
      throw new KvorumError("permission-denied", "Permission denied", {
        detail: "the verb create",
      });
    const privileges = getObjectWritePrivileges(createDelegatedAuthorizer(delegation));
    return { ...privileges, user: delegation.user };
  }

  /** Returns the privileges for a Kubernetes request that stores no object, such as a deletion. */
  getPrivileges(request: object): ObjectDeletePrivileges {
    const token = getRequestToken(request);
    const delegation = decodeDelegation(this.#state, token);
    if (delegation === undefined) return getObjectWritePrivileges(this.tokens.authorizer(token));
    const { isOperator } = getObjectWritePrivileges(createDelegatedAuthorizer(delegation));
    return { isOperator, user: delegation.user };
  }

  #findMissingKeyAccess(token: string, access: KeyAccess): string | undefined {
    if (isDelegation(token)) return "a service account has no access to keys";
    return findMissingKeyAccess(this.tokens.authorizer(token), access, this.settings.needsKeyList);
  }

  /** Logs a read of one service or prefix whose caller cannot tell that ACLs have emptied it. */
  #logHiddenResult(
    method: MethodName,
    request: object,
    { authorizer }: AuthorizationContext,
  ): void {
    const { service, prefix } = request as { readonly service?: string; readonly prefix?: string };
    if (!service && !prefix) return;
    const { accessorId } = authorizer;
    const token = accessorId === ANONYMOUS_TOKEN_ID ? "anonymous" : accessorId;
    this.#logger?.debug(
      "ACLs hid every result of a read from its token",
      { method, service, prefix, token },
      { isEvidence: true, subject: token },
    );
  }

  #createRequester(token: string): AuthorizationContext {
    return {
      authorizer: this.tokens.authorizer(token),
      tokens: this.tokens,
      state: this.#state,
      needsKeyList: this.settings.needsKeyList,
      sessionSuffix: this.getSessionSuffix(token),
    };
  }
}

/**
 * Returns an error response if any operation in the transaction is denied, or `undefined` if the
 * request may proceed.
 */
function rejectDeniedTransaction<M extends MethodName>(
  method: M,
  requester: AuthorizationContext,
  request: MethodRequest<M>,
): TxnResponse | undefined {
  if (method !== "Txn.Apply" && method !== "Txn.Read") return undefined;
  const errors = findDeniedOps(requester, (request as MethodRequest<"Txn.Apply">).ops);
  return errors.length === 0 ? undefined : { results: [], errors };
}

function getChecks<M extends MethodName>(method: M, request: object): MethodAclChecks<M> {
  const checks: MethodAclChecks<M> = METHOD_ACL_CHECKS[method];
  const isRefused = checks.allowsTasks !== true && isTaskToken(getRequestToken(request));
  return isRefused ? { authorize: refuseTask } : checks;
}

function isEmptyList(value: unknown): boolean {
  return Array.isArray(value) && value.length === 0;
}

function refuseTask(): never {
  const message = "Permission denied: a task's token is valid only for keys and sessions";
  throw new KvorumError("permission-denied", message);
}

function authorize<M extends MethodName>(
  checks: MethodAclChecks<M>,
  requester: AuthorizationContext,
  request: MethodRequest<M>,
): void {
  if (checks.authorize !== undefined)
    withDenialDetail(requester.authorizer, () => checks.authorize?.(requester, request));
}

/** Returns true if the method has no ACL checks, so that even an unknown token is accepted. */
function isOpen<M extends MethodName>(checks: MethodAclChecks<M>): boolean {
  return checks.authorize === undefined && checks.filter === undefined;
}

/** Returns the request's token, or an empty string if the method takes no options. */
function getRequestToken(request: object): string {
  const options: unknown = "options" in request ? request.options : undefined;
  return typeof options === "object" &&
    options !== null &&
    "token" in options &&
    typeof options.token === "string"
    ? options.token
    : "";
}
