import { formatDuration } from "../../../../lib/util/duration.ts";
import {
  type AclAuthMethodRow,
  type AclShapes,
  type BindingRuleInput,
  decodeAuthMethod,
  decodeBindingRule,
  decodeLogin,
  type Unstored,
  writeAuthMethod,
  writeBindingRule,
  writeToken,
} from "../../../../model/index.ts";
import { TRUE } from "../../answer.ts";
import { jsonBody } from "../../body.ts";
import { badRequest } from "../../errors.ts";
import { READ_PARAMETERS, WRITE_PARAMETERS, writeOptions } from "../../reads.ts";
import { asked, NO_BODY, pathPart, type Route } from "../../route.ts";
import { aclRoute, decodeAclBody, deleteRoute, listRoute, readOne, type Writing, writeRoute, written } from "./shared.ts";

const ID = pathPart("id", "Its ID");
const NAME = pathPart("name", "Its name");
const ttl = (ns: number): string => formatDuration(BigInt(ns));
const writeMethod = (method: AclAuthMethodRow, _shapes: AclShapes): string => writeAuthMethod(method, ttl);
const methods: Writing<"aclAuthMethods", Unstored<AclAuthMethodRow>> = {
  table: "aclAuthMethods",
  decode: decodeAuthMethod,
  complaint: "AuthMethod decoding failed: ",
  write: writeMethod,
  fields: "Name, Type, DisplayName, Description, MaxTokenTTL, TokenLocality, Config",
};
const rules: Writing<"aclBindingRules", BindingRuleInput> = {
  table: "aclBindingRules",
  decode: decodeBindingRule,
  complaint: "BindingRule decoding failed: ",
  write: writeBindingRule,
  fields: "Description, AuthMethod, Selector, BindType, BindName",
};

/** Consul api-docs, ACL auth methods and binding rules, login and logout. */
export const authMethodRoutes: readonly Route[] = [
  aclRoute({
    method: "POST",
    path: "/v1/acl/login",
    about: "Get a token for what an auth method recognises",
    parameters: WRITE_PARAMETERS,
    body: jsonBody("AuthMethod, BearerToken, Meta"),
    answers: { 200: "The token", 400: "The body cannot be read" },
    async handle(call, context) {
      const said = decodeAclBody(call, decodeLogin, "Failed to decode request body: ");
      return written(await context.backend.call("Acl.Login", { ...said, options: { ...writeOptions(call, context), token: "" } }), "aclTokens", writeToken);
    },
  }),
  aclRoute({
    method: "POST",
    path: "/v1/acl/logout",
    about: "Remove the token that the request carries, which a login made",
    parameters: WRITE_PARAMETERS,
    body: NO_BODY,
    answers: { 200: "true" },
    async handle(call, context) {
      await context.backend.call("Acl.Logout", { options: writeOptions(call, context) });
      return TRUE;
    },
  }),
  listRoute("/v1/acl/binding-rules", "List the binding rules", "aclBindingRules", writeBindingRule, [
    { ...asked("authmethod", "text", "Only rules of this auth method"), by: "method" },
  ]),
  writeRoute({ method: "PUT", path: "/v1/acl/binding-rule", about: "Make a binding rule" }, rules, (rule) => {
    if (rule.id !== "") throw badRequest("Cannot specify the ID when creating a new binding rule");
    return { kind: "rule", rule };
  }),
  aclRoute({
    method: "GET",
    path: "/v1/acl/binding-rule/*id",
    about: "Read a binding rule",
    parameters: [ID, ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "The rule", 404: "There is none" },
    handle: (call, context) =>
      readOne(call, context, { table: "aclBindingRules", by: "id", of: call.name }, { write: writeBindingRule, none: 404, missing: "binding rule ID" }),
  }),
  writeRoute({ method: "PUT", path: "/v1/acl/binding-rule/*id", about: "Write a binding rule anew", parameters: [ID] }, rules, (rule, call) => {
    if (rule.id !== "" && rule.id !== call.name) throw badRequest("Binding Rule ID in URL and payload do not match");
    return { kind: "rule", rule: { ...rule, id: call.name } };
  }),
  deleteRoute("/v1/acl/binding-rule/*id", "Remove a binding rule", "aclBindingRules", "binding rule ID"),
  listRoute("/v1/acl/auth-methods", "List the auth methods, without their settings", "aclAuthMethods", (method) => writeAuthMethod(method, ttl, true)),
  writeRoute({ method: "PUT", path: "/v1/acl/auth-method", about: "Make an auth method" }, methods, (method) => ({ kind: "method", method })),
  aclRoute({
    method: "GET",
    path: "/v1/acl/auth-method/*name",
    about: "Read an auth method",
    parameters: [NAME, ...READ_PARAMETERS],
    body: NO_BODY,
    answers: { 200: "The method", 404: "There is none" },
    handle: (call, context) =>
      readOne(call, context, { table: "aclAuthMethods", by: "id", of: call.name }, { write: writeMethod, none: 404, missing: "auth method name" }),
  }),
  writeRoute({ method: "PUT", path: "/v1/acl/auth-method/*name", about: "Write an auth method anew", parameters: [NAME] }, methods, (method, call) => {
    if (method.id !== "" && method.id !== call.name) throw badRequest("AuthMethod Name in URL and payload do not match");
    return { kind: "method", method: { ...method, id: call.name } };
  }),
  deleteRoute("/v1/acl/auth-method/*name", "Remove an auth method, its rules and the tokens it made", "aclAuthMethods", "auth method name"),
];
