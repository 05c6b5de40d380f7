import { quote } from "../../explanations.ts";
import { MAX_PORT } from "../../limits.ts";
import { mapParsed, type ParsedLabel, parseBooleanLabel } from "../common.ts";
import type { ServiceRow, TaskRow } from "../rows.ts";
import type { Labels, PortConfig, ServiceSpec } from "../spec.ts";
import {
  closeRoute,
  parseBackendProtocol,
  parseBodySize,
  parseRewriteTarget,
  parseSourceRanges,
  type RouteOptions,
} from "./route-options.ts";
import type { RouteRule, RouteSpec } from "./routing.ts";

/** A service label that lists HTTP routes as `[HOST][/PATH]:PORT`, separated by commas. */
export const ROUTE_LABEL = "kvorum.route";
/** A service label that names the secret with the certificate and key for the routes' hosts. */
export const ROUTE_TLS_LABEL = "kvorum.route.tls";
/** The route labels whose value is the name of a secret. */
export const ROUTE_SECRET_LABELS: readonly string[] = [
  ROUTE_TLS_LABEL,
  `${ROUTE_LABEL}.basic-auth`,
];

const RESTRICTING_LABEL =
  /^kvorum\.routes?[._-].*(auth(?!or)|allow|deny|(white|black)-?list|passw|source-?range)/i;
