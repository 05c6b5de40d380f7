import { createJsonBodyRule, decodeBody, decodeRequest } from "../../../api/consul/body.ts";
import { HTTP_STATUS_BY_ERROR_CODE } from "../../../api/consul/errors.ts";
import {
  callBackend,
  parseReadOptions,
  parseWriteOptions,
  READ_PARAMETERS,
  readListFromBackend,
  WRITE_PARAMETERS,
} from "../../../api/consul/reads.ts";
import {
  buildQueryMetaHeaders,
  emptyResponse,
  jsonResponse,
  type RouteResponse,
} from "../../../api/consul/responses/route-response.ts";
import { pathParam, type Route } from "../../../api/consul/route.ts";
import {
  type AuditedObject,
  type Clock,
  type JsonStream,
  runPageStep,
} from "../../../lib/platform/index.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { type PageStream, prependPages } from "../../../lib/util/page-stream.ts";
import {
  type AgentClusterInventory,
  APPLY_BASIS_HEADER,
  type AppliedObject,
  type ApplyRequest,
  applyRequestSchema,
  ControlError,
  type ControlResult,
  DELIVERED_FILES_PREFIX,
  NAMESPACE_TABLES,
  type NamespaceContents,
  type RunStateChange,
  runStateChangeSchema,
  unwrapControlResult,
} from "../../../model/workload/index.ts";

/** Routes that read and change the workload model directly. */
export const workloadRoutes: readonly Route[] = [
  {
    method: "POST",
    path: "/v1/workload/apply",
    description: "Create, update and remove the objects of a project in one transaction",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule(
      "The specs in `services`, `networks`, `secrets`, `configs`, `volumes` and `routes`, and optionally `namespace`, `owner`, `remove`, `orphans` (services whose data must get no second writer), `expectedVersions` (the `id` and `version` of services) and `dryRun`",
    ),
    responses: {
      200: "The action taken for each object, with warnings",
      400: "The request is invalid, and nothing was changed",
      409: "An object is in use, has another owner or has a newer version, and nothing was changed",
    },
    async handle(call, context) {
      const apply = decodeBody(call.body, decodeApplyRequest, "invalid JSON: ");
      const basis = call.header(APPLY_BASIS_HEADER) || undefined;
      const result = await callBackend(call, context, "Workload.Apply", { apply, basis });
      if ("value" in result && !apply.dryRun)
        call.audit?.add(describeAppliedObjects(result.value.objects));
      return toResponse(result);
    },
  },
  {
    method: "GET",
    path: "/v1/workload/service/*name",
    description: "Read a service's spec in the format of `apply`, without registry credentials",
    parameters: [pathParam("name", "The name or ID of the service"), ...WRITE_PARAMETERS],
    responses: { 200: "Its `id`, `version` and `spec`", 404: "The service does not exist" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const request = { target: call.name, includesSpec: true, options };
      const { Stored } = unwrapControlResult(
        await context.backend.call("Service.Describe", request, call.onGone),
      );
      if (Stored === undefined) throw new KvorumError("internal", "The leader sent no spec");
      return jsonResponse(toJson(Stored));
    },
  },
  {
    method: "POST",
    path: "/v1/workload/run-state",
    description: "Stop, start or restart services",
    parameters: WRITE_PARAMETERS,
    body: createJsonBodyRule(
      "`serviceIds`, the `action` (`stop`, `start` or `restart`), and optionally `graceMs` and `beginsRestart`, which checks a stop like a restart",
    ),
    responses: { 200: "The change is stored", 404: "A service does not exist" },
    async handle(call, context) {
      const decode = (body: unknown): RunStateChange => decodeRequest(runStateChangeSchema, body);
      const change = decodeBody(call.body, decode, "invalid JSON: ");
      call.audit?.add(
        change.serviceIds.map((id) => ({ action: "write", type: "service", name: "", id })),
      );
      const result = await callBackend(call, context, "Service.SetRunState", { change });
      return toResponse("error" in result ? result : { value: {} });
    },
  },
  {
    method: "POST",
    path: "/v1/workload/renew/*host",
    description: "Order a new certificate and key for a route's host from the ACME server",
    parameters: [pathParam("host", "The host name"), ...WRITE_PARAMETERS],
    responses: { 200: "The order is due or in progress", 404: "The host does not use ACME" },
    async handle(call, context) {
      const request = { host: call.name, options: parseWriteOptions(call, context) };
      const result = await context.backend.call("Certificate.Renew", request);
      return toResponse("error" in result ? result : { value: {} });
    },
  },
  {
    method: "PUT",
    path: "/v1/workload/files/*digest",
    description: "Store files of a Compose project on this agent, for delivery to other nodes",
    parameters: [pathParam("digest", "The digest of the files"), ...WRITE_PARAMETERS],
    body: { kind: "stream", description: "A tar archive, as `compose up` creates it" },
    responses: { 200: "The files are stored", 400: "They are too large or have another digest" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      await context.backend.call("Delivery.Authorize", { options });
      const { swarm } = context.agent;
      if (swarm?.storeFiles === undefined) throw new BadRequestError("This agent runs no tasks");
      await swarm.storeFiles(DELIVERED_FILES_PREFIX + call.name, call.stream);
      return emptyResponse(200);
    },
  },
  {
    method: "GET",
    path: "/v1/workload/cluster",
    description: "List the nodes and networks that a project can refer to",
    parameters: WRITE_PARAMETERS,
    responses: { 200: "`nodes`, `networks`, and this agent's node ID in `localNodeId`" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const result = await context.backend.call("Cluster.Inventory", { options }, call.onGone);
      const localNodeId = context.agent.swarm?.nodeId ?? "";
      const inventory: AgentClusterInventory = { ...unwrapControlResult(result), localNodeId };
      return jsonResponse(toJson(inventory));
    },
  },
  {
    method: "GET",
    path: "/v1/workload/projects",
    description: "List the Compose projects",
    parameters: WRITE_PARAMETERS,
    responses: { 200: "Each `name`, with its `created`, `running` and `exited` replicas" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      return toResponse(await context.backend.call("Project.List", { options }, call.onGone));
    },
  },
  {
    method: "GET",
    path: "/v1/workload/namespace/*name",
    description: "List the objects and tasks of a namespace, without secret values",
    parameters: [pathParam("name", "The namespace or Compose project"), ...READ_PARAMETERS],
    responses: { 200: "A list of rows for each kind of object" },
    async handle(call, context) {
      const { value, more, meta } = await readListFromBackend(call, context, "Workload.List", {
        namespace: call.name,
        options: parseReadOptions(call, context),
      });
      const pages = more && prependPages([value], more);
      const body = pages ? encodeNamespace(context.platform.clock, pages) : toJson(value);
      return jsonResponse(body, buildQueryMetaHeaders(meta));
    },
  },
];

