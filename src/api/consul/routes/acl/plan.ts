import { BadRequestError, KvorumError } from "../../../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../../../lib/util/json.ts";
import {
  type AclPlanChange,
  createUpgradeRequiredError,
  decodeBindingRule,
  decodePolicy,
  decodeRole,
} from "../../../../model/index.ts";
import { describeAclPlan } from "../../audited-objects.ts";
import { createJsonBodyRule } from "../../body.ts";
import { IDEMPOTENCY_PARAMETERS, parseKeyedWriteOptions } from "../../idempotency.ts";
import { parseWriteOptions, WRITE_PARAMETERS } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { jsonResponse, type RouteResponse, TRUE_RESPONSE } from "../../responses/route-response.ts";
import { queryParam, type Route, type RouteContext } from "../../route.ts";
import { createAclRoute, decodeAclBody } from "./shared.ts";

/** Leaves 2 KiB for each object of the largest plan. */
const MAX_PLAN_BYTES = 8 * 1024 * 1024;

const TABLES = new Map([
  ["policy", "aclPolicies"],
  ["role", "aclRoles"],
  ["binding-rule", "aclBindingRules"],
] as const);

export const planRoute: Route = createAclRoute({
  method: "PUT",
  path: "/v1/acl/apply",
  description: "Write and delete policies, roles and binding rules at one index (Kvorum only)",
  parameters: [
    queryParam("dry-run", "presence", "Only validate the changes, which needs just `acl:read`"),
    ...WRITE_PARAMETERS,
    ...IDEMPOTENCY_PARAMETERS,
  ],
  body: createJsonBodyRule(
    "A list of changes, which apply in order. Each has a `Kind` (`policy`, `role` or `binding-rule`), either an `Object` to write or the ID to `Delete`, and optionally the expected `ModifyIndex`",
    undefined,
    MAX_PLAN_BYTES,
  ),
  responses: {
    200: "`true`. A dry run returns `Problems`, each with the position of its `Change` and an `Error`, and `LocksOut`",
    400: "A change is invalid, or the caller would lose `acl:write`. Nothing was changed",
    409: "An object does not have its expected index. Nothing was changed",
    413: "The plan changes too many objects",
  },
  handle: (call, context) =>
    sendPlan(call, context).catch((error: unknown) => {
      // The methods report nothing else as missing, so the server does not know them.
      const isUnknown = error instanceof KvorumError && error.code === "not-found";
      throw isUnknown ? createUpgradeRequiredError("acl apply") : error;
    }),
});

async function sendPlan(call: HttpApiRequest, context: RouteContext): Promise<RouteResponse> {
  const changes = decodeAclBody(call, decodePlan, "Plan decoding failed: ");
  if (call.query.has("dry-run")) {
    const options = parseWriteOptions(call, context);
    const { problems, locksOut } = await context.backend.call("Acl.CheckPlan", {
      changes,
      options,
    });
    const Problems = problems.map(({ position, message }) => ({
      Change: position,
      Error: message,
    }));
    return jsonResponse(writeJson({ Problems, LocksOut: locksOut }));
  }
  call.audit?.add(describeAclPlan(changes));
  const options = parseKeyedWriteOptions(call, context);
  await context.backend.call("Acl.ApplyPlan", { changes, options });
  return TRUE_RESPONSE;
}

function decodePlan(body: JsonValue): readonly AclPlanChange[] {
  if (!isJsonArray(body)) throw new BadRequestError("The body must be a list of changes");
  return body.map(decodeChange);
}

function decodeChange(value: JsonValue, position: number): AclPlanChange {
  const {
    Kind,
    Object: object,
    Delete: id,
    ModifyIndex,
    ...unknown
  } = isJsonObject(value) ? value : {};
  const table = TABLES.get(Kind as "policy");
  const hasOneAction = isJsonObject(object ?? null)
    ? id === undefined
    : object === undefined && typeof id === "string";
  const hasIndex = ModifyIndex === undefined || Number.isSafeInteger(ModifyIndex);
  if (table === undefined || !hasOneAction || !hasIndex || Object.keys(unknown).length > 0)
    throw new BadRequestError(
      `Change ${position} must have a Kind, either Object or Delete, and optionally a ModifyIndex`,
    );
  const expectedIndex = ModifyIndex === undefined ? undefined : Number(ModifyIndex);
  if (object === undefined) return { kind: "delete", table, id: String(id), expectedIndex };
  if (table === "aclPolicies")
    return { kind: "policy", policy: decodePolicy(object), expectedIndex };
  if (table === "aclRoles") return { kind: "role", role: decodeRole(object), expectedIndex };
  return { kind: "rule", rule: decodeBindingRule(object), expectedIndex };
}
