import type { ChangeSubject, StreamPosition } from "../../../../model/index.ts";
import { createBadRequestError } from "../../errors.ts";
import { parseReadOptions, READ_PARAMETERS } from "../../reads.ts";
import type { HttpApiRequest } from "../../request.ts";
import { jsonResponse, type RouteResponse } from "../../responses/route-response.ts";
import {
  pathParam,
  queryParam,
  type Route,
  type RouteContext,
  type RouteParameter,
} from "../../route.ts";
import { needsWanTranslation } from "../../translate-addresses.ts";
import { requirePathParam } from "../catalog.ts";

/** A client that sends one of these would mistake the stream for a filtered one. */
const SELECTION_PARAMETERS = ["tag", "passing", "filter", "node-meta", "near"];

const SERVER_PARAMETERS = READ_PARAMETERS.filter(({ name }) => name === "dc" || name === "stale");
const STREAM_PARAMETERS: readonly RouteParameter[] = [
  queryParam("index", "integer", "Resume after this index, instead of listing the current state"),
  queryParam(
    "epoch",
    "text",
    "The epoch of `index`. Even if empty, it adds the epoch to event IDs",
  ),
  {
    name: "Last-Event-ID",
    in: "header",
    kind: "text",
    description: "Overrides `index` and `epoch`",
  },
  ...SERVER_PARAMETERS,
];

const RESPONSES = {
  200: "Server-sent events: `reset` and `list` for the current state, `synced`, then a `change` for each transaction, `progress` while nothing changes, and `end` with an error",
  400: "A parameter is invalid",
  429: "The client's address has too many streams",
};

export const changeRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/changes/kv/*prefix",
    description: "Stream the keys under a prefix, and then each change to them",
    parameters: [
      pathParam("prefix", "The key prefix, which may be empty"),
      queryParam("previous", "presence", "Report each deleted key by itself, with its last entry"),
      queryParam("expiry", "presence", "Add ExpiresAfter to the entries of keys that expire"),
      queryParam(
        "check-auth",
        "presence",
        "Add HasToken to `synced`, unless a request without a token may read the whole prefix",
      ),
      ...STREAM_PARAMETERS,
    ],
    responses: RESPONSES,
    handle(call, context) {
      const withPrevious = call.query.has("previous");
      return streamChanges(call, context, { kind: "kv", prefix: call.rest, withPrevious });
    },
  },
  {
    method: "GET",
    path: "/v1/changes/service/*service",
    description: "Stream a service's instances with their checks, and then each change to them",
    parameters: [pathParam("service", "The service's name"), ...STREAM_PARAMETERS],
    responses: RESPONSES,
    handle(call, context) {
      const service = requirePathParam(call, "service name").toLowerCase();
      return streamChanges(call, context, { kind: "service", service });
    },
  },
  {
    method: "GET",
    path: "/v1/changes/access",
    description: "Check whether ACLs hide all of a prefix or a service from the token",
    parameters: [
      queryParam("prefix", "text", "The key prefix"),
      queryParam("service", "text", "The service's name, instead of a prefix"),
      ...SERVER_PARAMETERS,
    ],
    responses: {
      200: "MissingPermission, as in a stream's `synced` event. Otherwise `PartlyDenied: true` if the token's rules deny a part of the prefix, or an empty object",
    },
    async handle(call, context) {
      const subject: ChangeSubject = call.query.has("service")
        ? { kind: "service", service: call.query.get("service").toLowerCase() }
        : { kind: "kv", prefix: call.query.bytes("prefix") };
      const options = { ...parseReadOptions(call, context), minIndex: 0 };
      const { value } = await context.backend.call("Changes.Read", { subject, after: 0, options });
      return jsonResponse(
        JSON.stringify({
          MissingPermission: value.missingPermission,
          PartlyDenied: value.isPartlyDenied,
        }),
      );
    },
  },
  {
    method: "GET",
    path: "/v1/agent/catalog-access",
    description: "Check whether this datacenter's ACLs hide nodes or services from the token",
    parameters: [
      queryParam("all", "text", "The list to check: `nodes` or `services`"),
      queryParam("node", "text", "The node whose services to check, instead of a list"),
    ],
    responses: { 200: "MissingPermission or PartlyDenied, as for `/v1/changes/access`" },
    handle: checkCatalogAccess,
  },
];

/** Reads only the token's rules, so it reveals no data, and asks no server once they are cached. */
function checkCatalogAccess(
  { query }: HttpApiRequest,
  { authorizer }: RouteContext,
): RouteResponse {
  const resource = query.get("all") === "nodes" ? "node" : "service";
  const isReadable = query.has("node")
    ? authorizer.allows("node", query.get("node"), "read")
    : authorizer.allowsAnyReadUnder(resource, "");
  if (!isReadable)
    return jsonResponse(JSON.stringify({ MissingPermission: authorizer.lastDenial }));
  const isPartlyDenied = !authorizer.allowsAllUnder(resource, "", "read");
  return jsonResponse(JSON.stringify({ PartlyDenied: isPartlyDenied || undefined }));
}

async function streamChanges(
  call: HttpApiRequest,
  context: RouteContext,
  subject: ChangeSubject,
): Promise<RouteResponse> {
  const selection = SELECTION_PARAMETERS.find((name) => call.query.has(name));
  if (selection !== undefined)
    throw createBadRequestError(
      `A change stream does not support "${selection}": filter in the client`,
    );
  const options = parseReadOptions(call, context);
  const after = parsePosition(call, options.minIndex);
  const format = {
    hasEpochInIds: call.query.has("epoch"),
    hasLifetimes: call.query.has("expiry"),
    translatesAddresses: needsWanTranslation(context, options.datacenter),
  };
  const { openChangeStream } = await import("../../changes/open.ts");
  return openChangeStream(call, context, { subject, options, after, format });
}

function parsePosition(call: HttpApiRequest, queryIndex: number): StreamPosition {
  const queryEpoch = call.query.get("epoch");
  if (!/^([0-9a-f]{12})?$/.test(queryEpoch))
    throw createBadRequestError("epoch must be empty, or the Epoch of an event");
  const lastId = call.header("last-event-id");
  if (lastId === "") return { index: queryIndex, epoch: queryEpoch || undefined };
  const [, index, epoch] = /^(\d{1,15})(?:-([0-9a-f]{12}))?$/.exec(lastId) ?? [];
  if (index === undefined)
    throw createBadRequestError("Last-Event-ID must be an index, or the ID of an event");
  return { index: Number(index), epoch };
}
