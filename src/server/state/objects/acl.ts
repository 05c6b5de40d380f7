import {
  dictionary,
  list,
  oneOf,
  optional,
  plain,
  record,
  text,
} from "../../../lib/util/schema.ts";
import type { AclRows, AclTable } from "../../../model/index.ts";
import { TOPIC } from "../topics.ts";
import type { ObjectTable } from "./table.ts";

const links = list(record<{ readonly id: string }>({ id: text }));
/** Returns a validator that checks the listed fields and ignores all others. */
const validateFields =
  (members: Readonly<Record<string, (value: unknown, path: string) => unknown>>) =>
  (value: unknown, path: string) => {
    const row = dictionary(plain)(value, path);
    for (const [name, shape] of Object.entries(members)) shape(row[name], `${path}.${name}`);
  };

/** The ACL tables. Tokens are unique by secret, and policies and roles by name. */
export const ACL_TABLES: { readonly [T in AclTable]: ObjectTable<AclRows[T]> } = {
  aclTokens: {
    shape: validateFields({
      secretId: text,
      policies: links,
      roles: links,
      authMethod: text,
      legacyType: oneOf("", "client", "management"),
    }),
    unique: ({ secretId }) => [secretId],
    groups: ({ id: accessor, policies, roles, authMethod }) => [
      // Also index the lowercase accessor ID, because a client may have supplied it in upper case.
      ...(accessor === accessor.toLowerCase()
        ? []
        : [["accessor", accessor.toLowerCase()] as const]),
      ...policies.map(({ id }) => ["policy", id] as const),
      ...roles.map(({ id }) => ["role", id] as const),
      ...(authMethod === "" ? [] : [["method", authMethod] as const]),
    ],
    topics: (before, after) =>
      before === undefined && after?.legacyType === "management" ? [TOPIC.aclBootstrap] : [],
  },
  aclPolicies: {
    shape: validateFields({ name: text, rules: text, datacenters: list(text) }),
    unique: ({ name }) => [name],
  },
  aclRoles: {
    shape: validateFields({ name: text, policies: links }),
    unique: ({ name }) => [name],
    groups: ({ policies }) => policies.map(({ id }) => ["policy", id]),
  },
  aclAuthMethods: { shape: validateFields({ type: text, config: optional(dictionary(plain)) }) },
  aclBindingRules: {
    shape: validateFields({ authMethod: text, bindName: text }),
    groups: ({ authMethod }) => [["method", authMethod]],
  },
};
