import type { RouteSpec } from "./routing.ts";
import type { ServiceRow, TaskRow } from "./rows.ts";
import type { Labels, PortConfig } from "./spec.ts";

/** A service label that lists HTTP routes as `[HOST][/PATH]:PORT`, separated by commas. */
export const ROUTE_LABEL = "kvorum.route";
/** A service label that names the secret with the certificate and key for the routes' hosts. */
export const ROUTE_TLS_LABEL = "kvorum.route.tls";

const ROUTE_PATTERN = /^((?:\*\.)?[\w-]+(?:\.[\w-]+)*)?(\/[^\s?#]*)?:(\d{1,5})$/;
const MAX_PORT = 65_535;

export interface LabelDefinedRoute {
  readonly host: string;
  readonly path: string;
  readonly port: number;
}

/** Returns the valid routes in a service's labels. */
export function parseRoutesFromLabels(labels: Labels): readonly LabelDefinedRoute[] {
  return splitRoutes(labels).flatMap((text) => parseRoute(text) ?? []);
}

/** Returns why a service's route label is invalid, or `undefined` if it is valid. */
export function getRouteLabelError(labels: Labels): string | undefined {
  const routes = splitRoutes(labels);
  const invalid = routes.length === 0 ? "" : routes.find((text) => parseRoute(text) === undefined);
  return invalid === undefined
    ? undefined
    : `expected [HOST][/PATH]:PORT, such as example.com/api:8080, not "${invalid}"`;
}

/**
 * Lists the ports that a service's tasks open on their nodes. If the service has no network, the
 * list includes the target ports of its HTTP routes, so that the ingress proxy can reach the tasks.
 */
export function listTaskPorts({ spec, endpoint }: ServiceRow): readonly PortConfig[] {
  const networks = spec.TaskTemplate.Networks ?? spec.Networks ?? [];
  if (!(ROUTE_LABEL in spec.Labels) || networks.length > 0) return endpoint.ports;
  const routed = new Set(parseRoutesFromLabels(spec.Labels).map(({ port }) => port));
  for (const { TargetPort = 0, Protocol = "tcp" } of endpoint.ports)
    if (Protocol === "tcp") routed.delete(TargetPort);
  const added = [...routed].map(
    (TargetPort): PortConfig => ({ Protocol: "tcp", TargetPort, PublishMode: "ingress" }),
  );
  return [...endpoint.ports, ...added];
}

/**
 * Converts a service's route labels to a `RouteSpec`. Returns `undefined` if the labels define no
 * route.
 */
export function toRouteSpec(name: string, labels: Labels): RouteSpec | undefined {
  const routes = parseRoutesFromLabels(labels);
  if (routes.length === 0) return undefined;
  const secret = labels[ROUTE_TLS_LABEL]?.trim();
  return {
    Name: name,
    Labels: {},
    Rules: routes.map(({ host, path, port }) => ({
      Host: host,
      Path: path,
      Match: "prefix",
      Backend: { Kind: "service", Name: name, Port: port },
    })),
    ...(secret && { Tls: [{ Hosts: routes.map(({ host }) => host), Secret: secret }] }),
  };
}

/**
 * Reports whether other nodes may send traffic to a task, which must then drain before it stops.
 */
export function mayReceiveTraffic(task: Pick<TaskRow, "spec" | "ports" | "networks">): boolean {
  return (
    task.networks.length > 0 ||
    task.spec.Namespace !== undefined ||
    task.ports.some(({ PublishMode }) => PublishMode !== "host")
  );
}

function splitRoutes(labels: Labels): readonly string[] {
  return (labels[ROUTE_LABEL] ?? "").split(/[\s,]+/).filter((text) => text !== "");
}

function parseRoute(text: string): LabelDefinedRoute | undefined {
  const [, host = "", path = "/", digits] = ROUTE_PATTERN.exec(text) ?? [];
  const port = Number(digits);
  return port >= 1 && port <= MAX_PORT ? { host: host.toLowerCase(), path, port } : undefined;
}
