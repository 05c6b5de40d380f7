import { callBackend, parseDurationParamMs, parseWriteOptions } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import { jsonResponse, type RouteResponse } from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route } from "../../../api/consul/route.ts";
import { BadRequestError, KvorumError } from "../../../lib/util/errors.ts";
import {
  DEFAULT_USAGE_WINDOW_MS,
  MAX_USAGE_WINDOW_MS,
  USAGE_INTERVAL_MS,
} from "../../../model/index.ts";

const DATACENTER = queryParam(
  "dc",
  "text",
  "The datacenter to query. Defaults to the agent's datacenter",
);
const NAMESPACE = queryParam("namespace", "text", "Select a namespace or a Compose project");
const WINDOW = queryParam("window", "duration", "The period to return, up to `1h`. Default: `15m`");

/** Routes for the resource usage of nodes, services and tasks. */
export const usageRoutes: readonly Route[] = [
  {
    method: "GET",
    path: "/v1/usage/nodes",
    description: "List the capacity and latest resource usage of every node",
    parameters: [DATACENTER],
    responses: { 200: "The nodes. `usage` is null for a node without a recent sample" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      return respond(await context.backend.call("Usage.Nodes", { options }));
    },
  },
  {
    method: "GET",
    path: "/v1/usage/services",
    description: "List the latest CPU and memory usage of every service",
    parameters: [NAMESPACE, DATACENTER],
    responses: { 200: "The services, each with the sum over its measured tasks" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const request = { namespace: call.query.get("namespace"), options };
      const services = await context.backend.call("Usage.Services", request, call.onGone);
      return respond(services);
    },
  },
  {
    method: "GET",
    path: "/v1/usage/tasks",
    description: "List the latest CPU and memory usage of running tasks",
    parameters: [
      queryParam("service", "text", "Select a service by name or ID"),
      queryParam("node", "text", "Select a node by name or ID"),
      NAMESPACE,
      DATACENTER,
    ],
    responses: { 200: "The tasks. `usage` is null for a task without a recent sample" },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const request = {
        service: call.query.get("service"),
        node: call.query.get("node"),
        namespace: call.query.get("namespace"),
        options,
      };
      const tasks = await context.backend.call("Usage.Tasks", request, call.onGone);
      return respond(tasks);
    },
  },
  {
    method: "GET",
    path: "/v1/usage/node/*node",
    description: "Read the usage history of a node",
    parameters: [pathParam("node", "The node's name or ID"), WINDOW, DATACENTER],
    responses: {
      200: "`timestamps`, and a column of values for each metric, with null for gaps",
      404: "The node does not exist",
    },
    async handle(call, context) {
      const history = await callBackend(call, context, "Usage.NodeHistory", {
        node: call.name,
        windowMs: parseWindowMs(call),
      });
      return respond(history ?? throwNotFound("Node", call.name));
    },
  },
  {
    method: "GET",
    path: "/v1/usage/service/*service",
    description: "Read the usage history of a service, in total and by task",
    parameters: [pathParam("service", "The service's name or ID"), WINDOW, DATACENTER],
    responses: {
      200: "`timestamps`, and a column of values for each metric, with null for gaps",
      404: "The service does not exist",
    },
    async handle(call, context) {
      const options = parseWriteOptions(call, context);
      const request = { service: call.name, windowMs: parseWindowMs(call), options };
      const history = await context.backend.call("Usage.ServiceHistory", request, call.onGone);
      return respond(history ?? throwNotFound("Service", call.name));
    },
  },
];

function parseWindowMs({ query }: HttpApiRequest): number {
  const text = query.get("window");
  if (text === "") return DEFAULT_USAGE_WINDOW_MS;
  const message = `Invalid "window": a duration from 5s to 1h, not "${text}"`;
  const windowMs = parseDurationParamMs(text, message);
  if (windowMs < USAGE_INTERVAL_MS || windowMs > MAX_USAGE_WINDOW_MS)
    throw new BadRequestError(message);
  return windowMs;
}

function throwNotFound(kind: string, name: string): never {
  throw new KvorumError("not-found", `${kind} "${name}" not found`);
}

function respond(value: object): RouteResponse {
  return jsonResponse(JSON.stringify(value));
}
