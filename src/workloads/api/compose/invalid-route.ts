import {
  getRouteLabelError,
  isRestrictingRouteLabel,
  type Labels,
  ROUTE_LABEL,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import { createComposeError, type DiagnosticCollector } from "./diagnostics.ts";
import { getKeyLocation } from "./schema/source-info.ts";
import type { TranslatedService } from "./translate/project.ts";

/** Matches values such as `none` or an empty variable, which turn a route off. */
const NO_ROUTE = /^[a-z\s]*$/i;

/**
 * Returns the deployed route labels if the route in a service's `labels` is invalid, so that a typo
 * does not take a site down. Throws `ComposeError` if that route is restricted, because ignoring it
 * would leave its paths to an open route.
 */
export function keepRouteIfInvalid(
  { service, spec }: TranslatedService,
  row: ServiceRow | undefined,
  diagnostics: DiagnosticCollector,
): Labels {
  const { labels = {} } = service;
  if (ROUTE_LABEL in spec.Labels || NO_ROUTE.test(labels[ROUTE_LABEL] ?? "")) return {};
  const error = getRouteLabelError(labels);
  if (error === undefined) return {};
  const at = getKeyLocation(service, "labels");
  if (Object.keys({ ...labels, ...spec.Labels }).some(isRestrictingRouteLabel))
    throw createComposeError(at, `cannot restrict an invalid ${ROUTE_LABEL}: ${error}`);
  if (row?.spec.Labels[ROUTE_LABEL] === undefined) return {};
  diagnostics.warn(at, `the service keeps its deployed route until ${ROUTE_LABEL} is valid`);
  return Object.fromEntries(
    Object.entries(row.spec.Labels).filter(([name]) => name.startsWith(ROUTE_LABEL)),
  );
}
