import {
  getRouteLabelError,
  type Labels,
  parseRouteOptionLabel,
  ROUTE_LABEL,
  ROUTE_TLS_LABEL,
} from "../../../../model/workload/index.ts";
import type { ServiceTranslationContext } from "./context.ts";
import { isSidecar } from "./sidecars.ts";

/**
 * Returns a service's `deploy.labels`, and the valid route labels among its container's `labels`.
 * In a stack, `labels` can only set the options of a route, because `docker stack deploy` would not
 * open one for the same file.
 */
export function getServiceLabels(context: ServiceTranslationContext): Labels {
  const { labels = {}, deploy: { labels: own = {} } = {} } = context.service;
  const opensRoute = context.project.dialect === "compose" && !getRouteLabelError(labels);
  if (isSidecar(context) || !(opensRoute || ROUTE_LABEL in own)) return own;
  const adopted = Object.entries(labels).filter(([name, text]) =>
    name === ROUTE_LABEL
      ? opensRoute
      : name === ROUTE_TLS_LABEL || "value" in (parseRouteOptionLabel(name, text) ?? {}),
  );
  return { ...Object.fromEntries(adopted), ...own };
}
