import { createHash } from "node:crypto";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { type JsonObject, writeJson } from "../../../../lib/util/json.ts";
import {
  getTemplatedPolicyError,
  POLICY_TEMPLATES,
  type PolicyTemplate,
  renderTemplatedPolicy,
  requiresNameVariable,
  withDenialDetail,
} from "../../../../model/acl/index.ts";
import { decodeTemplateVariable, type TemplatedPolicy } from "../../../../model/index.ts";
import { createJsonBodyRule } from "../../body.ts";
import { createBadRequestError } from "../../errors.ts";
import type { HttpApiRequest } from "../../request.ts";
import { jsonResponse } from "../../responses/route-response.ts";
import { pathParam, type Route } from "../../route.ts";
import { createAclRoute, decodeAclBody } from "./shared.ts";

const NAME = pathParam("name", "The template's name, such as builtin/service");
const NAME_SCHEMA = writeJson({
  type: "object",
  properties: { name: { type: "string", minLength: 1 } },
  required: ["name"],
});

/** Routes that describe the built-in policy templates. */
export const templateRoutes: readonly Route[] = [
  createTemplateRoute(
    {
      method: "GET",
      path: "/v1/acl/templated-policies",
      description: "List the policy templates",
      parameters: [],
    },
    () =>
      Object.fromEntries(
        [...POLICY_TEMPLATES].map(([name, each]) => [name, describeTemplate(name, each)]),
      ),
  ),
  createTemplateRoute(
    {
      method: "GET",
      path: "/v1/acl/templated-policy/name/*name",
      description: "Read a policy template",
      parameters: [NAME],
    },
    ({ name }) => {
      const template = POLICY_TEMPLATES.get(name);
      if (template === undefined)
        throw createBadRequestError(`Invalid templated policy Name: ${name}`);
      return describeTemplate(name, template);
    },
  ),
  createTemplateRoute(
    {
      method: "POST",
      path: "/v1/acl/templated-policy/preview/*name",
      description: "Show the policy that a template generates",
      parameters: [NAME],
      body: createJsonBodyRule("Name"),
    },
    previewTemplate,
  ),
];

/** Creates a route that requires `acl:read`. */
function createTemplateRoute(
  head: Omit<Route, "handle" | "responses">,
  respond: (call: HttpApiRequest) => JsonObject,
): Route {
  return createAclRoute({
    ...head,
    responses: {
      200: "The templates or the policy",
      400: "The template or its variable is invalid",
    },
    async handle(call, context) {
      const authorizer = await context.access.authorizer(call.token);
      withDenialDetail(authorizer, () => {
        if (!authorizer.allowsGlobal("acl", "read"))
          throw new KvorumError("permission-denied", "Permission denied");
      });
      return jsonResponse(writeJson(respond(call)));
    },
  });
}

function describeTemplate(name: string, template: PolicyTemplate): JsonObject {
  return {
    TemplateName: name,
    Schema: requiresNameVariable(template) ? NAME_SCHEMA : "",
    Template: template.rules,
    Description: template.description,
  };
}

function previewTemplate(call: HttpApiRequest): JsonObject {
  const name =
    call.body.length === 0
      ? ""
      : decodeAclBody(call, decodeTemplateVariable, "Failed to decode request body: ");
  const policy = { templateName: call.name, name, datacenters: [] };
  const error = getTemplatedPolicyError(policy);
  if (error !== undefined) throw createBadRequestError(error);
  return describeSyntheticPolicy(policy);
}

/** Returns the policy that a template generates. Its ID is derived from the rules. */
export function describeSyntheticPolicy(policy: TemplatedPolicy): JsonObject {
  const rules = renderTemplatedPolicy(policy);
  const id = createHash("sha256").update(rules).digest("hex").slice(0, 32);
  return {
    ID: id,
    Name: `synthetic-policy-${id}`,
    Description: `synthetic policy generated from templated policy: ${policy.templateName}`,
    Rules: rules,
    Datacenters: policy.datacenters.length === 0 ? undefined : policy.datacenters,
  };
}
