import type { AclChange, AclTokenRow } from "../../../../src/model/index.ts";
import { encodeCommand, StateStore } from "../../../../src/server/state/index.ts";

/** Returns a change that writes a token whose secret is `secret of ID`. */
export function putToken(id: string, fields: Partial<AclTokenRow> = {}): AclChange {
  const put = {
    id,
    secretId: `secret of ${id}`,
    description: "",
    policies: [],
    roles: [],
    serviceIdentities: [],
    nodeIdentities: [],
    authMethod: "",
    expiresAt: undefined,
    local: false,
    legacyType: "",
    legacyRules: "",
    ...fields,
  } as const;
  return { table: "aclTokens", seen: undefined, put };
}

export function putPolicy(id: string, rules = ""): AclChange {
  const put = { id, name: id, description: "", rules, datacenters: [] };
  return { table: "aclPolicies", seen: undefined, put };
}

export function applyAclChanges(state: StateStore, changes: readonly AclChange[]): void {
  const body = { changes, whole: true, at: 0 };
  state.apply(state.lastIndex + 1, encodeCommand({ type: "acl.write", body }));
}

export function createAclStore(changes: readonly AclChange[]): StateStore {
  const state = new StateStore({ pause: async () => undefined });
  applyAclChanges(state, changes);
  return state;
}