/** Validates a request and adds the defaults of its specs. Throws `BadRequestError`. */
export function decodeApplyRequest(body: unknown): ApplyRequest {
  return decodeRequest(applyRequestSchema, body);
}

function toResponse(result: ControlResult<object>): RouteResponse {
  if ("value" in result) return jsonResponse(toJson(result.value));
  const { code } = new ControlError(result.error.code, result.error.message);
  return jsonResponse(toJson(result.error), [], HTTP_STATUS_BY_ERROR_CODE[code]);
}

/** Encodes the pages of a namespace as one object. Pages have their tables in a fixed order. */
function encodeNamespace(clock: Clock, pages: PageStream<NamespaceContents>): JsonStream {
  /** The number of tables whose lists have been opened. */
  let opened = 0;
  let hasEnded = false;
  const openUpTo = (count: number): string => {
    let text = "";
    for (; opened < count; opened++)
      text += `${opened === 0 ? "{" : "],"}"${NAMESPACE_TABLES[opened]}":[`;
    return text;
  };
  const encodePage = (page: NamespaceContents): string =>
    NAMESPACE_TABLES.map((table, at) =>
      page[table].length === 0 ? "" : (openUpTo(at + 1) || ",") + toJson(page[table]).slice(1, -1),
    ).join("");
  return {
    async next() {
      if (hasEnded) return undefined;
      const page = await pages.next();
      hasEnded = page === undefined;
      if (page === undefined) return Buffer.from(`${openUpTo(NAMESPACE_TABLES.length)}]}`);
      return runPageStep(clock, () => Buffer.from(encodePage(page)));
    },
    [Symbol.dispose]: () => pages[Symbol.dispose](),
  };
}

function toJson(value: object): string {
  return writeJson(value as JsonValue);
}

/** Returns the objects that an apply has changed, for the audit log. */
export function describeAppliedObjects(
  objects: readonly AppliedObject[],
): readonly AuditedObject[] {
  return objects
    .filter(({ action }) => action !== "unchanged")
    .map(({ action, kind, name, id }) => ({
      action: action === "remove" ? "delete" : "write",
      type: kind,
      name,
      id,
    }));
}
