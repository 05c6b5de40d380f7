import { deepEqual } from "../../lib/util/deep-equal.ts";
import {
  getRouteLabels,
  ROUTE_LABEL,
  type RouteRule,
  restrictsAccess,
  type ServiceRow,
  type TaskRoutingInfo,
  type TaskRow,
  toRouteSpec,
} from "../../model/workload/index.ts";

/**
 * Finds the route ports that an update has changed since an outdated task was created. A task that
 * no update replaces has none, because a change of the label alone corrects the port.
 */
export function findPreviousRoutePorts(
  service: ServiceRow | undefined,
  task: TaskRow,
): Pick<TaskRoutingInfo, "previousRoutePorts"> {
  if (service === undefined || service.specIndex === task.specIndex) return {};
  const { spec } = service;
  if (spec.Labels[ROUTE_LABEL] === task.serviceLabels[ROUTE_LABEL]) return {};
  const taskLabels = getRouteLabels({ Labels: task.serviceLabels, TaskTemplate: task.spec });
  const before = toRouteSpec(spec.Name, taskLabels)?.Rules ?? [];
  const after = toRouteSpec(spec.Name, getRouteLabels(spec))?.Rules ?? [];
  const ports = new Set(after.map(({ Backend }) => Number(Backend.Port)));
  const previousRoutePorts = [...ports].flatMap((port) => {
    const rules = after.filter(({ Backend }) => Backend.Port === port);
    const [previous, ...others] = new Set(
      rules.map((rule) => before.find((old) => isPredecessor(old, rule))?.Backend.Port),
    );
    const hasMoved = typeof previous === "number" && previous !== port && others.length === 0;
    return hasMoved ? { port, previous } : [];
  });
  return previousRoutePorts.length > 0 ? { previousRoutePorts } : {};
}

/** Reports whether the old rule would have passed each request of the new rule to its port. */
function isPredecessor(old: RouteRule, rule: RouteRule): boolean {
  if (old.Host !== rule.Host || old.Path !== rule.Path) return false;
  if (restrictsAccess(old.Options)) return deepEqual(old.Options, rule.Options);
  return (
    old.Options?.Protocol === rule.Options?.Protocol &&
    old.Options?.RewritePrefix === rule.Options?.RewritePrefix
  );
}