const PATTERN_SYNTAX = /[*|^[{\\]|\.\+/;

const ROUTE_PATTERN = /^((?:\*\.)?[\w-]+(?:\.[\w-]+)*)?(\/[^\s?#]*)?:(\d{1,5})$/;

/** The parsers of the labels `kvorum.route.NAME`, which apply to all routes of a service. */
const OPTION_PARSERS = new Map<string, (text: string) => ParsedLabel<RouteOptions>>([
  ["allow", (text) => mapParsed(parseSourceRanges(text), (Allow) => ({ Allow }))],
  ["deny", (text) => mapParsed(parseSourceRanges(text), (Deny) => ({ Deny }))],
  ["redirect", (text) => mapParsed(parseBooleanLabel(text), (on) => ({ RedirectToHttps: on }))],
  [
    "basic-auth",
    (text) =>
      text.trim() === ""
        ? { error: "expected the name of a secret" }
        : { value: { BasicAuth: { Secret: text.trim() } } },
  ],
  [
    "max-body",
    (text) => mapParsed(parseBodySize(text), (size) => (size > 0 ? { MaxBodyBytes: size } : {})),
  ],
  ["rewrite", (text) => mapParsed(parseRewriteTarget(text), (path) => ({ RewritePrefix: path }))],
  ["protocol", (text) => mapParsed(parseBackendProtocol(text), (Protocol) => ({ Protocol }))],
]);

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

/** Reports whether a label is meant to keep clients away from a route, even if it is misspelled. */
export function isRestrictingRouteLabel(label: string): boolean {
  return RESTRICTING_LABEL.test(label);
}

/** Parses one label. Returns `undefined` if it does not set a route option. */
export function parseRouteOptionLabel(
  label: string,
  text: string,
): ParsedLabel<RouteOptions> | undefined {
  const prefix = `${ROUTE_LABEL}.`;
  return label.startsWith(prefix)
    ? OPTION_PARSERS.get(label.slice(prefix.length))?.(text)
    : undefined;
}

/**
 * Lists the ports that a service's tasks open on their nodes. If the service has no network, the
 * list includes the target ports of its HTTP routes, so that the ingress proxy can reach the tasks.
 */
export function listTaskPorts({ spec, endpoint }: ServiceRow): readonly PortConfig[] {
  const networks = spec.TaskTemplate.Networks ?? spec.Networks ?? [];
  return networks.length > 0 ? endpoint.ports : addRoutePorts(endpoint.ports, spec.Labels);
}

/** Adds a port on the node for each route whose target port has none. */
export function addRoutePorts(ports: readonly PortConfig[], labels: Labels): readonly PortConfig[] {
  if (!(ROUTE_LABEL in labels)) return ports;
  const routed = new Set(parseRoutesFromLabels(labels).map(({ port }) => port));
  for (const { TargetPort = 0, Protocol = "tcp" } of ports)
    if (Protocol === "tcp") routed.delete(TargetPort);
  const added = [...routed].map(
    (TargetPort): PortConfig => ({ Protocol: "tcp", TargetPort, PublishMode: "ingress" }),
  );
  return [...ports, ...added];
}

/** Returns the node ports of a task that serve only as backends of published ports and routes. */
export function listTaskBackendPorts({
  ports,
  status,
}: Pick<TaskRow, "ports" | "status">): readonly PortConfig[] {
  return status.ports.filter(({ TargetPort, Protocol = "tcp" }) => {
    const published = ports.filter(
      (port) => port.TargetPort === TargetPort && (port.Protocol ?? "tcp") === Protocol,
    );
    // A port that is also published in host mode is public on purpose.
    return published.length > 0 && published.every(({ PublishMode }) => PublishMode !== "host");
  });
}

/**
 * Returns the labels that define a service's routes. A restriction counts in the container's
 * labels too, because ignoring it there would leave the route open.
 */
export function getRouteLabels({
  Labels,
  TaskTemplate,
}: Pick<ServiceSpec, "Labels" | "TaskTemplate">): Labels {
  if (!(ROUTE_LABEL in Labels)) return Labels;
  const restrictions = Object.entries(TaskTemplate.ContainerSpec?.Labels ?? {}).filter(([label]) =>
    isRestrictingRouteLabel(label),
  );
  return { ...Object.fromEntries(restrictions), ...Labels };
}

/**
 * Reports whether a service has a route with a restriction. Without that service, a broader route
 * would serve its paths to everyone.
 */
export function hasRestrictedRoute(spec: Pick<ServiceSpec, "Labels" | "TaskTemplate">): boolean {
  return (
    ROUTE_LABEL in spec.Labels && Object.keys(getRouteLabels(spec)).some(isRestrictingRouteLabel)
  );
}

/**
 * Converts a service's route labels to a `RouteSpec`. Returns `undefined` if the labels define no
 * route.
 */
export function toRouteSpec(name: string, labels: Labels): RouteSpec | undefined {
  const routes = parseRoutesFromLabels(labels);
  if (routes.length === 0) return undefined;
  const secret = labels[ROUTE_TLS_LABEL]?.trim();
  const Options = readRouteOptions(labels);
  const isRestricted = Object.keys(labels).some(isRestrictingRouteLabel);
  return {
    Name: name,
    Labels: {},
    Rules: routes.map(({ host, path, port }) => ({
      Host: host,
      Path: path,
      Match: "prefix",
      Backend: { Kind: "service", Name: name, Port: port },
      ...(Object.keys(Options).length > 0 && { Options }),
      ...(isRestricted && coverPattern(path)),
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

/**
 * Returns the changes to a restricted rule whose path is a pattern. As a literal, it would leave
 * the intended paths to an open rule.
 */
function coverPattern(path: string): Partial<Pick<RouteRule, "Path" | "Options">> {
  const at = path.search(PATTERN_SYNTAX);
  if (at < 0) return {};
  const literal = path.slice(0, at).split("(")[0] ?? "";
  const end = literal.lastIndexOf("/");
  const Path = path.slice(0, end) || "/";
  if (["/*", "/**", "/.*"].includes(path.slice(end))) return { Path };
  return {
    Path,
    Options: closeRoute(
      quote(
        `the path ${path} is a pattern, so its restriction closes all of ${Path}; use a prefix`,
      ),
    ),
  };
}

/** Parses the option labels. An invalid value or an unknown restriction closes the routes. */
function readRouteOptions(labels: Labels): RouteOptions {
  const options: RouteOptions = {};
  for (const [label, text] of Object.entries(labels)) {
    const parsed = parseRouteOptionLabel(label, text);
    if (parsed === undefined && isRestrictingRouteLabel(label))
      return closeRoute(
        quote(`label ${label} is unknown; use ${ROUTE_LABEL}.allow, .deny or .basic-auth`),
      );
    if (parsed === undefined) continue;
    if ("error" in parsed) return closeRoute(quote(`label ${label}: ${parsed.error}`));
    Object.assign(options, parsed.value);
  }
  return options;
}

function splitRoutes(labels: Labels): readonly string[] {
  return (labels[ROUTE_LABEL] ?? "").split(/[\s,]+/).filter((text) => text !== "");
}

function parseRoute(text: string): LabelDefinedRoute | undefined {
  const [, host = "", path = "/", digits] = ROUTE_PATTERN.exec(text) ?? [];
  const port = Number(digits);
  return port >= 1 && port <= MAX_PORT ? { host: host.toLowerCase(), path, port } : undefined;
}
