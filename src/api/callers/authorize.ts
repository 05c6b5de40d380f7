import type { IncomingMessage } from "node:http";
import { type ConnectionOwner, getConnectionOwner } from "../../lib/platform/index.ts";
import { assertNever } from "../../lib/util/assert.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { matchesAnySubnet, type Subnet } from "../../lib/util/net/subnet.ts";
import { ANONYMOUS_SECRET } from "../../model/index.ts";
import { findUntrustedSite, type TrustedSites } from "./browser.ts";

/**
 * The privilege level that a route requires of its caller. All levels reject requests from
 * untrusted web pages.
 */
export type PrivilegeLevel =
  /** Allows any caller except untrusted web pages. */
  | "client"
  /**
   * For routes that register health checks. As in Consul, setting `Access-Control-Allow-Origin` to
   * `*` allows requests from any web page.
   */
  | "registration"
  /**
   * Requires the caller to be an administrator if the swarm has `--restrict-access` enabled. If
   * default-deny ACLs are enabled, the ACL check replaces this requirement.
   */
  | "admin"
  /** Like `admin`, for routes that fall back to the agent's own token if the request has none. */
  | "engine"
  /** Like `admin`, for routes that check no ACL token and therefore cannot rely on ACLs. */
  | "bootstrap"
  /**
   * Like `admin`, but also enforced when the node is not in a swarm. Used for the routes that
   * create or join a swarm.
   */
  | "enroll";

export interface CallerAuthorizationPolicy extends TrustedSites {
  /** `http_config.allow_admin_from`. */
  readonly adminNetworks: readonly Subnet[];
  /** True if ACLs are enabled with `default_policy = "deny"`. */
  readonly aclsDenyByDefault: boolean;
  /** `enable_script_checks`. */
  readonly runsScriptChecks: boolean;
  /**
   * Returns false if `--restrict-access` is known to be disabled, in which case the caller need not
   * be identified.
   */
  mayBeRestricted(): boolean;
  /** Resolves to true if the cluster has `--restrict-access` enabled. May query the leader. */
  isRestricted(): Promise<boolean>;
}

export interface CallerAuthorizationRequest {
  readonly request: IncomingMessage;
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
  { request, privilege, token }: CallerAuthorizationRequest,
): Promise<void> {
  const aclsDecide = policy.aclsDenyByDefault && privilege !== "bootstrap";
  // Skip the caller checks if the request has a token: an untrusted web page cannot know a valid
  // token, and the route rejects invalid ones.
  if (aclsDecide && token !== "" && token !== ANONYMOUS_SECRET) return;
  if (privilege !== "registration" || policy.corsOrigin !== "*")
    rejectUntrustedSite(policy, request);
  if (
    privilege === "client" ||
    privilege === "registration" ||
    (aclsDecide && privilege !== "engine")
  )
    return;
  const reason = await findRejection(policy, request, { always: privilege === "enroll" });
  if (reason !== undefined)
    throw new KvorumError(
      "permission-denied",
      `Permission denied: only root and the agent's user may administer a swarm. ${reason}`,
    );
}

/**
 * Resolves to true if the caller is an administrator. Also resolves to true if default-deny ACLs
 * are enabled, because the ACL check then replaces the administrator check.
 */
export async function isAdministrator(
  policy: CallerAuthorizationPolicy,
  request: IncomingMessage,
): Promise<boolean> {
  return (
    policy.aclsDenyByDefault ||
    (await findRejection(policy, request, { always: false })) === undefined
  );
}

function rejectUntrustedSite(sites: TrustedSites, { headers, socket }: IncomingMessage): void {
  const site = findUntrustedSite({ headers, isTls: "encrypted" in socket }, sites);
  if (site === undefined) return;
  const remedy = "If you trust that site, add its host name to http_config.allowed_hosts";
  throw new KvorumError(
    "permission-denied",
    `Permission denied: web pages of ${site} may not use this endpoint. ${remedy}`,
  );
}

/**
 * Returns the reason for denying administrative access, or `undefined` if the caller is an
 * administrator or the cluster does not require one.
 */
async function findRejection(
  policy: CallerAuthorizationPolicy,
  { socket }: IncomingMessage,
  { always }: { readonly always: boolean },
): Promise<string | undefined> {
  if (!always && !policy.mayBeRestricted()) return undefined;
  const { remoteAddress = "" } = socket;
  const owner = await getConnectionOwner(socket);
  const isListed =
    owner.kind !== "health-check" && matchesAnySubnet(policy.adminNetworks, remoteAddress);
  const reason = isListed ? undefined : describeUnprivileged(owner, remoteAddress);
  return reason !== undefined && (always || (await policy.isRestricted())) ? reason : undefined;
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
