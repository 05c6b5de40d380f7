import {
  type ClusterProblem,
  type Explanation,
  explain,
  iterateResources,
  readReason,
  toProblemText,
} from "../../../model/index.ts";
import {
  getRouteTenant,
  listRouteHosts,
  OPERATOR_TENANT,
  type RouteOptions,
  readPasswordFile,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { HostIndex, toLabelRoute } from "../kubernetes/network/host-index.ts";
import { describeHost, explainRefusedHosts } from "../kubernetes/network/ingress-hosts.ts";
import type { IndexedRoute } from "../kubernetes/rule-index.ts";
import { RouteBackendChecker } from "./route-backends.ts";

const ROUTE_PROBLEM = { Severity: "warning", Service: "", Node: "" } as const;

/** Returns the problems of HTTP routes and published ports. Yields after each route and service. */
export function* listRouteProblems(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const hosts = new HostIndex();
  yield* hosts.update(undefined, view);
  for (const row of iterateResources(view.resources, "Namespace"))
    yield hosts.updateObject(undefined, row);
  const backends = yield* RouteBackendChecker.create(view);
  const problems: ClusterProblem[] = [];
  const report = (route: IndexedRoute, subject: Partial<ClusterProblem>): void => {
    const add = (Code: ClusterProblem["Code"], reasons: readonly Explanation[]): void => {
      if (reasons.length === 0) return;
      const text = toProblemText(reasons[0]);
      problems.push({ ...ROUTE_PROBLEM, Code, ...text, Count: reasons.length, ...subject });
    };
    add(
      "route-closed",
      route.spec.Rules.flatMap(({ Options }) => findClosure(view, Options) ?? []),
    );
    add(
      "route-broken",
      route.spec.Rules.flatMap((rule) => backends.findFault(rule) ?? []),
    );
    add("route-conflict", listConflicts(hosts, route));
  };
  for (const [, route] of view.routes.entries()) {
    report(route, { Resource: `Ingress ${route.spec.Name}` });
    yield;
  }
  for (const [, service] of view.services.entries()) {
    const route = toLabelRoute(service);
    if (route !== undefined) report(route, { Service: service.spec.Name });
    yield;
  }
  return [...problems, ...(yield* listEmptyServices(view, backends))];
}

/** Finds the NodePort and LoadBalancer Services that match no workload. */
function* listEmptyServices(
  view: WorkloadStateView,
  backends: RouteBackendChecker,
): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  for (const [, { spec }] of view.endpoints.entries()) {
    yield;
    const faults = spec.Ports.flatMap((port) => backends.findPortFault(spec, port) ?? []);
    const [fault] = faults;
    if (fault === undefined) continue;
    const [name] = spec.Name.split(".");
    const Resource = `Service ${spec.Namespace}/${name}`;
    problems.push({
      ...ROUTE_PROBLEM,
      Code: "route-broken",
      Resource,
      ...toProblemText(fault),
      Count: faults.length,
    });
  }
  return problems;
}

/** Returns the ways in which other routes take requests from a route. */
function listConflicts(hosts: HostIndex, route: IndexedRoute): readonly Explanation[] {
  const { spec } = route;
  // An Ingress reports a shared host in an event. A label route has no events, so it needs a
  // problem.
  const labeled = getRouteTenant(spec) === OPERATOR_TENANT ? listRouteHosts(spec) : [];
  const shared = labeled.filter((host) => hosts.isSharedWithoutAssignment(host));
  return [
    ...spec.Rules.flatMap((rule) => hosts.rules.explainShadowing(route, rule) ?? []),
    ...explainRefusedHosts(spec),
    ...shared.map((host) => explain("host-shared", describeHost(host))),
  ];
}

/** Returns why the nodes do not serve a rule. */
export function findClosure(
  view: WorkloadStateView,
  options: RouteOptions = {},
): Explanation | undefined {
  const { Closed, ClosedCode, BasicAuth } = options;
  if (Closed !== undefined) return readReason(Closed, ClosedCode);
  const secret = BasicAuth && view.secrets.get(view.idOf("secrets", BasicAuth.Secret) ?? "");
  const file = BasicAuth && readPasswordFile(BasicAuth, secret?.spec);
  return file !== undefined && "error" in file ? file.error : undefined;
}
