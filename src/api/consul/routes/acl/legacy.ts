import { formatGoJsonTime } from "../../../../lib/platform/index.ts";
import { utf8ToByteString } from "../../../../lib/util/byte-string.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { quoteJson, writeJson } from "../../../../lib/util/json.ts";
import { type Authorizer, translateLegacyAclRules } from "../../../../model/acl/index.ts";
import {
  type AclReplicationStatus,
  type AclWriteRequest,
  decodeAuthorizations,
  decodeLegacyToken,
  writeLegacyToken,
} from "../../../../model/index.ts";
import { requirePermission } from "../../agent-acl.ts";
import { describeAclRows } from "../../audited-objects.ts";
import { createJsonBodyRule, decodeBody } from "../../body.ts";
import { createBadRequestError } from "../../errors.ts";
import {
  callBackend,
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readFromBackend,
  readListFromBackend,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { respondWithList, selectListRows } from "../../responses/list-response.ts";
import {
  buildQueryMetaHeaders,
  jsonResponse,
  type RouteResponse,
  TRUE_RESPONSE,
  textResponse,
} from "../../responses/route-response.ts";
import { pathParam, type Route, type RouteContext } from "../../route.ts";
import { createAclRoute, getAclRows } from "./shared.ts";

const ID = pathParam("id", "The token's secret");
const BODY = createJsonBodyRule("ID, Name, Type, Rules");
const NO_ID = new BadRequestError("Missing ACL");
const LIST_RESPONSES = { 200: "A list of legacy tokens" };
const WRITE_RESPONSES = { 200: "The token's ID" };

/** Routes for legacy tokens (before Consul 1.4) and for migrating away from them. */
export const legacyAclRoutes: readonly Route[] = [
  createAclRoute({
    method: "PUT",
    path: "/v1/acl/create",
    description: "Create a legacy token",
    parameters: WRITE_PARAMETERS,
    body: BODY,
    responses: WRITE_RESPONSES,
    handle: (call, context) => write(call, context, { kind: "legacy", token: legacyToken(call) }),
  }),
  createAclRoute({
    method: "PUT",
    path: "/v1/acl/update",
    description: "Update a legacy token",
    parameters: WRITE_PARAMETERS,
    body: BODY,
    responses: { ...WRITE_RESPONSES, 400: "The ID is missing" },
    handle(call, context) {
      const token = legacyToken(call);
      if (token.id === "") throw new BadRequestError("ACL ID must be set");
      return write(call, context, { kind: "legacy", token });
    },
  }),
  createAclRoute({
    method: "PUT",
    path: "/v1/acl/destroy/*id",
    description: "Delete a legacy token",
    parameters: [ID, ...WRITE_PARAMETERS],
    responses: { 200: "true", 400: "The ID is missing" },
    async handle(call, context) {
      if (call.rest === "") throw NO_ID;
      const options = parseWriteOptions(call, context);
      const { value } = await context.backend.call("Acl.Read", {
        table: "aclTokens",
        by: "name",
        of: call.name,
        options: parseReadOptions(call, context),
      });
      call.audit?.add(describeAclRows("delete", value));
      for (const { id } of getAclRows(value, "aclTokens"))
        await context.backend.call("Acl.Delete", { table: "aclTokens", id, options });
      return TRUE_RESPONSE;
    },
  }),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/info/*id",
    description: "Read a legacy token; knowing its secret is sufficient",
    parameters: [ID, ...READ_PARAMETERS],
    responses: { ...LIST_RESPONSES, 400: "The ID is missing" },
    handle(call, context) {
      if (call.rest === "") throw NO_ID;
      return listLegacyTokens(context, () =>
        readFromBackend(call, context, "Acl.Self", {
          options: { ...parseReadOptions(call, context), token: call.name },
        }),
      );
    },
  }),
  createAclRoute({
    method: "PUT",
    path: "/v1/acl/clone/*id",
    description: "Clone a legacy token",
    parameters: [ID, ...WRITE_PARAMETERS],
    responses: WRITE_RESPONSES,
    async handle(call, context) {
      if (call.rest === "") throw NO_ID;
      const { value, meta } = await context.backend.call("Acl.Self", {
        options: { ...parseReadOptions(call, context), token: call.name },
      });
      if (getAclRows(value, "aclTokens").length === 0)
        return textResponse(403, "Permission denied", buildQueryMetaHeaders(meta));
      const { body } = await write(call, context, { kind: "legacy-clone", secretId: call.name });
      return jsonResponse(String(body), buildQueryMetaHeaders(meta));
    },
  }),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/list",
    description: "List legacy tokens",
    parameters: READ_PARAMETERS,
    responses: LIST_RESPONSES,
    handle: (call, context) =>
      listLegacyTokens(context, async () =>
        readListFromBackend(call, context, "Acl.Read", {
          table: "aclTokens",
          by: "all",
          of: "",
          options: parseReadOptions(call, context),
        }),
      ),
  }),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/replication",
    description: "Get the status of ACL replication from the primary datacenter",
    parameters: WRITE_PARAMETERS,
    responses: { 200: "The replication status" },
    handle: async (call, context) =>
      jsonResponse(replicationJson(await callBackend(call, context, "Acl.Replication", {}))),
  }),
  createAclRoute({
    method: "POST",
    path: "/v1/acl/rules/translate",
    description: "Translate legacy rules to the current syntax",
    parameters: [],
    body: createJsonBodyRule("The legacy rules as plain text"),
    responses: { 200: "The translated rules", 400: "The rules are invalid" },
    handle: async (call, { access }) => {
      const authorizer = await access.authorizer(call.token);
      requirePermission(authorizer, authorizer.allowsGlobal("acl", "read"));
      return translateRulesResponse(call.body.toString("utf8"));
    },
  }),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/rules/translate/*id",
    description: "Translate a legacy token's rules to the current syntax",
    parameters: [pathParam("id", "The token's accessor ID"), ...READ_PARAMETERS],
    responses: {
      200: "The translated rules",
      400: "The token has no legacy rules, or they are invalid",
    },
    handle(call, context) {
      if (call.rest === "") throw createBadRequestError("Missing token ID");
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const { value, meta } = await readFromBackend(call, context, "Acl.Read", {
          table: "aclTokens",
          by: "id",
          of: call.name,
          options,
        });
        const [token] = getAclRows(value, "aclTokens");
        if (token === undefined)
          return textResponse(403, "ACL not found", buildQueryMetaHeaders(meta));
        if (token.legacyRules === "") throw createBadRequestError("No rules to translate");
        return translateRulesResponse(token.legacyRules);
      });
    },
  }),
  createAclRoute({
    method: "POST",
    path: "/v1/internal/acl/authorize",
    description: "Check the permissions of the request's token",
    parameters: [],
    body: createJsonBodyRule(
      "A list of Resource, Segment, Access. For keys, the Access `write-prefix` covers all that start with Segment",
    ),
    responses: { 200: "The same list, each with Allow" },
    isAudited: false,
    async handle(call, context) {
      const requests = decodeBody(
        call.body,
        decodeAuthorizations,
        "Failed to decode request body: ",
      );
      const authorizer = await context.access.authorizer(call.token);
      return jsonResponse(
        writeJson(
          requests.map((one) => ({
            ...toAuthorizationJson(one),
            Allow: isAllowed(authorizer, one),
          })),
        ),
      );
    },
  }),
];

type AuthorizationRequest = ReturnType<typeof decodeAuthorizations>[number];

const toAuthorizationJson = ({ resource, segment, access }: AuthorizationRequest) => ({
  Resource: resource,
  ...(segment === "" ? {} : { Segment: segment }),
  Access: access,
});

function isAllowed(
  authorizer: Authorizer,
  { resource, segment, access }: AuthorizationRequest,
): boolean {
  if (access === "write-prefix" && resource === "key")
    return authorizer.allowsWriteUnder(utf8ToByteString(segment));
  if (access !== "read" && access !== "write" && access !== "list")
    throw new BadRequestError(`Invalid access level: "${access}"`);
  switch (resource) {
    case "acl":
    case "host":
    case "keyring":
    case "operator":
      return authorizer.allowsGlobal(resource, access === "write" ? "write" : "read");
    case "agent":
    case "event":
    case "key":
    case "kubernetes_namespace":
    case "node":
    case "query":
    case "service":
    case "session":
      return authorizer.allows(
        resource,
        resource === "key" ? utf8ToByteString(segment) : segment,
        access,
      );
    case "intention":
      return authorizer.allowsIntentions(segment, access === "write" ? "write" : "read");
    default:
      throw new BadRequestError(`Invalid ACL resource requested: ${quoteJson(resource)}`);
  }
}

function replicationJson({
  source,
  running,
  indexes,
  lastSuccess,
  lastError,
}: AclReplicationStatus): string {
  const time = (ms: number): string =>
    ms === 0 ? "0001-01-01T00:00:00Z" : formatGoJsonTime(Math.floor(ms / 1_000) * 1_000);
  return writeJson({
    Enabled: source !== "",
    Running: running,
    SourceDatacenter: source,
    ReplicationType: source === "" ? "" : "tokens",
    ReplicatedIndex: indexes.policies,
    ReplicatedRoleIndex: indexes.roles,
    ReplicatedTokenIndex: indexes.tokens,
    LastSuccess: time(lastSuccess),
    LastError: time(lastError),
  });
}

const legacyToken = (call: HttpApiRequest): ReturnType<typeof decodeLegacyToken> =>
  decodeBody(
    call.body.length === 0 ? Buffer.from("{}") : call.body,
    decodeLegacyToken,
    "Request decode failed: ",
  );

async function write(
  call: HttpApiRequest,
  context: RouteContext,
  input: AclWriteRequest,
): Promise<RouteResponse> {
  const found = await callBackend(call, context, "Acl.Write", { input });
  call.audit?.add(describeAclRows("write", found));
  return jsonResponse(`{"ID":${quoteJson(getAclRows(found, "aclTokens")[0]?.secretId ?? "")}}`);
}

function listLegacyTokens(
  context: RouteContext,
  read: () => ReturnType<typeof readFromBackend<"Acl.Read">>,
): Promise<RouteResponse> {
  return withReadErrorHeaders(async () => {
    const found = await read();
    const tokens = selectListRows(found, (page) =>
      getAclRows(page, "aclTokens").filter(({ legacyType }) => legacyType !== ""),
    );
    const headers = buildQueryMetaHeaders(found.meta);
    return respondWithList(context, tokens, { writeRow: writeLegacyToken }, headers);
  });
}

function translateRulesResponse(rules: string): RouteResponse {
  try {
    return textResponse(200, translateLegacyAclRules(rules));
  } catch (error) {
    if (error instanceof KvorumError) throw createBadRequestError(error.message);
    throw error;
  }
}
