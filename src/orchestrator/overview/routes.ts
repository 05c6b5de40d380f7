import type { ClusterProblem } from "../../model/index.ts";
import {
  needsEnforcement,
  type RouteOptions,
  type RouteSpec,
  readPasswordFile,
  toRouteSpec,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { listNodesWithoutRouteOptions } from "../legacy-routes.ts";

/** Returns a problem for each Ingress or service with a closed route. Yields after each one. */
export function* listRouteProblems(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const problems: ClusterProblem[] = [];
  const report = (spec: RouteSpec | undefined, subject: Partial<ClusterProblem>): void => {
    const reasons = spec?.Rules.flatMap(({ Options }) => findClosure(view, Options) ?? []) ?? [];
    const [Message] = reasons;
    if (Message === undefined) return;
    const common = { Code: "route-closed", Severity: "warning", Service: "", Node: "" } as const;
    problems.push({ ...common, Message, Count: reasons.length, ...subject });
  };
  for (const [, { spec }] of view.routes.entries()) {
    report(spec, { Resource: `Ingress ${spec.Name}` });
    yield;
  }
  for (const [, { spec }] of view.services.entries()) {
    report(toRouteSpec(spec.Name, spec.Labels), { Service: spec.Name });
    yield;
  }
  return problems;
}

/** Returns why some or all nodes do not serve a rule. */
function findClosure(view: WorkloadStateView, options: RouteOptions = {}): string | undefined {
  const { Closed, BasicAuth } = options;
  if (Closed !== undefined) return Closed;
  const secret = BasicAuth && view.secrets.get(view.idOf("secrets", BasicAuth.Secret) ?? "");
  const file = BasicAuth && readPasswordFile(BasicAuth, secret?.spec);
  if (file !== undefined && "error" in file) return file.error;
  return needsEnforcement(options) && listNodesWithoutRouteOptions(view.nodes).length > 0
    ? "nodes that run an older release cannot enforce the route's options; upgrade them"
    : undefined;
}
