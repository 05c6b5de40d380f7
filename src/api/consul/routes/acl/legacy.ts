import { goJsonTime } from "../../../../lib/platform/index.ts";
import { utf8ToByteString } from "../../../../lib/util/byte-string.ts";
import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { quoteJson, writeJson } from "../../../../lib/util/json.ts";
import { type Authorizer, translateRules } from "../../../../model/acl/index.ts";
import { type AclReplication, type AclWrite, decodeAuthorizations, decodeLegacyToken, writeLegacyToken } from "../../../../model/index.ts";
import { type Answer, jsonAnswer, metaHeaders, plainAnswer, TRUE } from "../../answer.ts";
import { decodeBody, jsonBody } from "../../body.ts";
import type { Call } from "../../call.ts";
import { badRequest } from "../../errors.ts";
import { need } from "../../guarded-agent.ts";
import { ask, READ_PARAMETERS, readAnswer, readOptions, WRITE_PARAMETERS, writeOptions } from "../../reads.ts";
import { NO_BODY, pathPart, type Route, type RouteContext } from "../../route.ts";
import { aclRoute, rowsOf } from "./shared.ts";

const ID = pathPart("id", "The token itself");
const BODY = jsonBody("ID, Name, Type, Rules");
const NO_ID = new BadRequestError("Missing ACL");
const LISTED = { 200: "A list" };
const MADE = { 200: "Its ID" };

