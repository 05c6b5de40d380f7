import { ANONYMOUS_SECRET, type MethodRequest, type TokenGrants } from "../../../model/index.ts";
import { unknownTokenError } from "../../access/gate.ts";
import { NO_GRANTS, resolveTokenGrants } from "../../access/grants.ts";
import type { Indexed, StateStore, WatchSet } from "../../state/index.ts";

/**
 * Returns the permissions of the caller's token in the given datacenter. Throws `permission-denied`
 * if the token does not exist.
 */
export function readGrants(
  state: StateStore,
  { datacenter, options }: MethodRequest<"Acl.Resolve">,
  watch?: WatchSet,
): Indexed<TokenGrants> {
  const secret = options.token === "" ? ANONYMOUS_SECRET : options.token;
  const { index, value } = state.acl.getByName("aclTokens", secret, watch);
  if (value === undefined && secret !== ANONYMOUS_SECRET) throw unknownTokenError();
  return {
    index,
    value: value === undefined ? NO_GRANTS : resolveTokenGrants(state, value, datacenter),
  };
}
