import { KvorumError } from "../../lib/util/errors.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { MethodName, RequestOf, ResponseOf } from "../../model/index.ts";
import type { StateStore } from "../state/index.ts";

/** Whoever asks: what the token may do, and the state that some rules look at. */
export interface Requester {
  readonly may: Authorizer;
  /** For a prepared query that runs with a token of its own. */
  readonly tokens: { authorizer(secret: string): Authorizer };
  readonly state: StateStore;
  /** `acl.enable_key_list_policy`. */
  readonly needsKeyList: boolean;
}

/** What access control has to say of one method. */
export interface Gate<M extends MethodName> {
  /** Throws `permission-denied`. Missing: everybody may ask. */
  readonly enter?: (requester: Requester, request: RequestOf<M>) => void;
  /** What of the answer the requester may see. Missing: all of it. */
  readonly show?: (requester: Requester, response: ValueIn<ResponseOf<M>>, request: RequestOf<M>) => ValueIn<ResponseOf<M>>;
}

/** Of a read its value, of others the answer as a whole. */
export type ValueIn<Response> = Response extends { readonly value: infer V; readonly meta: unknown } ? V : Response;

/** Consul's text: clients look for it. */
export function deny(): never {
  throw new KvorumError("permission-denied", "Permission denied");
}

export function need(allowed: boolean): void {
  if (!allowed) deny();
}

/** For a secret that nobody has; the text is Consul's. */
export function unknownToken(): KvorumError {
  return new KvorumError("permission-denied", "ACL not found");
}
