import type { IncomingMessage, ServerResponse } from "node:http";
import type { Context } from "koa";
import { sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { ANONYMOUS_SECRET } from "../../../model/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";
import type { KubernetesCaller } from "../../../server/index.ts";
import {
  type AccessAttributes,
  buildUser,
} from "../../../server/workloads/service-accounts/index.ts";
import { createDeniedError, getAccessAttributes } from "./attributes.ts";
import { ResourceClient } from "./client.ts";
import { type Impersonation, parseImpersonation } from "./impersonation.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import { ACCESS_RECHECK_MS, CATCH_UP_POLL_MS, CATCH_UP_TIMEOUT_MS } from "./limits.ts";

/** An authenticated request. If RBAC applies to its caller, RBAC has allowed it. */
export interface AdmittedRequest {
  readonly caller: KubernetesCaller;
  readonly attributes: AccessAttributes;
  readonly client: ResourceClient;
}

interface Credentials {
  readonly bearer: string;
  readonly impersonation: Impersonation | undefined;
}

/** A browser cannot set the headers of a WebSocket, so it sends its token as a subprotocol. */
export const BEARER_PROTOCOL = /base64url\.bearer\.authorization\.k8s\.io\.([\w-]+)/;
/** Every token may read this, and it matches no object. The response has the leader's index. */
const PROBE_TARGET = { kind: "IngressClass", namespace: "", name: "-" } as const;

/**
 * Authenticates a request and returns a client with the caller's permissions. Rejects with 401 if
 * the token is missing or invalid, and with 403 if RBAC denies the request. Destroys the response
 * if either happens later. The leader checks ACL tokens on each RPC instead.
 */
export async function admitRequest(
  options: KubernetesApiOptions,
  { req: message, res: response, path }: Context,
  query: URLSearchParams,
): Promise<AdmittedRequest> {
  const { authority, backend, getAdminToken } = options;
  const bearer = getBearerToken(message);
  if (bearer === undefined || bearer === ANONYMOUS_SECRET) throw createUnauthorizedError();
  const isAccount = authority.key?.verify(bearer) !== undefined;
  const aclToken = isAccount || getAdminToken() !== undefined ? "" : bearer;
  if (aclToken !== "") await checkAclToken(new ResourceClient(backend, aclToken));
  else if (!isAccount && !authority.authenticate(bearer, getAdminToken()))
    throw createUnauthorizedError();
  const credentials = { bearer, impersonation: parseImpersonation(message) };
  if (isAccount || credentials.impersonation) await authority.prepare(options.clock);
  const attributes = getAccessAttributes(message.method ?? "", path, query);
  const decide = (): KubernetesCaller | StatusError => findCaller(options, credentials, attributes);
  let caller = decide();
  if (caller instanceof StatusError) {
    // The account, its pod or its binding may be so new that this server has not applied it yet.
    await catchUp(options, aclToken);
    caller = decide();
  }
  if (caller instanceof StatusError) throw caller;
  if (caller.acl !== undefined)
    return { caller, attributes, client: new ResourceClient(backend, aclToken) };
  destroyWhenDenied(options, response, () => decide() instanceof StatusError);
  const client = new ResourceClient(backend, authority.delegate(caller.user, attributes));
  return { caller, attributes, client };
}

export function getBearerToken(message: IncomingMessage): string | undefined {
  const encoded = BEARER_PROTOCOL.exec(message.headers["sec-websocket-protocol"] ?? "")?.[1];
  if (encoded && !message.headers.authorization)
    return Buffer.from(encoded, "base64url").toString();
  return /^Bearer +(\S+)$/i.exec(message.headers.authorization ?? "")?.[1];
}

/**
 * Throws 403 unless the caller may make the request. A handler that responds without an RPC must
 * call this, because nothing else applies ACL rules to it.
 */
export function requireAccess(
  { authority }: KubernetesApiOptions,
  { caller, attributes }: AdmittedRequest,
): void {
  const { isAllowed, reason } = authority.authorize(caller, attributes);
  if (!isAllowed) throw createDeniedError(caller.user, attributes, reason);
}

/** Waits until this server has applied the writes that the leader has acknowledged. */
export async function catchUp(options: KubernetesApiOptions, rpcToken: string): Promise<void> {
  const { authority, backend, clock } = options;
  const server = buildUser("kvorum:server");
  const token =
    rpcToken || (authority.key && authority.delegate(server, { verb: "get", path: "" }));
  const selector = { target: PROBE_TARGET, matches: () => false };
  const { pages, index } = await new ResourceClient(backend, token ?? "").list(selector, clock);
  pages[Symbol.dispose]();
  const deadline = clock.now() + CATCH_UP_TIMEOUT_MS;
  while (authority.state.lastIndex < index) {
    if (clock.now() > deadline)
      throw new KvorumError("unavailable", "This server is behind the leader; try again");
    await sleepUnlessAborted(clock, CATCH_UP_POLL_MS);
  }
}

/** Returns the identity with which a request runs, or the error that refuses it. */
function findCaller(
  { authority, getAdminToken }: KubernetesApiOptions,
  { bearer, impersonation }: Credentials,
  attributes: AccessAttributes,
): KubernetesCaller | StatusError {
  const own = authority.authenticate(bearer, getAdminToken());
  if (own === undefined) return createUnauthorizedError();
  const caller: KubernetesCaller = impersonation ? { user: impersonation.user } : own;
  const checks = [
    ...(impersonation?.required ?? []).map((required) => [own, required] as const),
    ...(caller.acl === undefined ? [[caller, attributes] as const] : []),
  ];
  for (const [subject, required] of checks) {
    const { isAllowed, reason } = authority.authorize(subject, required);
    if (!isAllowed) return createDeniedError(subject.user, required, reason);
  }
  return caller;
}

function destroyWhenDenied(
  { clock }: KubernetesApiOptions,
  response: ServerResponse,
  isDenied: () => boolean,
): void {
  if (response.destroyed) return;
  const check = (): void => {
    if (isDenied()) response.destroy();
    else timer = clock.after(ACCESS_RECHECK_MS, check);
  };
  let timer = clock.after(ACCESS_RECHECK_MS, check);
  response.once("close", () => timer[Symbol.dispose]());
}

/** Asks the leader whether an ACL token exists, and throws 401 if it does not. */
async function checkAclToken(client: ResourceClient): Promise<void> {
  try {
    await client.isAllowed({ kind: "Namespace", namespace: "", name: "" }, "read");
  } catch (error) {
    const isUnknown = error instanceof KvorumError && error.code === "permission-denied";
    throw isUnknown ? createUnauthorizedError() : error;
  }
}

function createUnauthorizedError(): StatusError {
  return new StatusError(401, "Unauthorized", "Unauthorized");
}
