import { X509Certificate } from "node:crypto";
import { InterruptibleSleeper } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { quoteJson, writeJson } from "../../../lib/util/json.ts";
import { type ReadMeta, WAIT_JITTER_DIVISOR } from "../../../model/index.ts";
import { createBadRequestError } from "../errors.ts";
import {
  buildConsistencyHeaders,
  FAILED_READ,
  parseReadOptions,
  READ_PARAMETERS,
  rejectNamespaceParam,
} from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import {
  buildQueryMetaHeaders,
  emptyResponse,
  jsonResponse,
  type RouteResponse,
  textResponse,
} from "../responses/route-response.ts";
import {
  pathParam,
  queryParam,
  type Route,
  type RouteContext,
  type RouteParameter,
} from "../route.ts";
import { requirePathParam } from "./catalog.ts";
import { parsePassingParam } from "./health.ts";

const CONNECT_DISABLED = "Connect must be enabled in order to use this endpoint";
const MESH_UNSUPPORTED = "Kvorum has no service mesh: intentions are not supported";
/** Metadata for data that was never written. The index is 1, as in Consul. */
const EMPTY_META: ReadMeta = { index: 1, lastContactMs: 0, knownLeader: true };
const NAME = pathParam("name", "The name to look up");
const ID = pathParam("id", "An intention's id");

/**
 * Stubs for the service mesh, which Kvorum does not implement. They match Consul 1.8.7 with Connect
 * disabled and no data: reads return empty results and blocking queries wait, so clients that probe
 * for a mesh keep working. Writes are rejected.
 */
export const meshRoutes: readonly Route[] = [
  createCaRootsRoute("/v1/agent/connect/ca/roots", []),
  createDisabledRoute("GET", "/v1/agent/connect/ca/leaf/*name", []),
  createCaRootsRoute("/v1/connect/ca/roots", buildQueryMetaHeaders(FAILED_READ)),
  createDisabledRoute("GET", "/v1/connect/ca/configuration", []),
  createDisabledRoute("PUT", "/v1/connect/ca/configuration", []),
  createDisabledRoute("GET", "/v1/discovery-chain/*name", buildQueryMetaHeaders(FAILED_READ)),
  createDisabledRoute("POST", "/v1/discovery-chain/*name", buildQueryMetaHeaders(FAILED_READ)),
  createMeshRoute(
    "POST",
    "/v1/agent/connect/authorize",
    "Authorize a mesh connection; always denied if ACLs are enabled, and otherwise allowed",
    [],
    (_call, { config }) =>
      jsonResponse(
        config.accessControl
          ? '{"Authorized":false,"Reason":"Default behavior configured by ACLs"}'
          : '{"Authorized":true,"Reason":"ACLs disabled, access is allowed by default"}',
      ),
  ),
  createEmptyRoute("/v1/catalog/gateway-services/*name", "gateway name", "null"),
  createEmptyRoute("/v1/health/ingress/*name", "service name", "[]"),
  createEmptyRoute("/v1/internal/ui/gateway-services-nodes/*name", "gateway name", "[]"),
  createEmptyRoute("/v1/internal/federation-states", undefined, "[]"),
  createEmptyRoute("/v1/internal/federation-states/mesh-gateways", undefined, "{}"),
  createMeshRoute(
    "GET",
    "/v1/internal/federation-state/*name",
    "Read a datacenter's federation state; always not found",
    [NAME],
    (call) => {
      if (call.rest === "") throw createBadRequestError("Missing datacenter name");
      return emptyResponse(404);
    },
  ),
  createEmptyRoute("/v1/connect/intentions", undefined, "[]"),
  createMeshRoute(
    "POST",
    "/v1/connect/intentions",
    "Create an intention; not supported",
    [],
    rejectWrite,
  ),
  createMeshRoute(
    "GET",
    "/v1/connect/intentions/match",
    "List the intentions that match a service; always empty",
    [queryParam("by", "text", "source or destination")],
    matchIntentions,
  ),
  createMeshRoute(
    "GET",
    "/v1/connect/intentions/check",
    "Check whether a source may connect to a destination; always denied if ACLs are enabled, and otherwise allowed",
    [],
    (call, { config }) => {
      for (const name of ["source", "destination"])
        if (!call.query.has(name)) throw missingParamError(name);
      return jsonResponse(`{"Allowed":${!config.accessControl}}`);
    },
  ),
  createMeshRoute(
    "GET",
    "/v1/connect/intentions/*id",
    "Read an intention; always not found",
    [ID],
    () => textResponse(404, "Intention not found"),
  ),
  createMeshRoute(
    "PUT",
    "/v1/connect/intentions/*id",
    "Update an intention; not supported",
    [ID],
    rejectWrite,
  ),
  createMeshRoute(
    "DELETE",
    "/v1/connect/intentions/*id",
    "Delete an intention; always fails because none exist",
    [ID],
    (call) => {
      throw new KvorumError("internal", `Cannot delete non-existent intention: '${call.name}'`);
    },
  ),
];

