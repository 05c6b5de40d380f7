import { quoteJson } from "../../lib/util/json.ts";
import type { AclAuthMethodRow, AclBindingRuleRow, AclLink, AclPolicyRow, AclRoleRow, AclTokenRow, Grants } from "../acl.ts";
import { writeList, writeTexts } from "./write.ts";

type Names = Readonly<Record<string, string>>;
/** What the shapes need that is no part of a row: names behind ids, the text of a time, a digest of what a row says. */
export interface AclShapes {
  readonly names: Names;
  readonly time: (at: number) => string;
  readonly hash: (said: string) => string;
}

/** A token as Consul 1.8.7 prints it; in lists without its secret. */
export function writeToken(token: AclTokenRow, shapes: AclShapes, isListed = false): string {
  const { names, time } = shapes;
  const said = `"Description":${quoteJson(token.description)}${grants(token, names, token.roles)}`;
  const legacy = token.legacyRules === "" || isListed ? "" : `,"Rules":${quoteJson(token.legacyRules)}`;
  const method = token.authMethod === "" ? "" : `,"AuthMethod":${quoteJson(token.authMethod)}`;
  const expires = token.expiresAt === undefined ? "" : `,"ExpirationTime":"${time(token.expiresAt)}"`;
  const ids = isListed ? `"AccessorID":${quoteJson(token.id)}` : `"AccessorID":${quoteJson(token.id)},"SecretID":${quoteJson(token.secretId)}`;
  const isLegacy = isListed && token.legacyType === "client" ? `,"Legacy":true` : "";
  return `{${ids},${said}${legacy},"Local":${token.local}${method}${expires},"CreateTime":"${time(token.createdAt)}",${tail(token, `${said}${token.legacyRules}`, shapes)}${isLegacy}}`;
}

/** The bootstrap token also says its secret where tokens had it before Consul 1.4. */
export function writeBootstrapToken(token: AclTokenRow, shapes: AclShapes): string {
  return `{"ID":${quoteJson(token.secretId)},${writeToken(token, shapes).slice(1)}`;
}

/** In lists without its rules. */
export function writePolicy(policy: AclPolicyRow, shapes: AclShapes, isListed = false): string {
  const { datacenters } = policy;
  const rules = `"Rules":${quoteJson(policy.rules)}`;
  const where = datacenters.length > 0 ? `,"Datacenters":${writeTexts(datacenters)}` : isListed ? `,"Datacenters":null` : "";
  const said = `"Name":${quoteJson(policy.name)},"Description":${quoteJson(policy.description)}`;
  return `{"ID":${quoteJson(policy.id)},${said}${isListed ? "" : `,${rules}`}${where},${tail(policy, `${said},${rules}${writeTexts(datacenters)}`, shapes)}}`;
}

export function writeRole(role: AclRoleRow, shapes: AclShapes): string {
  const said = `"Name":${quoteJson(role.name)},"Description":${quoteJson(role.description)}${grants(role, shapes.names)}`;
  return `{"ID":${quoteJson(role.id)},${said},${tail(role, said, shapes)}}`;
}

/** In lists without its settings. */
export function writeAuthMethod(method: AclAuthMethodRow, ttl: (ns: number) => string, isListed = false): string {
  const some = (name: string, text: string): string => (text === "" ? "" : `,"${name}":${quoteJson(text)}`);
  const more = `${some("DisplayName", method.displayName)}${some("Description", method.description)}`;
  const config = isListed ? "" : `,"Config":${JSON.stringify(method.config)}`;
  return `{${isListed || method.maxTokenTtlNs === 0 ? "" : `"MaxTokenTTL":${quoteJson(ttl(method.maxTokenTtlNs))},`}"Name":${quoteJson(method.id)},"Type":${quoteJson(method.type)}${more}${isListed ? "" : some("TokenLocality", method.tokenLocality)}${config},${indexes(method)}}`;
}

export function writeBindingRule(rule: AclBindingRuleRow): string {
  return `{"ID":${quoteJson(rule.id)},"Description":${quoteJson(rule.description)},"AuthMethod":${quoteJson(rule.authMethod)},"Selector":${quoteJson(rule.selector)},"BindType":${quoteJson(rule.bindType)},"BindName":${quoteJson(rule.bindName)},${indexes(rule)}}`;
}

/** A token as it was before Consul 1.4. */
export function writeLegacyToken(token: AclTokenRow): string {
  return `{"ID":${quoteJson(token.secretId)},"Name":${quoteJson(token.description)},"Type":${quoteJson(token.legacyType)},"Rules":${quoteJson(token.legacyRules)},${indexes(token)}}`;
}

const indexes = ({ createIndex, modifyIndex }: { readonly createIndex: number; readonly modifyIndex: number }): string =>
  `"CreateIndex":${createIndex},"ModifyIndex":${modifyIndex}`;

function tail(row: { readonly createIndex: number; readonly modifyIndex: number }, said: string, { hash }: AclShapes): string {
  return `"Hash":${quoteJson(hash(said))},${indexes(row)}`;
}

function grants({ policies, serviceIdentities, nodeIdentities }: Grants, names: Names, roles: readonly AclLink[] = []): string {
  const links = (links: readonly AclLink[]): string => writeList(links, ({ id }) => `{"ID":${quoteJson(id)},"Name":${quoteJson(names[id] ?? "")}}`);
  const services = writeList(serviceIdentities, ({ serviceName, datacenters }) => {
    const where = datacenters.length === 0 ? "" : `,"Datacenters":${writeTexts(datacenters)}`;
    return `{"ServiceName":${quoteJson(serviceName)}${where}}`;
  });
  const nodes = writeList(nodeIdentities, ({ nodeName, datacenter }) => `{"NodeName":${quoteJson(nodeName)},"Datacenter":${quoteJson(datacenter)}}`);
  return [
    policies.length === 0 ? "" : `,"Policies":${links(policies)}`,
    roles.length === 0 ? "" : `,"Roles":${links(roles)}`,
    serviceIdentities.length === 0 ? "" : `,"ServiceIdentities":${services}`,
    nodeIdentities.length === 0 ? "" : `,"NodeIdentities":${nodes}`,
  ].join("");
}
