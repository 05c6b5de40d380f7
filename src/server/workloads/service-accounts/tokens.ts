import { getOwnEntry } from "../../../lib/util/objects.ts";
import { getResource } from "../../../model/index.ts";
import {
  type KubeObject,
  parseTime,
  type ServiceAccount,
} from "../../../model/kubernetes/index.ts";
import { isEndedState, isLaterTaskState } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../state/index.ts";
import { API_AUDIENCE, type SigningKey, TOKEN_ISSUER } from "./jwt.ts";
import { buildUser, formatAccountName, type UserInfo } from "./users.ts";

export interface ObjectIdentity {
  readonly name: string;
  readonly uid: string;
}

/** The objects that a token ends with, besides its account. */
interface TokenBinding {
  readonly pod?: ObjectIdentity;
  readonly secret?: ObjectIdentity;
  /** In a pod's token, the node is only informational. */
  readonly node?: ObjectIdentity;
}

export interface TokenParameters extends TokenBinding {
  readonly id: string;
  /** Empty for the Kubernetes API itself. */
  readonly audiences: readonly string[];
  /** Unix time in milliseconds. */
  readonly now: number;
  readonly lifetimeSeconds: number;
  /** Set if the token is for the volume of this task. */
  readonly taskId?: string;
}

interface BoundClaims {
  readonly aud: readonly string[];
  readonly exp: number;
  readonly jti: string;
  readonly "kubernetes.io": TokenBinding & {
    readonly namespace: string;
    readonly serviceaccount: ObjectIdentity;
  };
  readonly "kvorum.io/task"?: string;
}

interface SecretClaims {
  readonly "kubernetes.io/serviceaccount/namespace": string;
  readonly "kubernetes.io/serviceaccount/secret.name": string;
  readonly "kubernetes.io/serviceaccount/service-account.name": string;
  readonly "kubernetes.io/serviceaccount/service-account.uid": string;
}

export interface AuthenticatedToken {
  readonly user: UserInfo;
  /** The requested audiences for which the token is valid. */
  readonly audiences: readonly string[];
}

interface TokenCheckContext {
  readonly view: WorkloadStateView;
  readonly key: SigningKey;
  /** Unix time in milliseconds. */
  readonly now: number;
}

const EXTRA_PREFIX = "authentication.kubernetes.io/";
/** A token outlives the `deletionTimestamp` of an object that it is bound to by this long. */
const DELETION_LEEWAY_MS = 60_000;
const REVOKED = "service account token has been invalidated";

/** Returns an expiring token with the claims of Kubernetes' TokenRequest API. */
export function issueToken(
  key: SigningKey,
  { metadata: { namespace = "", name, uid } }: ServiceAccount,
  { id, audiences, now, lifetimeSeconds, taskId, ...binding }: TokenParameters,
): string {
  const issuedAt = Math.floor(now / 1_000);
  const claims: BoundClaims = {
    aud: audiences.length > 0 ? audiences : [API_AUDIENCE],
    exp: issuedAt + lifetimeSeconds,
    jti: id,
    "kubernetes.io": { namespace, ...binding, serviceaccount: { name, uid } },
    ...(taskId !== undefined && { "kvorum.io/task": taskId }),
  };
  const sub = formatAccountName(namespace, name);
  return key.sign({ ...claims, iat: issuedAt, nbf: issuedAt, iss: TOKEN_ISSUER, sub });
}

/** Returns the token for a Secret of the type `kubernetes.io/service-account-token`. */
export function issueSecretToken(
  key: SigningKey,
  { metadata: { namespace = "", name, uid } }: ServiceAccount,
  secretName: string,
): string {
  const claims: SecretClaims = {
    "kubernetes.io/serviceaccount/namespace": namespace,
    "kubernetes.io/serviceaccount/secret.name": secretName,
    "kubernetes.io/serviceaccount/service-account.name": name,
    "kubernetes.io/serviceaccount/service-account.uid": uid,
  };
  const sub = formatAccountName(namespace, name);
  return key.sign({ iss: "kubernetes/serviceaccount", ...claims, sub });
}