type Handle = (
  call: HttpApiRequest,
  context: RouteContext,
) => RouteResponse | Promise<RouteResponse>;

function createMeshRoute(
  method: Route["method"],
  path: Route["path"],
  description: string,
  parameters: readonly RouteParameter[],
  handle: Handle,
): Route {
  const responses = {
    200: "The response that Consul returns with Connect disabled",
    404: "Not found",
    500: "The service mesh is not supported",
  };
  return {
    method,
    path,
    description,
    parameters,
    responses,
    async handle(call, context) {
      if (method === "GET") parseReadOptions(call, context);
      return handle(call, context);
    },
  };
}

function createCaRootsRoute(path: Route["path"], disabledHeaders: readonly string[]): Route {
  return createMeshRoute(
    "GET",
    path,
    "List the CAs behind `auto_encrypt` certificates; otherwise reports that Connect is disabled",
    [],
    (_call, { agent }) => {
      const certificates = agent.issuingCas?.() ?? [];
      return certificates.length === 0
        ? textResponse(500, CONNECT_DISABLED, disabledHeaders)
        : jsonResponse(encodeCaRoots(certificates), buildQueryMetaHeaders(EMPTY_META));
    },
  );
}

function createDisabledRoute(
  method: Route["method"],
  path: Route["path"],
  headers: readonly string[],
): Route {
  return createMeshRoute(
    method,
    path,
    "Service mesh endpoint; always reports that Connect is disabled",
    path.endsWith("*name") ? [NAME] : [],
    (call) => {
      if (path.startsWith("/v1/discovery-chain/") && call.rest === "")
        throw createBadRequestError("Missing chain name");
      if (path.endsWith("*name")) rejectNamespaceParam(call);
      return textResponse(500, CONNECT_DISABLED, headers);
    },
  );
}

function createEmptyRoute(path: Route["path"], name: string | undefined, text: string): Route {
  const reportsConsistency = path.startsWith("/v1/catalog/") || path.startsWith("/v1/health/");
  const parameters = name === undefined ? READ_PARAMETERS : [NAME, ...READ_PARAMETERS];
  return createMeshRoute(
    "GET",
    path,
    "Service mesh endpoint; always returns an empty result",
    parameters,
    async (call, context) => {
      if (name !== undefined) rejectNamespaceParam(call);
      const options = parseReadOptions(call, context);
      if (name !== undefined) requirePathParam(call, name);
      if (path.startsWith("/v1/health/")) parsePassingParam(call);
      await blockUntilTimeout(call, context);
      const headers = reportsConsistency
        ? buildConsistencyHeaders(EMPTY_META, options.consistency)
        : buildQueryMetaHeaders(EMPTY_META);
      return jsonResponse(text, headers);
    },
  );
}

function matchIntentions(call: HttpApiRequest): RouteResponse {
  const by = call.query.get("by");
  if (!call.query.has("by")) throw missingParamError("by");
  if (by !== "source" && by !== "destination")
    throw new KvorumError("internal", "'by' parameter must be one of 'source' or 'destination'");
  const names = call.query.all("name");
  if (names.length === 0) throw missingParamError("name");
  return jsonResponse(
    `{${[...new Set(names)].map((name) => `${quoteJson(name)}:null`).join(",")}}`,
  );
}

function missingParamError(name: string): KvorumError {
  return new KvorumError("internal", `required query parameter '${name}' not set`);
}

function rejectWrite(): RouteResponse {
  throw new KvorumError("internal", MESH_UNSUPPORTED);
}

/**
 * Emulates a blocking query on data that never changes: waits until the timeout elapses or the
 * client disconnects.
 */
function blockUntilTimeout(call: HttpApiRequest, context: RouteContext): Promise<void> {
  const { minIndex, maxWaitMs } = parseReadOptions(call, context);
  if (minIndex < EMPTY_META.index) return Promise.resolve();
  const { clock, random } = context.platform;
  const jitterMs = random.int(Math.max(1, Math.trunc(maxWaitMs / WAIT_JITTER_DIVISOR)));
  const sleeper = new InterruptibleSleeper(clock);
  call.onGone(sleeper.call);
  return sleeper.sleep(maxWaitMs + jitterMs);
}

/**
 * Encodes the CA certificates that sign `auto_encrypt` certificates, in the response format of
 * `connect/ca/roots`.
 */
function encodeCaRoots(certificates: readonly string[]): string {
  const roots = certificates.map((pem, position) => {
    const { fingerprint, subject } = new X509Certificate(pem);
    return { ID: fingerprint.toLowerCase(), Name: subject, RootCert: pem, Active: position === 0 };
  });
  return writeJson({ ActiveRootID: roots[0]?.ID ?? "", TrustDomain: "", Roots: roots });
}
