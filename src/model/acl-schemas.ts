import {
  dictionary,
  type FieldSchemas,
  finite,
  flag,
  list,
  oneOf,
  optional,
  plain,
  record,
  type Schema,
  text,
  variants,
} from "../lib/util/schema.ts";
import type {
  AclAuthMethodRow,
  AclPolicyRow,
  AclTable,
  NodeIdentity,
  ServiceIdentity,
  TemplatedPolicy,
} from "./acl.ts";
import type {
  AclLinkInput,
  AclRoleInput,
  AclTokenInput,
  AclWrite,
  BindingRuleInput,
  GrantsInput,
  LegacyTokenInput,
} from "./acl-calls.ts";
import type { RowInput } from "./changes.ts";

export const aclTableSchema = oneOf<AclTable>(
  "aclTokens",
  "aclPolicies",
  "aclRoles",
  "aclAuthMethods",
  "aclBindingRules",
);

const links = list(record<AclLinkInput>({ id: text, name: text }));
const grants: FieldSchemas<GrantsInput> = {
  policies: links,
  serviceIdentities: list(record<ServiceIdentity>({ serviceName: text, datacenters: list(text) })),
  nodeIdentities: list(record<NodeIdentity>({ nodeName: text, datacenter: text })),
  templatedPolicies: optional(
    list(record<TemplatedPolicy>({ templateName: text, name: text, datacenters: list(text) })),
  ),
};
const named = { id: text, name: text, description: text };
const token = record<AclTokenInput>({
  ...grants,
  accessorId: text,
  secretId: text,
  description: text,
  roles: links,
  local: flag,
  expiresAt: optional(finite),
  expirationTtlNs: finite,
});
const method = record<RowInput<AclAuthMethodRow>>({
  id: text,
  type: text,
  displayName: text,
  description: text,
  maxTokenTtlNs: finite,
  tokenLocality: text,
  config: dictionary(plain),
});

type AclWriteVariant<K extends AclWrite["kind"]> = Extract<AclWrite, { readonly kind: K }>;
export const aclWriteSchema: Schema<AclWrite> = variants<AclWrite>("kind", {
  token: record<AclWriteVariant<"token">>({ kind: oneOf("token"), isNew: flag, token }),
  "token-clone": record<AclWriteVariant<"token-clone">>({
    kind: oneOf("token-clone"),
    accessorId: text,
    description: text,
  }),
  policy: record<AclWriteVariant<"policy">>({
    kind: oneOf("policy"),
    policy: record<Omit<RowInput<AclPolicyRow>, "imported">>({
      ...named,
      rules: text,
      datacenters: list(text),
    }),
  }),
  role: record<AclWriteVariant<"role">>({
    kind: oneOf("role"),
    role: record<AclRoleInput>({ ...named, ...grants }),
  }),
  method: record<AclWriteVariant<"method">>({ kind: oneOf("method"), method }),
  rule: record<AclWriteVariant<"rule">>({
    kind: oneOf("rule"),
    rule: record<BindingRuleInput>({
      id: text,
      description: text,
      authMethod: text,
      selector: text,
      bindType: text,
      bindName: text,
      bindVariable: optional(text),
    }),
  }),
  legacy: record<AclWriteVariant<"legacy">>({
    kind: oneOf("legacy"),
    token: record<LegacyTokenInput>({ id: text, name: text, type: text, rules: text }),
  }),
  "legacy-clone": record<AclWriteVariant<"legacy-clone">>({
    kind: oneOf("legacy-clone"),
    secretId: text,
  }),
});
