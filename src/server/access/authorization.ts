import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import {
  type AclTokenRow,
  ANONYMOUS_TOKEN_ID,
  type MethodName,
  type MethodRequest,
  type MethodResponse,
} from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/**
 * The authorization context of a request: the token's permissions and the state that some checks
 * need.
 */
export interface AuthorizationContext {
  readonly authorizer: Authorizer;
  /** Resolves the token stored in a prepared query. */
  readonly tokens: {
    authorizer(secret: string): Authorizer;
    isExpired(token: AclTokenRow): boolean;
  };
  readonly state: StateStore;
  /** Whether listing keys requires `list` access (`acl.enable_key_list_policy`). */
  readonly needsKeyList: boolean;
  /** Limits the caller to the sessions whose IDs end with this text. */
  readonly sessionSuffix?: string;
}

/** The ACL checks for one RPC method. */
export interface MethodAclChecks<M extends MethodName> {
  /**
   * Authorizes the request, and throws an error with code `permission-denied` if it is not allowed.
   * If omitted, any caller is allowed.
   */
  readonly authorize?: (requester: AuthorizationContext, request: MethodRequest<M>) => void;
  /** Reports whether the request needs no check, because of another credential in it. */
  readonly isPreauthorized?: (
    context: Pick<AuthorizationContext, "tokens" | "state">,
    request: MethodRequest<M>,
  ) => boolean;
  /**
   * Filters the response by the requester's permissions. If omitted, the response is not filtered.
   */
  readonly filter?: (
    requester: AuthorizationContext,
    response: ResponseValue<MethodResponse<M>>,
    request: MethodRequest<M>,
  ) => ResponseValue<MethodResponse<M>>;
  /** Marks a call that waits for data. It is authorized again before it responds. */
  readonly waits?: true;
  /** Accepts the token of a task, which all other methods refuse. */
  readonly allowsTasks?: true;
  /**
   * Lets a blocking query keep the permissions that it had when it arrived. A removed node learns
   * of its removal from such a query, although its token is deleted at the same time.
   */
  readonly outlivesToken?: true;
}

/** The value of a read response, or the entire response for other methods. */
export type ResponseValue<Response> = Response extends {
  readonly value: infer V;
  readonly meta: unknown;
}
  ? V
  : Response;

/** Throws an error with code `permission-denied` with Consul's message, which clients match on. */
export function throwPermissionDenied(): never {
  throw new KvorumError("permission-denied", "Permission denied");
}

export function requirePermission(allowed: boolean): void {
  if (!allowed) throwPermissionDenied();
}

/** Returns the error for an unknown token secret. The message matches Consul's. */
export function createUnknownTokenError(): KvorumError {
  return new KvorumError("permission-denied", "ACL not found");
}

/**
 * Reports whether a caller is told that ACLs have hidden rows. An anonymous one must not learn
 * that.
 */
export function reportsHiddenRows(requester: AuthorizationContext | undefined): boolean {
  return requester?.authorizer.accessorId !== ANONYMOUS_TOKEN_ID;
}

/** The checks of a method that any caller may use. */
export const OPEN = {};
export const requireGlobal = (
  ...rule: Parameters<AuthorizationContext["authorizer"]["allowsGlobal"]>
) => ({
  authorize: ({ authorizer }: AuthorizationContext) =>
    requirePermission(authorizer.allowsGlobal(...rule)),
});
export const operatorRead = requireGlobal("operator", "read");
export const operatorWrite = requireGlobal("operator", "write");
