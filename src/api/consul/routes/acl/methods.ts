import { formatDuration } from "../../../../lib/util/duration.ts";
import {
  type AclAuthMethodRow,
  type AclEncodeContext,
  type BindingRuleInput,
  decodeAuthMethod,
  decodeBindingRule,
  decodeLoginRequest,
  type RowInput,
  writeAuthMethod,
  writeBindingRule,
  writeToken,
} from "../../../../model/index.ts";
import { describeAclRows } from "../../audited-objects.ts";
import { createJsonBodyRule } from "../../body.ts";
import { createBadRequestError } from "../../errors.ts";
import { callBackend, parseWriteOptions, WRITE_PARAMETERS } from "../../reads.ts";
import { TRUE_RESPONSE } from "../../responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../../route.ts";
import {
  type AclTableCodec,
  createAclDeleteRoute,
  createAclListRoute,
  createAclReadRoute,
  createAclRoute,
  createAclWriteRoute,
  decodeAclBody,
  getAclRows,
  respondWithFirstAclRow,
} from "./shared.ts";

const ID = pathParam("id", "The binding rule's ID");
const NAME = pathParam("name", "The auth method's name");
const ttl = (ns: number): string => formatDuration(BigInt(ns));
const writeMethod = (method: AclAuthMethodRow, _encodeContext: AclEncodeContext): string =>
  writeAuthMethod(method, ttl);
const methods: AclTableCodec<"aclAuthMethods", RowInput<AclAuthMethodRow>> = {
  table: "aclAuthMethods",
  decode: decodeAuthMethod,
  errorPrefix: "AuthMethod decoding failed: ",
  write: writeMethod,
  fields: "Name, Type, DisplayName, Description, MaxTokenTTL, TokenLocality, Config",
};
const rules: AclTableCodec<"aclBindingRules", BindingRuleInput> = {
  table: "aclBindingRules",
  decode: decodeBindingRule,
  errorPrefix: "BindingRule decoding failed: ",
  write: writeBindingRule,
  fields: "Description, AuthMethod, Selector, BindType, BindName",
};

/** Routes for auth methods, binding rules, login and logout. */
export const authMethodRoutes: readonly Route[] = [
  createAclRoute({
    method: "POST",
    path: "/v1/acl/login",
    description: "Exchange an auth method's bearer token for an ACL token",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule("AuthMethod, BearerToken, Meta"),
    responses: { 200: "The token", 400: "The request body is invalid" },
    async handle(call, context) {
      const input = decodeAclBody(call, decodeLoginRequest, "Failed to decode request body: ");
      call.audit?.add([{ action: "use", type: "auth-method", name: input.authMethod }]);
      const created = await context.backend.call("Acl.Login", {
        ...input,
        options: { ...parseWriteOptions(call, context), token: "" },
      });
      call.audit?.add(describeAclRows("write", created));
      for (const { secretId } of getAclRows(created, "aclTokens"))
        call.audit?.attributeTo(secretId);
      return respondWithFirstAclRow(created, "aclTokens", writeToken);
    },
  }),
  createAclRoute({
    method: "POST",
    path: "/v1/acl/logout",
    description: "Delete the request's token, which must have been created by a login",
    parameters: WRITE_PARAMETERS,
    responses: { 200: "true" },
    async handle(call, context) {
      await call.audit?.waitForCaller();
      await callBackend(call, context, "Acl.Logout", {});
      return TRUE_RESPONSE;
    },
  }),
  createAclListRoute(
    "/v1/acl/binding-rules",
    "List the binding rules",
    "aclBindingRules",
    writeBindingRule,
    [{ ...queryParam("authmethod", "text", "Only rules of this auth method"), by: "method" }],
  ),
  createAclWriteRoute(
    { path: "/v1/acl/binding-rule", description: "Create a binding rule" },
    rules,
    (rule) => {
      if (rule.id !== "")
        throw createBadRequestError("Cannot specify the ID when creating a new binding rule");
      return { kind: "rule", rule };
    },
  ),
  createAclReadRoute("/v1/acl/binding-rule/*id", "Read a binding rule", ID, "id", {
    ...rules,
    none: 404,
    missing: "binding rule ID",
  }),
  createAclWriteRoute(
    { path: "/v1/acl/binding-rule/*id", description: "Update a binding rule", parameters: [ID] },
    rules,
    (rule, call) => {
      if (rule.id !== "" && rule.id !== call.name)
        throw createBadRequestError("Binding Rule ID in URL and payload do not match");
      return { kind: "rule", rule: { ...rule, id: call.name } };
    },
  ),
  createAclDeleteRoute(
    "/v1/acl/binding-rule/*id",
    "Delete a binding rule",
    "aclBindingRules",
    "binding rule ID",
  ),
  createAclListRoute(
    "/v1/acl/auth-methods",
    "List the auth methods, without their settings",
    "aclAuthMethods",
    (method) => writeAuthMethod(method, ttl, true),
  ),
  createAclWriteRoute(
    { path: "/v1/acl/auth-method", description: "Create an auth method" },
    methods,
    (method) => ({ kind: "method", method }),
  ),
  createAclReadRoute("/v1/acl/auth-method/*name", "Read an auth method", NAME, "id", {
    ...methods,
    none: 404,
    missing: "auth method name",
  }),
  createAclWriteRoute(
    { path: "/v1/acl/auth-method/*name", description: "Update an auth method", parameters: [NAME] },
    methods,
    (method, call) => {
      if (method.id !== "" && method.id !== call.name)
        throw createBadRequestError("AuthMethod Name in URL and payload do not match");
      return { kind: "method", method: { ...method, id: call.name } };
    },
  ),
  createAclDeleteRoute(
    "/v1/acl/auth-method/*name",
    "Delete an auth method with its binding rules and tokens",
    "aclAuthMethods",
    "auth method name",
  ),
];