/** Tokens as they were before Consul 1.4, for old clients; and what a move away from them needs. */
export const legacyRoutes: readonly Route[] = [
  aclRoute({
    method: "PUT",
    path: "/v1/acl/create",
    about: "Make a token of the old kind",
    parameters: WRITE_PARAMETERS,
    body: BODY,
    answers: MADE,
    handle: (call, context) => write(call, context, { kind: "legacy", token: legacyToken(call) }),
  }),
  aclRoute({
    method: "PUT",
    path: "/v1/acl/update",
    about: "Write a token of the old kind anew",
    parameters: WRITE_PARAMETERS,
    body: BODY,
    answers: { ...MADE, 400: "No ID" },
    handle(call, context) {
      const token = legacyToken(call);
      if (token.id === "") throw new BadRequestError("ACL ID must be set");
      return write(call, context, { kind: "legacy", token });
    },
  }),
  aclRoute({
    method: "PUT",
    path: "/v1/acl/destroy/*id",
    about: "Remove a token of the old kind",
    parameters: [ID, ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "true", 400: "No ID" },
    async handle(call, context) {
      if (call.rest === "") throw NO_ID;
      const options = writeOptions(call, context);
      const { value } = await context.backend.call("Acl.Read", { table: "aclTokens", by: "name", of: call.name, options: readOptions(call, context) });
      for (const { id } of rowsOf(value, "aclTokens")) await context.backend.call("Acl.Delete", { table: "aclTokens", id, options });
      return TRUE;
    },
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/info/*id",
    about: "Read a token of the old kind; who knows it may",
    parameters: [ID, ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { ...LISTED, 400: "No ID" },
    handle(call, context) {
      if (call.rest === "") throw NO_ID;
      return listed(() => ask(call, context, "Acl.Self", { options: { ...readOptions(call, context), token: call.name } }));
    },
  }),
  aclRoute({
    method: "PUT",
    path: "/v1/acl/clone/*id",
    about: "Copy a token of the old kind",
    parameters: [ID, ...WRITE_PARAMETERS],
    body: NO_BODY,
    answers: MADE,
    async handle(call, context) {
      if (call.rest === "") throw NO_ID;
      const { value, meta } = await context.backend.call("Acl.Self", { options: { ...readOptions(call, context), token: call.name } });
      if (rowsOf(value, "aclTokens").length === 0) return plainAnswer(403, "Permission denied", metaHeaders(meta));
      const { body } = await write(call, context, { kind: "legacy-clone", secretId: call.name });
      return jsonAnswer(String(body), metaHeaders(meta));
    },
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/list",
    about: "List the tokens of the old kind",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    answers: LISTED,
    handle: (call, context) => listed(() => ask(call, context, "Acl.Read", { table: "aclTokens", by: "all", of: "", options: readOptions(call, context) })),
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/replication",
    about: "Tell how the copy of access control from the primary datacenter fares",
    parameters: WRITE_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "Enabled and so on" },
    handle: async (call, context) => jsonAnswer(replicationJson(await context.backend.call("Acl.Replication", { options: writeOptions(call, context) }))),
  }),
  aclRoute({
    method: "POST",
    path: "/v1/acl/rules/translate",
    about: "Turn rules of the old kind into those of today",
    parameters: [],
    body: jsonBody("The rules, as they are"),
    answers: { 200: "The rules", 400: "They cannot be read" },
    handle: async (call, { access }) => {
      const may = await access.authorizer(call.token);
      need(may, may.allowsGlobal("acl", "read"));
      return translated(call.body.toString("utf8"));
    },
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/rules/translate/*id",
    about: "The same for the rules of a token of the old kind",
    parameters: [pathPart("id", "Its AccessorID"), ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "The rules", 400: "It has none, or they cannot be read" },
    handle(call, context) {
      if (call.rest === "") throw badRequest("Missing token ID");
      const options = readOptions(call, context);
      return readAnswer(async () => {
        const { value, meta } = await ask(call, context, "Acl.Read", { table: "aclTokens", by: "id", of: call.name, options });
        const [token] = rowsOf(value, "aclTokens");
        if (token === undefined) return plainAnswer(403, "ACL not found", metaHeaders(meta));
        if (token.legacyRules === "") throw badRequest("No rules to translate");
        return translated(token.legacyRules);
      });
    },
  }),
  aclRoute({
    method: "POST",
    path: "/v1/internal/acl/authorize",
    about: "Tell what the token of the request may do",
    parameters: [],
    body: jsonBody("A list of Resource, Segment, Access"),
    answers: { 200: "The same list, each with Allow" },
    async handle(call, context) {
      const asked = decodeBody(call.body, decodeAuthorizations, "Failed to decode request body: ");
      const may = await context.access.authorizer(call.token);
      return jsonAnswer(writeJson(asked.map((one) => ({ ...shown(one), Allow: isAllowed(may, one) }))));
    },
  }),
];

type Asked = ReturnType<typeof decodeAuthorizations>[number];

const shown = ({ resource, segment, access }: Asked) => ({ Resource: resource, ...(segment === "" ? {} : { Segment: segment }), Access: access });

function isAllowed(may: Authorizer, { resource, segment, access }: Asked): boolean {
  if (access !== "read" && access !== "write" && access !== "list") throw new BadRequestError(`Invalid access level: "${access}"`);
  switch (resource) {
    case "acl":
    case "host":
    case "keyring":
    case "operator":
      return may.allowsGlobal(resource, access === "write" ? "write" : "read");
    case "agent":
    case "event":
    case "key":
    case "node":
    case "query":
    case "service":
    case "session":
      return may.allows(resource, resource === "key" ? utf8ToByteString(segment) : segment, access);
    case "intention":
      return may.allowsIntentions(segment, access === "write" ? "write" : "read");
    default:
      throw new BadRequestError(`Invalid ACL resource requested: ${quoteJson(resource)}`);
  }
}

function replicationJson({ source, running, indexes, lastSuccess, lastError }: AclReplication): string {
  const time = (ms: number): string => (ms === 0 ? "0001-01-01T00:00:00Z" : goJsonTime(Math.floor(ms / 1_000) * 1_000));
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

const legacyToken = (call: Call): ReturnType<typeof decodeLegacyToken> =>
  decodeBody(call.body.length === 0 ? Buffer.from("{}") : call.body, decodeLegacyToken, "Request decode failed: ");

async function write(call: Call, context: RouteContext, input: AclWrite): Promise<Answer> {
  const found = await context.backend.call("Acl.Write", { input, options: writeOptions(call, context) });
  return jsonAnswer(`{"ID":${quoteJson(rowsOf(found, "aclTokens")[0]?.secretId ?? "")}}`);
}

function listed(read: () => ReturnType<typeof ask<"Acl.Read">>): Promise<Answer> {
  return readAnswer(async () => {
    const { value, meta } = await read();
    const old = rowsOf(value, "aclTokens").filter(({ legacyType }) => legacyType !== "");
    return jsonAnswer(`[${old.map(writeLegacyToken).join(",")}]`, metaHeaders(meta));
  });
}

function translated(rules: string): Answer {
  try {
    return plainAnswer(200, translateRules(rules));
  } catch (error) {
    if (error instanceof KvorumError) throw badRequest(error.message);
    throw error;
  }
}