/** Reports whether `issueSecretToken` has issued a token for this Secret. */
export function isSecretTokenOf(key: SigningKey, token: string, { metadata }: KubeObject): boolean {
  const claims: Partial<SecretClaims> | undefined = key.verify(token);
  return (
    claims?.["kubernetes.io/serviceaccount/secret.name"] === metadata.name &&
    claims["kubernetes.io/serviceaccount/namespace"] === metadata.namespace
  );
}

/** Returns the identity of a valid token, or the reason why it is invalid. */
export function checkToken(
  context: TokenCheckContext,
  token: string,
  wanted: readonly string[] = [API_AUDIENCE],
): AuthenticatedToken | string {
  // The cast is safe because the key signs nothing else.
  const claims = context.key.verify(token) as BoundClaims | SecretClaims | undefined;
  if (claims === undefined) return "invalid bearer token";
  const own = "aud" in claims ? claims.aud : [API_AUDIENCE];
  const audiences = wanted.filter((audience) => own.includes(audience));
  if (audiences.length === 0)
    return `token audiences ${JSON.stringify(own)} is invalid for the target audiences ${JSON.stringify(wanted)}`;
  // `nbf` is not checked, so that a new token also works on a server whose clock is behind.
  if ("exp" in claims && claims.exp * 1_000 <= context.now)
    return "service account token has expired";
  const user =
    "aud" in claims ? findBoundUser(context, claims) : findSecretUser(context.view, claims, token);
  return user === undefined ? REVOKED : { user, audiences };
}

function findBoundUser(
  { view, now }: TokenCheckContext,
  claims: BoundClaims,
): UserInfo | undefined {
  const { namespace, serviceaccount: account, pod, secret, node } = claims["kubernetes.io"];
  const exists = (kind: "ServiceAccount" | "Pod" | "Secret" | "Node", one: ObjectIdentity) => {
    const row = getResource(view.resources, kind, kind === "Node" ? "" : namespace, one.name);
    const { uid, deletionTimestamp } = row?.object.metadata ?? {};
    const isRevoked = deletionTimestamp && parseTime(deletionTimestamp) + DELETION_LEEWAY_MS < now;
    return uid === one.uid && !isRevoked;
  };
  const taskId = claims["kvorum.io/task"];
  const task = taskId === undefined ? undefined : view.tasks.get(taskId);
  if (taskId !== undefined && (task === undefined || isEndedState(task.status.state)))
    return undefined;
  // A stopping task keeps its token for the grace period, unless its pod was deleted by force.
  const isWanted = task !== undefined && !isLaterTaskState(task.desiredState, "complete");
  if (pod !== undefined && !isWanted && !exists("Pod", pod)) return undefined;
  if (pod === undefined && node !== undefined && !exists("Node", node)) return undefined;
  if (secret !== undefined && !exists("Secret", secret)) return undefined;
  if (!exists("ServiceAccount", account)) return undefined;
  const extra = {
    [`${EXTRA_PREFIX}credential-id`]: [`JTI=${claims.jti}`],
    ...describeBinding("node", node),
    ...describeBinding("pod", pod),
  };
  return { ...buildUser(formatAccountName(namespace, account.name)), uid: account.uid, extra };
}

function describeBinding(kind: string, object: ObjectIdentity | undefined): UserInfo["extra"] {
  const prefix = `${EXTRA_PREFIX}${kind}`;
  return object && { [`${prefix}-name`]: [object.name], [`${prefix}-uid`]: [object.uid] };
}

function findSecretUser(
  { resources }: WorkloadStateView,
  claims: SecretClaims,
  token: string,
): UserInfo | undefined {
  const {
    "kubernetes.io/serviceaccount/namespace": namespace,
    "kubernetes.io/serviceaccount/secret.name": secretName,
    "kubernetes.io/serviceaccount/service-account.name": name,
    "kubernetes.io/serviceaccount/service-account.uid": uid,
  } = claims;
  const secret = getResource(resources, "Secret", namespace, secretName)?.object;
  const account = getResource(resources, "ServiceAccount", namespace, name)?.object;
  const isCurrent =
    getOwnEntry(secret?.data, "token") === Buffer.from(token).toString("base64") &&
    secret?.metadata.deletionTimestamp === undefined &&
    account?.metadata.deletionTimestamp === undefined &&
    account?.metadata.uid === uid;
  return isCurrent ? { ...buildUser(formatAccountName(namespace, name)), uid } : undefined;
}
