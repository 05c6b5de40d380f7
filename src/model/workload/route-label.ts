import type { RouteSpec } from "./routing.ts";
import type { TaskRow } from "./rows.ts";
import type { Labels } from "./spec.ts";

/** A service label that lists HTTP routes as `[HOST][/PATH]:PORT`, separated by commas. */
export const ROUTE_LABEL = "kvorum.route";
/** A service label that names the secret with the certificate and key for the routes' hosts. */
export const ROUTE_TLS_LABEL = "kvorum.route.tls";

const ROUTE_PATTERN = /^((?:\*\.)?[\w-]+(?:\.[\w-]+)*)?(\/[^\s?#]*)?:(\d{1,5})$/;
const MAX_PORT = 65_535;

export interface LabelRoute {
  readonly host: string;
  readonly path: string;
  readonly port: number;
}

/** Returns the valid routes in a service's labels. */
export function listLabelRoutes(labels: Labels): readonly LabelRoute[] {
  return splitRoutes(labels).flatMap((text) => parseRoute(text) ?? []);
}

/** Returns why a service's route labels are invalid, or `undefined` if they are valid or absent. */
export function getRouteLabelError(labels: Labels): string | undefined {
  const routes = splitRoutes(labels);
  if (routes.length === 0 && (ROUTE_LABEL in labels || ROUTE_TLS_LABEL in labels))
    return `label ${ROUTE_LABEL} must list at least one route, such as example.com/api:8080`;
  const invalid = routes.find((text) => parseRoute(text) === undefined);
  return invalid === undefined
    ? undefined
    : `invalid route "${invalid}" in label ${ROUTE_LABEL}: expected [HOST][/PATH]:PORT, such as example.com/api:8080`;
}

/** Translates a service's route labels. Returns `undefined` if they define no route. */
export function toRouteSpec(name: string, labels: Labels): RouteSpec | undefined {
  const routes = listLabelRoutes(labels);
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

/** Reports whether other nodes may send traffic to a task, which must then drain before it stops. */
export function mayReceiveTraffic(
  task: Pick<TaskRow, "spec" | "ports" | "networks" | "serviceLabels">,
): boolean {
  return (
    task.networks.length > 0 ||
    task.spec.Namespace !== undefined ||
    ROUTE_LABEL in task.serviceLabels ||
    task.ports.some(({ PublishMode }) => PublishMode !== "host")
  );
}

function splitRoutes(labels: Labels): readonly string[] {
  return (labels[ROUTE_LABEL] ?? "").split(/[\s,]+/).filter((text) => text !== "");
}

function parseRoute(text: string): LabelRoute | undefined {
  const [, host = "", path = "/", digits] = ROUTE_PATTERN.exec(text) ?? [];
  const port = Number(digits);
  return port >= 1 && port <= MAX_PORT ? { host: host.toLowerCase(), path, port } : undefined;
}
