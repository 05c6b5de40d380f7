import {
  dictionary,
  list,
  oneOf,
  optional,
  record,
  stringSchema,
  unknownSchema,
} from "../../../lib/util/schema.ts";
import type { AclRows, AclTable } from "../../../model/index.ts";
import { WATCH_TOPICS } from "../topics.ts";
import type { ObjectTable } from "./table.ts";

const links = list(record<{ readonly id: string }>({ id: stringSchema }));
/** Returns a validator that checks the listed fields and ignores all others. */
const validateFields =
  (members: Readonly<Record<string, (value: unknown, path: string) => unknown>>) =>
  (value: unknown, path: string) => {
    const row = dictionary(unknownSchema)(value, path);
    for (const [name, schema] of Object.entries(members)) schema(row[name], `${path}.${name}`);
  };

/** The ACL tables. Tokens are unique by secret, and policies and roles by name. */
export const ACL_TABLES: { readonly [T in AclTable]: ObjectTable<AclRows[T]> } = {
  aclTokens: {
    schema: validateFields({
      secretId: stringSchema,
      policies: links,
      roles: links,
      authMethod: stringSchema,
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
      before === undefined && after?.legacyType === "management" ? [WATCH_TOPICS.aclBootstrap] : [],
  },
  aclPolicies: {
    schema: validateFields({
      name: stringSchema,
      rules: stringSchema,
      datacenters: list(stringSchema),
    }),
    unique: ({ name }) => [name],
  },
  aclRoles: {
    schema: validateFields({ name: stringSchema, policies: links }),
    unique: ({ name }) => [name],
    groups: ({ policies }) => policies.map(({ id }) => ["policy", id]),
  },
  aclAuthMethods: {
    schema: validateFields({ type: stringSchema, config: optional(dictionary(unknownSchema)) }),
  },
  aclBindingRules: {
    schema: validateFields({ authMethod: stringSchema, bindName: stringSchema }),
    groups: ({ authMethod }) => [["method", authMethod]],
  },
};
