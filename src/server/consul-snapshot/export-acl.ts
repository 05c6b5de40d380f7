import { createHash } from "node:crypto";
import { bytesToByteString } from "../../lib/util/byte-string.ts";
import { asString } from "../../lib/util/json.ts";
import {
  type AclEncodeContext,
  type AclPermissions,
  writeAuthMethod,
  writeBindingRule,
  writePolicy,
  writeRole,
  writeToken,
} from "../../model/index.ts";
import type { StateTables } from "../state/index.ts";
import { encodeTime, parseFields } from "./fields.ts";
import { RawBytes } from "./record-writer.ts";
import type { ExportTarget } from "./target.ts";

/** Writes the ACL records, and yields after each. */
export function* exportAclTables({ objects }: StateTables, target: ExportTarget): Generator<void> {
  const { aclTokens, aclPolicies, aclRoles, aclAuthMethods, aclBindingRules } = objects.rows;
  const { records } = target;
  const linked = [...aclPolicies.entries(), ...aclRoles.entries()];
  const context: AclEncodeContext = {
    names: Object.fromEntries(linked.map(([id, { name }]) => [id, name])),
    time: () => "",
    // Consul caches compiled policies by hash, so different rules must have different hashes.
    hash: (content) => createHash("sha256").update(content).digest("base64"),
  };
  for (const [, token] of aclTokens.entries())
    yield records.add("ACLToken", {
      ...parseHashedFields(writeToken(token, context)),
      Type: token.legacyType,
      CreateTime: encodeTime(token.createdAt, token.imported?.createTime),
      ExpirationTime: encodeTime(token.expiresAt),
      TemplatedPolicies: exportTemplatedPolicies(token, target),
    });
  for (const [, policy] of aclPolicies.entries())
    yield records.add("ACLPolicy", parseHashedFields(writePolicy(policy, context)));
  for (const [, role] of aclRoles.entries())
    yield records.add("ACLRole", {
      ...parseHashedFields(writeRole(role, context)),
      TemplatedPolicies: exportTemplatedPolicies(role, target),
    });
  for (const [, method] of aclAuthMethods.entries())
    yield records.add("ACLAuthMethod", {
      ...parseFields(writeAuthMethod(method, String)),
      MaxTokenTTL: method.maxTokenTtlNs,
    });
  for (const [, rule] of aclBindingRules.entries())
    yield records.add("ACLBindingRule", {
      ...parseFields(writeBindingRule(rule)),
      BindVars: rule.bindVariable === undefined ? null : { Name: rule.bindVariable },
    });
}

function parseHashedFields(json: string): object {
  const fields = parseFields(json);
  const hash = Buffer.from(asString(fields["Hash"]), "base64");
  return { ...fields, Hash: new RawBytes(bytesToByteString(hash)) };
}

function exportTemplatedPolicies(
  { templatedPolicies = [] }: AclPermissions,
  target: ExportTarget,
): readonly object[] {
  return templatedPolicies.map(({ templateName, name, datacenters }) => {
    target.omit("newer-fields", "templated policy grant(s), if Consul is older than 1.17");
    const variables = name === "" ? null : { Name: name };
    return { TemplateName: templateName, TemplateVariables: variables, Datacenters: datacenters };
  });
}
