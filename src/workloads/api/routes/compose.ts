import { requirePermission } from "../../../api/consul/agent-acl.ts";
import { createJsonBodyRule, decodeBody, decodeRequest } from "../../../api/consul/body.ts";
import {
  parseReadOptions,
  parseWriteOptions,
  readFromBackend,
  WRITE_PARAMETERS,
} from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { jsonResponse, type RouteResponse } from "../../../api/consul/responses/route-response.ts";
import type { Route, RouteContext } from "../../../api/consul/route.ts";
import { inputQueue } from "../../../lib/platform/index.ts";
import { findInvalidBase64Offset } from "../../../lib/util/encoding/base64.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import {
  booleanSchema,
  dictionary,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
} from "../../../lib/util/schema.ts";
import { unwrapControlResult } from "../../../model/workload/index.ts";
import type { ClusterClient, UploadedProject } from "../compose/index.ts";
import { decodeApplyRequest, describeAppliedObjects } from "./workload.ts";

interface ComposeRequest extends UploadedProject {
  readonly removeOrphans?: boolean;
  /**
   * The ID of the expected deployment plan. The request is rejected if the current plan differs.
   */
  readonly plan?: string;
}

const base64: Schema<Uint8Array> = (value, path) =>
  typeof value === "string" && findInvalidBase64Offset(value) === undefined
    ? Buffer.from(value, "base64")
    : throwSchemaError("base64", path);

const composeRequestSchema = record<ComposeRequest>({
  compose: stringSchema,
  name: optional(stringSchema),
  variables: optional(stringSchema),
  files: optional(dictionary(base64)),
  removeOrphans: optional(booleanSchema),
  plan: optional(stringSchema),
});

const FIELDS =
  "The file's text in `compose`, and optionally `name`, `variables` (in the syntax of `.env`), `files` (base64 by path) and `removeOrphans`";
const INVALID = "The project is invalid, and `diagnostics` lists the errors by file and line";

/**
 * Routes that deploy an uploaded Compose file. They never read the agent's files or environment.
 */
export const composeRoutes: readonly Route[] = [
  {
    method: "POST",
    path: "/v1/workload/compose/plan",
    description: "Validate a Compose file and list the changes that deploying it would make",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule(FIELDS),
    responses: {
      200: "The `project`, the ID of the `plan`, its `objects`, and warnings in `diagnostics`",
      400: INVALID,
    },
    handle: (call, context) => handleComposeRequest(call, context, "plan"),
  },
  {
    method: "POST",
    path: "/v1/workload/compose/deploy",
    description: "Deploy a Compose file in one transaction",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule(`${FIELDS}. \`plan\` is the ID of a plan that must still be current`),
    responses: {
      200: "The action taken for each object, in the format of a plan",
      400: INVALID,
      409: "The plan has changed, and nothing was deployed. The body is the new plan",
    },
    handle: (call, context) => handleComposeRequest(call, context, "deploy"),
  },
];

async function handleComposeRequest(
  call: HttpApiRequest,
  context: RouteContext,
  action: "plan" | "deploy",
): Promise<RouteResponse> {
  // The leader authorizes the changes. Check the token here as well, so that unauthorized callers
  // cannot make the agent parse a file.
  if (context.config.accessControl) {
    const authorizer = await context.access.authorizer(call.token);
    requirePermission(authorizer, authorizer.allowsGlobal("operator", "write"));
  }
  const request = decodeBody(
    call.body,
    (body) => decodeRequest(composeRequestSchema, body),
    "invalid JSON: ",
  );
  const compose = await import("../compose/index.ts");
  const cluster = createClusterClient(call, context);
  try {
    const workload = await compose.translateUploadedProject(request, {
      run: (work) => inputQueue.run(call.caller, work),
    });
    const plan = await compose.planComposeDeployment(
      cluster,
      workload,
      request.removeOrphans === true,
    );
    const summary = { project: workload.project.name, plan: plan.id, diagnostics: plan.warnings };
    if (action === "plan") return respond({ ...summary, objects: plan.objects });
    if ((request.plan ?? plan.id) !== plan.id)
      return respond({ ...summary, objects: plan.objects }, 409);
    const objects = await compose.applyWorkload(cluster, workload, plan.request, plan.basis);
    return respond({ ...summary, objects });
  } catch (error) {
    if (!(error instanceof compose.ComposeError)) throw error;
    return respond({ message: error.message, diagnostics: error.diagnostics }, 400);
  }
}

function createClusterClient(call: HttpApiRequest, context: RouteContext): ClusterClient {
  const options = parseReadOptions(call, context);
  return {
    readNamespace: async (namespace) =>
      (await readFromBackend(call, context, "Workload.List", { namespace, options })).value,
    countNodes: async () =>
      (await readFromBackend(call, context, "Swarm.Nodes", { options })).value.length,
    async apply(apply, basis) {
      const request = {
        apply: decodeApplyRequest(apply),
        basis,
        options: parseWriteOptions(call, context),
      };
      const { objects } = unwrapControlResult(
        await context.backend.call("Workload.Apply", request),
      );
      if (!request.apply.dryRun) call.audit?.add(describeAppliedObjects(objects));
      return objects;
    },
  };
}

function respond(body: object, status = 200): RouteResponse {
  return jsonResponse(writeJson(body as JsonValue), [], status);
}
