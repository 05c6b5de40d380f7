import { KvorumError } from "../../../lib/util/errors.ts";
import type { AclFound, AclLink, AclQuery, AclRows, AclTable, RequestOf } from "../../../model/index.ts";
import type { Indexed, StateStore, WatchSet } from "../../state/index.ts";

/** How Consul calls the rows whose id is looked up. */
export const LOOKED_UP = { aclTokens: "token", aclPolicies: "policy", aclRoles: "role", aclBindingRules: "binding rule" } as const;

/** Throws `internal` with Consul's text. */
export function checkId(what: string, id: string): void {
  if (id.length !== UUID_LENGTH) throw new KvorumError("internal", `failed acl ${what} lookup: index error: UUID must be ${UUID_LENGTH} characters`);
}
const UUID_LENGTH = 36;

/** Rows of one table of access control, with the names of what they link to. */
export function readAcl(state: StateStore, query: AclQuery, watch?: WatchSet): Indexed<AclFound> {
  const { acl } = state;
  const { table, by, of } = query;
  if (by === "id" && table !== "aclAuthMethods") checkId(LOOKED_UP[table], of);
  const one = <T>({ index, value }: Indexed<T | undefined>): Indexed<readonly T[]> => ({ index, value: value === undefined ? [] : [value] });
  switch (by) {
    case "id":
      return found(state, table, one(acl.get(table, of, watch)));
    case "name":
      return found(state, table, one(acl.named(table, of, watch)));
    case "all":
      return found(state, table, acl.list(table, watch));
    default: {
      const { index } = acl.list(table, watch);
      return found(state, table, { index, value: acl.linkedTo(table, by, of) });
    }
  }
}

/** The token that asks; the anonymous one has to be named. */
export function readOwnToken(state: StateStore, { options }: RequestOf<"Acl.Self">, watch?: WatchSet): Indexed<AclFound> {
  return readAcl(state, { table: "aclTokens", by: "name", of: options.token }, watch);
}

/** One row as the state has it, in the shape of an answer. */
export function oneRow(state: StateStore, table: AclTable, id: string): AclFound {
  return readAcl(state, { table, by: "id", of: id }).value;
}

function found<T extends AclTable>(state: StateStore, table: T, { index, value }: Indexed<readonly AclRows[T][]>): Indexed<AclFound> {
  const names: Record<string, string> = {};
  const call = (linked: "aclPolicies" | "aclRoles", links: readonly AclLink[]): void => {
    for (const { id } of links) names[id] ??= state.acl.get(linked, id).value?.name ?? "";
  };
  for (const row of value) {
    if ("policies" in row) call("aclPolicies", row.policies);
    if ("roles" in row) call("aclRoles", row.roles);
  }
  return { index, value: { rows: { [table]: value }, names } };
}
