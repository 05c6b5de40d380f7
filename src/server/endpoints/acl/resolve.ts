import { ANONYMOUS_SECRET, type RequestOf, type TokenGrants } from "../../../model/index.ts";
import { unknownToken } from "../../access/gate.ts";
import { grantsOf, NO_GRANTS } from "../../access/grants.ts";
import type { Indexed, StateStore, WatchSet } from "../../state/index.ts";

/** What the token that asks may do in that datacenter. Throws `permission-denied` when there is no such token. */
export function readGrants(state: StateStore, { datacenter, options }: RequestOf<"Acl.Resolve">, watch?: WatchSet): Indexed<TokenGrants> {
  const secret = options.token === "" ? ANONYMOUS_SECRET : options.token;
  const { index, value } = state.acl.named("aclTokens", secret, watch);
  if (value === undefined && secret !== ANONYMOUS_SECRET) throw unknownToken();
  return { index, value: value === undefined ? NO_GRANTS : grantsOf(state, value, datacenter) };
}
