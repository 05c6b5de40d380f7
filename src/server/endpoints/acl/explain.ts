// Answers whether an access is allowed with the authorizer that real requests use.
import { TimeSlicer } from "../../../lib/platform/index.ts";
import {
  type ByteString,
  byteStringToUtf8,
  utf8ToByteString,
} from "../../../lib/util/byte-string.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import {
  type Authorizer,
  type DecidingRule,
  GLOBAL_RESOURCES,
  isGlobalResource,
  NAMED_RESOURCES,
} from "../../../model/acl/index.ts";
import type {
  AccessExplanation,
  AclPermissions,
  AclTokenRow,
  MethodRequest,
  RuleSource,
} from "../../../model/index.ts";
import { resolveTokenPermissions } from "../../access/grants.ts";
import type { ServerContext } from "../../context.ts";

type Request = MethodRequest<"Acl.Explain">;
type Resource = DecidingRule["resource"];

const RESOURCES: readonly Resource[] = [...NAMED_RESOURCES, ...GLOBAL_RESOURCES];

/** A token without permissions, to which a policy or role is added in order to check it alone. */
const EMPTY_TOKEN: AclTokenRow = {
  id: "",
  secretId: "",
  description: "",
  policies: [],
  roles: [],
  serviceIdentities: [],
  nodeIdentities: [],
  local: false,
  authMethod: "",
  expiresAt: undefined,
  legacyType: "",
  legacyRules: "",
  createIndex: 0,
  modifyIndex: 0,
  createdAt: 0,
  updatedAt: 0,
};

/**
 * Rejects with `BadRequestError` for an access that no rule can describe, and with code `not-found`
 * for an unknown subject.
 */
export async function explainAccess(
  context: ServerContext,
  request: Request,
): Promise<AccessExplanation> {
  const { settings, tokens } = context.access;
  if (!settings.enabled) throw new KvorumError("internal", "ACL support disabled");
  const resource = parseResource(request);
  const token = findSubject(context, request);
  const { datacenter, defaultPolicy } = settings;
  const common = { accessorId: token.id, datacenter, defaultPolicy, rule: undefined, sources: [] };
  if (tokens.isExpired(token)) return { ...common, isAllowed: false, reason: "expired" };

  const name = resource === "key" ? utf8ToByteString(request.name) : request.name;
  // Without `acl.enable_key_list_policy`, a listing shows the keys that the token may read.
  const access = request.access === "list" && !settings.needsKeyList ? "read" : request.access;
  const authorizer = await createTokenAuthorizer(context, token);
  const isAllowed = isGlobalResource(resource)
    ? authorizer.allowsGlobal(resource, access === "write" ? "write" : "read")
    : authorizer.allows(resource, name, access);
  const rule = authorizer.findRule(resource, name);
  if (rule === undefined)
    return { ...common, isAllowed, reason: getReasonWithoutRule(context, token, resource) };

  const sources: RuleSource[] = [];
  const slicer = new TimeSlicer(context.platform.clock);
  for (const [source, grant] of listGrants(context, token)) {
    const alone = await createTokenAuthorizer(context, { ...EMPTY_TOKEN, ...grant }, slicer);
    if (deepEqual(alone.findRule(resource, name), rule)) sources.push(source);
  }
  return { ...common, isAllowed, reason: "rule", rule: describeRule(rule), sources };
}

function parseResource({ resource: word, name, access }: Request): Resource {
  const resource = RESOURCES.find((each) => each === word);
  if (resource === undefined)
    throw new BadRequestError(`The resource must be one of ${RESOURCES.toSorted().join(", ")}`);
  if (access === "list" && resource !== "key") throw new BadRequestError("Only keys can be listed");
  if (isGlobalResource(resource) && name !== "")
    throw new BadRequestError(`The resource ${resource} takes no name`);
  return resource;
}

function findSubject({ state, access }: ServerContext, request: Request): AclTokenRow {
  const { subject, of, options } = request;
  if (subject === "self") return access.tokens.token(options.token) ?? EMPTY_TOKEN;
  if (subject === "token") {
    const token = state.acl.get("aclTokens", of.toLowerCase()).value;
    // The caller may have passed a secret, so the message does not repeat the ID.
    if (token === undefined) throw new KvorumError("not-found", "No token has this AccessorID");
    return token;
  }
  const row = state.acl.getByName(subject === "policy" ? "aclPolicies" : "aclRoles", of).value;
  if (row === undefined)
    throw new KvorumError("not-found", `No ${subject} has the name ${JSON.stringify(of)}`);
  return { ...EMPTY_TOKEN, [subject === "policy" ? "policies" : "roles"]: [{ id: row.id }] };
}

async function createTokenAuthorizer(
  { state, access: { tokens, settings }, platform }: ServerContext,
  token: AclTokenRow,
  slicer = new TimeSlicer(platform.clock),
): Promise<Authorizer> {
  const permissions = resolveTokenPermissions(state, token, settings.datacenter);
  await slicer.drive(tokens.precompile(permissions.rules));
  return tokens.createAuthorizer(permissions);
}

function getReasonWithoutRule(
  { access: { settings } }: ServerContext,
  { legacyType }: AclTokenRow,
  resource: Resource,
): AccessExplanation["reason"] {
  if (legacyType === "management") return "management";
  if (resource === "acl" && settings.defaultPolicy === "allow") return "needs-rule";
  return resource === "host" && !settings.needsHost ? "no-host-policy" : "default-policy";
}

type Grant = readonly [source: RuleSource, fields: Partial<AclTokenRow>];

/** Lists each grant of a token and its roles, with the fields of a token that has only that one. */
function* listGrants(context: ServerContext, token: AclTokenRow): Generator<Grant> {
  const { legacyRules } = token;
  if (legacyRules !== "") yield [{ kind: "legacy", name: "", role: "" }, { legacyRules }];
  yield* listOwnGrants(context, token, "");
  for (const { id } of token.roles) {
    const role = context.state.acl.get("aclRoles", id).value;
    if (role !== undefined) yield* listOwnGrants(context, role, role.name);
  }
}

function* listOwnGrants(
  { state }: ServerContext,
  { policies, serviceIdentities, nodeIdentities, templatedPolicies = [] }: AclPermissions,
  role: string,
): Generator<Grant> {
  for (const { id, name } of state.acl.policies(policies))
    yield [{ kind: "policy", name, role }, { policies: [{ id }] }];
  for (const identity of serviceIdentities) {
    const name = identity.serviceName;
    yield [{ kind: "service-identity", name, role }, { serviceIdentities: [identity] }];
  }
  for (const identity of nodeIdentities) {
    const name = identity.nodeName;
    yield [{ kind: "node-identity", name, role }, { nodeIdentities: [identity] }];
  }
  for (const policy of templatedPolicies) {
    const name = policy.templateName;
    yield [{ kind: "templated-policy", name, role }, { templatedPolicies: [policy] }];
  }
}

function describeRule({
  resource,
  name,
  isPrefix,
  access,
}: DecidingRule): AccessExplanation["rule"] {
  const keyword = isPrefix ? `${resource}_prefix` : resource;
  if (isGlobalResource(resource)) return { keyword, name: undefined, access };
  return {
    keyword,
    name: resource === "key" ? byteStringToUtf8(name as ByteString) : name,
    access,
  };
}
