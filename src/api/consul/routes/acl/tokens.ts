import { parseTime } from "../../../../lib/platform/index.ts";
import { type AclTokenInput, decodeToken, writeBootstrapToken, writeToken } from "../../../../model/index.ts";
import type { Call } from "../../call.ts";
import { badRequest, MethodNotAllowedError } from "../../errors.ts";
import { ask, READ_PARAMETERS, readAnswer, readOptions, WRITE_PARAMETERS, writeOptions } from "../../reads.ts";
import { asked, NO_BODY, pathPart, type Route } from "../../route.ts";
import { aclRoute, deleteRoute, listRoute, oneOf, readOne, type Writing, writeRoute, written } from "./shared.ts";

const ID = pathPart("id", "Its AccessorID; behind /clone a copy of it is made");
const writing: Writing<"aclTokens", AclTokenInput> = {
  table: "aclTokens",
  decode: (body) => decodeToken(body, parseTime),
  complaint: "Token decoding failed: ",
  write: writeToken,
  fields: "AccessorID, SecretID, Description, Policies, Roles, ServiceIdentities, NodeIdentities, Local, ExpirationTime, ExpirationTTL",
};
const CLONE = "/clone";

/** Consul api-docs, ACL tokens. */
export const tokenRoutes: readonly Route[] = [
  aclRoute({
    method: "PUT",
    path: "/v1/acl/bootstrap",
    about: "Make the first token, which may do everything; once",
    parameters: WRITE_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "The token", 403: "There was one; the text names the index with which to allow it again" },
    async handle(call, context) {
      return written(await context.backend.call("Acl.Bootstrap", { options: writeOptions(call, context) }), "aclTokens", writeBootstrapToken);
    },
  }),
  listRoute("/v1/acl/tokens", "List the tokens, without their secrets", "aclTokens", (token, shapes) => writeToken(token, shapes, true), [
    { ...asked("policy", "text", "Only tokens with this policy, by its ID"), by: "policy" },
    { ...asked("role", "text", "Only tokens with this role, by its ID"), by: "role" },
    { ...asked("authmethod", "text", "Only tokens that this auth method made"), by: "method" },
  ]),
  writeRoute({ method: "PUT", path: "/v1/acl/token", about: "Make a token" }, writing, (token) => ({ kind: "token", isNew: true, token })),
  aclRoute({
    method: "GET",
    path: "/v1/acl/token/self",
    about: "Read the token that the request carries",
    parameters: READ_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "The token", 403: "There is no such token" },
    handle(call, context) {
      const options = readOptions(call, context);
      return readAnswer(async () => {
        const { value, meta } = await ask(call, context, "Acl.Self", { options });
        return oneOf(value, meta, writeToken, "aclTokens", 403);
      });
    },
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/token/*id",
    about: "Read a token",
    parameters: [ID, ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "The token", 403: "There is no such token, or the one that asks may not" },
    handle(call, context) {
      if (isClone(call)) throw new MethodNotAllowedError(call.method, "PUT");
      return readOne(call, context, { table: "aclTokens", by: "id", of: call.name }, { write: writeToken, none: 403, missing: "token ID" });
    },
  }),
  writeRoute({ method: "PUT", path: "/v1/acl/token/*id", about: "Write a token anew, or copy it", parameters: [ID] }, writing, (token, call) => {
    if (isClone(call)) return { kind: "token-clone", accessorId: call.name.slice(0, -CLONE.length), description: token.description };
    if (token.accessorId !== "" && token.accessorId !== call.name) throw badRequest("Token Accessor ID in URL and payload do not match");
    return { kind: "token", isNew: false, token: { ...token, accessorId: call.name } };
  }),
  deleteRoute("/v1/acl/token/*id", "Remove a token", "aclTokens", "token ID"),
];

function isClone(call: Call): boolean {
  return call.name.endsWith(CLONE);
}
