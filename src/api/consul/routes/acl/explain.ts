import { writeJson } from "../../../../lib/util/json.ts";
import { oneOf, optional, record, stringSchema } from "../../../../lib/util/schema.ts";
import { createJsonBodyRule, decodeRequest } from "../../body.ts";
import { createBadRequestError } from "../../errors.ts";
import { callBackend, WRITE_PARAMETERS } from "../../reads.ts";
import { jsonResponse } from "../../responses/route-response.ts";
import type { Route } from "../../route.ts";
import { createAclRoute, decodeAclBody } from "./shared.ts";

interface Question {
  readonly Access: "read" | "list" | "write";
  readonly Resource: string;
  readonly Segment: string | undefined;
  readonly AccessorID: string | undefined;
  readonly Policy: string | undefined;
  readonly Role: string | undefined;
}

const questionSchema = record<Question>({
  Access: oneOf("read", "list", "write"),
  Resource: stringSchema,
  Segment: optional(stringSchema),
  AccessorID: optional(stringSchema),
  Policy: optional(stringSchema),
  Role: optional(stringSchema),
});

export const explainRoute: Route = createAclRoute({
  method: "POST",
  path: "/v1/internal/acl/explain",
  description:
    "Check an access, and name the rule that decides. Any subject but the request's own token needs acl:read",
  parameters: WRITE_PARAMETERS,
  body: createJsonBodyRule(
    "Access, Resource, Segment, and at most one of AccessorID, Policy and Role",
  ),
  responses: {
    200: "Allow, the Reason, the deciding Rule and its Sources, and the AccessorID, Datacenter and DefaultPolicy",
    400: "The request body is invalid",
    404: "The token, policy or role does not exist",
  },
  isAudited: false,
  async handle(call, context) {
    const question = decodeAclBody(
      call,
      (body) => decodeRequest(questionSchema, body),
      "Failed to decode request body: ",
    );
    const names = { token: question.AccessorID, policy: question.Policy, role: question.Role };
    const subjects = (["token", "policy", "role"] as const).filter(
      (subject) => names[subject] !== undefined,
    );
    if (subjects.length > 1)
      throw createBadRequestError("Specify at most one of AccessorID, Policy and Role");
    const [subject] = subjects;
    const { rule, ...answer } = await callBackend(call, context, "Acl.Explain", {
      subject: subject ?? "self",
      of: (subject && names[subject]) ?? "",
      resource: question.Resource,
      name: question.Segment ?? "",
      access: question.Access,
    });
    return jsonResponse(
      writeJson({
        Allow: answer.isAllowed,
        Reason: answer.reason,
        Rule: rule ? { Keyword: rule.keyword, Name: rule.name, Policy: rule.access } : null,
        Sources: answer.sources.map(({ kind, name, role }) => ({
          Kind: kind,
          Name: name,
          Role: role,
        })),
        AccessorID: answer.accessorId,
        Datacenter: answer.datacenter,
        DefaultPolicy: answer.defaultPolicy,
      }),
    );
  },
});
