import {
  type ConnectionOwner,
  getConnectionOwner,
  isFromRootOrOwnUser,
} from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { matchesAnySubnet, type Subnet } from "../../lib/util/net/subnet.ts";
import { ANONYMOUS_SECRET } from "../../model/index.ts";
import { isBrowser, type RequestOrigin, rejectUntrustedSite, type TrustedSites } from "./sites.ts";

/**
 * The privilege level that a route requires of its caller. All levels reject requests from
 * untrusted web pages.
 */
export type PrivilegeLevel =
  /**
   * For the routes of applications, which only ACLs restrict. As in Consul, setting
   * `Access-Control-Allow-Origin` to `*` allows requests from any web page.
   */
  | "application"
  /** Like `application`, for routes that register health checks, which can be scripts. */
  | "registration"
  /** Allows any caller except untrusted web pages, whatever `Access-Control-Allow-Origin` is. */
  | "client"
  /**
   * For routes that run programs, reach into workloads, or reveal a credential with which the caller
   * could. Requires an administrator, unless ACLs deny by default, in which case the token decides.
   */
  | "admin"
  /** Like `admin`, for routes that fall back to the agent's own token if the request has none. */
  | "engine"
  /** Like `admin` in a restricted cluster. Elsewhere only ACLs restrict it, as in Consul. */
  | "operator"
  /** Like `operator`, for routes that check no ACL token and therefore cannot rely on ACLs. */
  | "bootstrap";

export interface CallerAuthorizationPolicy extends TrustedSites {
  /** `http_config.allow_admin_from`. */
  readonly adminNetworks: readonly Subnet[];
  /** True if ACLs are enabled with `default_policy = "deny"`. */
  readonly aclsDenyByDefault: boolean;
  /** `enable_script_checks`. */
  readonly runsScriptChecks: boolean;
  /** Returns true in a swarm, and on a server of a cluster that has `--restrict-access`. */
  isRestricted(): boolean;
  /** Resolves to true if a leader answers this agent. Waits out an election. */
  reachesLeader(): Promise<boolean>;
}

export interface CallerAuthorizationRequest {
  readonly request: RequestOrigin;
  readonly privilege: PrivilegeLevel;
  /** The ACL token in the request, or empty. */
  readonly token: string;
}

/**
 * Rejects with code `permission-denied`, naming the cause and the remedy, unless the caller may
 * proceed.
 */
export async function authorizeCaller(
  policy: CallerAuthorizationPolicy,
  caller: CallerAuthorizationRequest,
): Promise<void> {
  authorizeSite(policy, caller);
  if (!needsAdministrator(policy, caller)) return;
  const reason = await findRejection(policy, caller.request);
  if (reason !== undefined)
    throw new KvorumError(
      "permission-denied",
      `Permission denied: only root and the agent's user may administer this cluster. ${reason}`,
    );
}

/** The part of `authorizeCaller` that rejects web pages. It is all that `application` needs. */
export function authorizeSite(
  policy: CallerAuthorizationPolicy,
  caller: CallerAuthorizationRequest,
): void {
  const { request, privilege } = caller;
  // An untrusted web page cannot know a valid token, and the route rejects invalid ones.
  if (doesTokenDecide(policy, caller)) return;
  const followsCors = privilege === "application" || privilege === "registration";
  if (!followsCors || policy.corsOrigin !== "*") rejectUntrustedSite(policy, request);
}

function doesTokenDecide(
  { aclsDenyByDefault }: CallerAuthorizationPolicy,
  { privilege, token }: CallerAuthorizationRequest,
): boolean {
  const hasToken = token !== "" && token !== ANONYMOUS_SECRET;
  return aclsDenyByDefault && hasToken && privilege !== "bootstrap";
}

function needsAdministrator(
  policy: CallerAuthorizationPolicy,
  caller: CallerAuthorizationRequest,
): boolean {
  switch (caller.privilege) {
    case "application":
    case "registration":
    case "client":
      return false;
    case "admin":
      return !policy.aclsDenyByDefault;
    case "engine":
      return !doesTokenDecide(policy, caller);
    case "operator":
      return !policy.aclsDenyByDefault && policy.isRestricted();
    case "bootstrap":
      return policy.isRestricted();
    default:
      return assertNever(caller.privilege);
  }
}

/**
 * Resolves to true if the caller is an administrator. Also resolves to true if default-deny ACLs
 * are enabled, because the ACL check then replaces the administrator check.
 */
export async function isAdministrator(
  policy: CallerAuthorizationPolicy,
  request: RequestOrigin,
): Promise<boolean> {
  return policy.aclsDenyByDefault || (await findRejection(policy, request)) === undefined;
}

/** Headers by which a proxy says that it acts for another client. */
const PROXY_HEADERS = [
  ...["forwarded", "via", "x-real-ip"],
  ...["x-forwarded-for", "x-forwarded-host", "x-forwarded-proto"],
];

function findProxyHeader({ headers }: RequestOrigin): string | undefined {
  return PROXY_HEADERS.find((name) => name in headers);
}

/**
 * Decides on a change of this agent's membership or backup directory, after its ACL check has failed
 * with `aclError`. While no leader answers the agent, it admits the machine's administrator, who could
 * make the same change in the files. Otherwise, rejects with `aclError`.
 */
export async function authorizeRecovery(
  policy: CallerAuthorizationPolicy | undefined,
  request: RequestOrigin | undefined,
  aclError: unknown,
): Promise<void> {
  if (!(aclError instanceof KvorumError) || policy === undefined || request === undefined)
    throw aclError;
  const { headers, socket } = request;
  const isRelayed =
    findProxyHeader(request) !== undefined || "origin" in headers || isBrowser(headers);
  if (isRelayed || !(await isFromRootOrOwnUser(socket))) {
    if (aclError.code === "permission-denied") throw aclError;
    const remedy = "Without a leader, run the command with sudo on the node itself";
    throw new KvorumError(aclError.code, `${aclError.message}. ${remedy}`);
  }
  if (await policy.reachesLeader()) throw aclError;
}

/** Returns the reason for denying administrative access, or `undefined` for an administrator. */
async function findRejection(
  policy: CallerAuthorizationPolicy,
  request: RequestOrigin,
): Promise<string | undefined> {
  const { remoteAddress = "" } = request.socket;
  const owner = await getConnectionOwner(request.socket);
  if (owner.kind !== "health-check" && matchesAnySubnet(policy.adminNetworks, remoteAddress))
    return undefined;
  // The owner of a proxy's connection says nothing about the proxy's client.
  const header = findProxyHeader(request);
  if (header === undefined) return describeUnprivileged(owner, remoteAddress);
  return `This request comes through a proxy, as its header ${header} shows: call the agent directly, or use ACLs that deny by default. If the proxy admits only administrators, add its address to http_config.allow_admin_from`;
}

function describeUnprivileged(owner: ConnectionOwner, address: string): string | undefined {
  switch (owner.kind) {
    // If the platform cannot identify the connection's user, all local users are trusted. The agent
    // logs a warning.
    case "unsupported":
    case "privileged":
      return undefined;
    case "user":
      return `This request comes from uid ${owner.uid}: run the command with sudo`;
    case "remote":
      return `This request comes from ${address}: run the command on the node itself, or add the address to http_config.allow_admin_from`;
    case "health-check":
      return "This request comes from a health check";
    case "unknown":
      return "The owner of this connection is not listed in /proc/net: use a unix socket (addresses.http), or set http_config.allow_admin_from";
    default:
      return assertNever(owner);
  }
}
