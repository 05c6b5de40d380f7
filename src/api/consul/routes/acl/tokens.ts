import { parseRfc3339Time } from "../../../../lib/platform/index.ts";
import {
  type AclTokenInput,
  decodeBootstrapSecret,
  decodeToken,
  writeBootstrapToken,
  writeToken,
} from "../../../../model/index.ts";
import { createJsonBodyRule } from "../../body.ts";
import { requireUpgradedServers } from "../../connections/upgrade.ts";
import { createBadRequestError, MethodNotAllowedError } from "../../errors.ts";
import { parseBool } from "../../numbers.ts";
import {
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readFromBackend,
  WRITE_PARAMETERS,
  withReadErrorHeaders,
} from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import type { RouteResponse } from "../../responses/route-response.ts";
import { NO_BODY, pathParam, queryParam, type Route, type RouteContext } from "../../route.ts";
import { encodeExpandedTokenFields } from "./expanded-token.ts";
import {
  type AclTableCodec,
  createAclDeleteRoute,
  createAclListRoute,
  createAclRoute,
  createAclWriteRoute,
  decodeAclBody,
  getAclRows,
  readAclRow,
  respondWithAclRow,
  respondWithFirstAclRow,
} from "./shared.ts";

const ID = pathParam(
  "id",
  "The token's accessor ID. Append /clone in a PUT request to clone the token",
);
const tokenCodec: AclTableCodec<"aclTokens", AclTokenInput> = {
  table: "aclTokens",
  decode: (body) => decodeToken(body, parseRfc3339Time),
  errorPrefix: "Token decoding failed: ",
  write: writeToken,
  fields:
    "AccessorID, SecretID, Description, Policies, Roles, ServiceIdentities, NodeIdentities, TemplatedPolicies, Local, ExpirationTime, ExpirationTTL",
};
const CLONE = "/clone";

export const tokenRoutes: readonly Route[] = [
  createAclRoute({
    method: "PUT",
    path: "/v1/acl/bootstrap",
    description: "Create the initial management token; allowed only once",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("BootstrapSecret (optional)"),
    responses: {
      200: "The token",
      403: "ACLs are already bootstrapped; the message contains the reset index",
    },
    async handle(call, context) {
      const secretId =
        call.body.length === 0
          ? ""
          : decodeAclBody(call, decodeBootstrapSecret, "Request decode failed: ");
      if (secretId !== "") await requireUpgradedServers(call, context, "BootstrapSecret");
      return respondWithFirstAclRow(
        await context.backend.call("Acl.Bootstrap", {
          secretId,
          options: parseWriteOptions(call, context),
        }),
        "aclTokens",
        writeBootstrapToken,
      );
    },
  }),
  createAclListRoute(
    "/v1/acl/tokens",
    "List the tokens. Their secrets are included only with acl:write",
    "aclTokens",
    (token, encodeContext) => writeToken(token, encodeContext, true),
    [
      { ...queryParam("policy", "text", "Only tokens linked to this policy ID"), by: "policy" },
      { ...queryParam("role", "text", "Only tokens linked to this role ID"), by: "role" },
      {
        ...queryParam("authmethod", "text", "Only tokens created by this auth method"),
        by: "method",
      },
      {
        ...queryParam("servicename", "text", "Only tokens with the identity of this service"),
        by: "all",
        matches: ({ serviceIdentities, templatedPolicies = [] }, service) =>
          serviceIdentities.some(({ serviceName }) => serviceName === service) ||
          templatedPolicies.some(
            ({ templateName, name }) => templateName === "builtin/service" && name === service,
          ),
      },
    ],
  ),
  createAclWriteRoute(
    { method: "PUT", path: "/v1/acl/token", description: "Create a token" },
    tokenCodec,
    (token) => ({ kind: "token", isNew: true, token }),
  ),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/token/self",
    description: "Read the token used for the request",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    responses: { 200: "The token", 403: "The token does not exist" },
    handle(call, context) {
      const options = parseReadOptions(call, context);
      return withReadErrorHeaders(async () => {
        const { value, meta } = await readFromBackend(call, context, "Acl.Self", { options });
        // The leader may keep an expired token for a while.
        const aclTokens = (value.rows.aclTokens ?? []).filter(
          ({ expiresAt }) => expiresAt === undefined || expiresAt > context.platform.clock.wall(),
        );
        const valid = { ...value, rows: { aclTokens } };
        return respondWithAclRow(valid, meta, writeToken, "aclTokens", 403);
      });
    },
  }),
  createAclRoute({
    method: "GET",
    path: "/v1/acl/token/*id",
    description: "Read a token",
    parameters: [
      ID,
      queryParam("expanded", "boolean", "Include the token's roles and all of its policies"),
      ...READ_PARAMETERS,
    ],
    body: NO_BODY,
    responses: { 200: "The token", 403: "The token does not exist, or permission is denied" },
    handle(call, context) {
      if (isClone(call)) throw new MethodNotAllowedError(call.method, "PUT");
      if (call.rest !== "" && isExpanded(call)) return readExpandedToken(call, context);
      return readAclRow(
        call,
        context,
        { table: "aclTokens", by: "id", of: call.name },
        { write: writeToken, none: 403, missing: "token ID" },
      );
    },
  }),
  createAclWriteRoute(
    {
      method: "PUT",
      path: "/v1/acl/token/*id",
      description: "Update or clone a token",
      parameters: [ID],
    },
    tokenCodec,
    (token, call) => {
      if (isClone(call))
        return {
          kind: "token-clone",
          accessorId: call.name.slice(0, -CLONE.length),
          description: token.description,
        };
      if (token.accessorId !== "" && token.accessorId !== call.name)
        throw createBadRequestError("Token Accessor ID in URL and payload do not match");
      return { kind: "token", isNew: false, token: { ...token, accessorId: call.name } };
    },
  ),
  createAclDeleteRoute("/v1/acl/token/*id", "Delete a token", "aclTokens", "token ID"),
];

function isClone(call: HttpApiRequest): boolean {
  return call.name.endsWith(CLONE);
}

function isExpanded({ query }: HttpApiRequest): boolean {
  if (!query.has("expanded")) return false;
  const value = parseBool(query.get("expanded") || "true");
  if (typeof value === "string") throw createBadRequestError("Invalid value for ?expanded");
  return value;
}

function readExpandedToken(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const options = parseReadOptions(call, context);
  return withReadErrorHeaders(async () => {
    const query = { table: "aclTokens", by: "id", of: call.name, options } as const;
    const { value, meta } = await readFromBackend(call, context, "Acl.Read", query);
    const [token] = getAclRows(value, "aclTokens");
    const expansion =
      token === undefined ? "" : await encodeExpandedTokenFields(token, call, context);
    return respondWithAclRow(
      value,
      meta,
      (row, encodeContext) => `{${expansion},${writeToken(row, encodeContext).slice(1)}`,
      "aclTokens",
      403,
    );
  });
}
