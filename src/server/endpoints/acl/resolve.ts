import {
  ANONYMOUS_SECRET,
  type MethodRequest,
  type ResolvedTokenPermissions,
} from "../../../model/index.ts";
import { createUnknownTokenError } from "../../access/authorization.ts";
import { EMPTY_TOKEN_PERMISSIONS, resolveTokenPermissions } from "../../access/grants.ts";
import type { IndexedResult, StateStore, WatchSet } from "../../state/index.ts";

/**
 * Returns the permissions of the caller's token in the given datacenter. Throws an error with code
 * `permission-denied` if the token does not exist.
 */
export function readTokenPermissions(
  state: StateStore,
  { datacenter, options }: MethodRequest<"Acl.Resolve">,
  watch?: WatchSet,
): IndexedResult<ResolvedTokenPermissions> {
  const secret = options.token === "" ? ANONYMOUS_SECRET : options.token;
  const { index, value } = state.acl.getByName("aclTokens", secret, watch);
  if (value === undefined && secret !== ANONYMOUS_SECRET) throw createUnknownTokenError();
  return {
    index,
    value:
      value === undefined
        ? EMPTY_TOKEN_PERMISSIONS
        : resolveTokenPermissions(state, value, datacenter),
  };
}
