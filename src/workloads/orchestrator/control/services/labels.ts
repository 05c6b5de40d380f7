import { getNextCronTime } from "../../../../lib/platform/index.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  getRouteLabels,
  getServiceOptions,
  getServiceView,
  isRestrictingRouteLabel,
  KEY_ACCESS_LABELS,
  type Labels,
  parseOptionLabel,
  parseRoutesFromLabels,
  ROUTE_SECRET_LABELS,
  ROUTE_TLS_LABEL,
  SERVICE_OPTION_LABELS,
  type ServiceSpec,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { getJobSchedule } from "../../plan/index.ts";
import { createBadRequestError } from "../errors.ts";

const LABEL_PREFIX = "kvorum.";

/**
 * Rejects invalid values of Kvorum labels and returns a warning for each label that has no effect.
 * Labels that are unchanged from `before` are not checked again.
 */
export function checkLabels(
  spec: ServiceSpec,
  now: number,
  before: Labels = {},
): readonly string[] {
  checkComparisonOrder(spec);
  return Object.entries(spec.Labels).flatMap(([name, value]) => {
    if (!name.startsWith(LABEL_PREFIX) || before[name] === value) return [];
    if (KEY_ACCESS_LABELS.includes(name)) return [];
    const parsed = parseOptionLabel(name, value);
    if (parsed === undefined && isRestrictingRouteLabel(name))
      return [`Unknown label ${name} keeps the service's routes closed`];
    if (parsed === undefined) return [`Unknown label ${name} has no effect`];
    const error = "error" in parsed ? parsed.error : findScheduleError(name, spec.Labels);
    if (error !== undefined)
      throw createBadRequestError(`invalid value "${value}" of label ${name}: ${error}`);
    const { routes, schedule, runTimeoutMs, compareMs } = SERVICE_OPTION_LABELS;
    const needsRoute = name.startsWith(`${routes}.`) || name === compareMs;
    if (needsRoute && !(routes in spec.Labels))
      return [`Label ${name} has no effect without ${routes}`];
    if (name === routes) return warnAboutJoinedRoutes(spec.Labels);
    if (name === runTimeoutMs && !(schedule in spec.Labels))
      return [`Label ${name} has no effect without ${schedule}`];
    if (name !== schedule) return [];
    if (!getServiceView(spec).isJob)
      return [`Label ${name} has no effect: only jobs run at set times (--mode replicated-job)`];
    const isNeverDue = getNextCronTime(getJobSchedule({ spec }), now) === undefined;
    return isNeverDue ? [`Schedule "${value}" is never due: the job runs only with --force`] : [];
  });
}

/** Rejects a strict comparison during which an old replica would be stopped. */
function checkComparisonOrder(spec: ServiceSpec): void {
  const { options, update } = getServiceView(spec);
  if (options.compareMs === undefined || update.order === "start-first") return;
  throw createBadRequestError(
    `label ${SERVICE_OPTION_LABELS.compareMs} runs a new task beside the old ones, but the update ` +
      "order is stop-first; if two tasks of a replica may run together, set " +
      "update_config.order or --update-order to start-first",
  );
}

/** Returns a warning for each path that looks like several routes with a wrong separator. */
function warnAboutJoinedRoutes(labels: Labels): readonly string[] {
  return parseRoutesFromLabels(labels)
    .filter(({ path }) => /:\d+[;|&]/.test(path))
    .map(({ path }) => `Route path "${path}" is read as one path; separate routes with commas`);
}

/** Returns a warning for each route label that names a secret that does not exist. */
export function warnAboutMissingRouteSecrets(
  view: WorkloadStateView,
  spec: ServiceSpec,
): readonly string[] {
  const labels = getRouteLabels(spec);
  if (!(SERVICE_OPTION_LABELS.routes in labels)) return [];
  return ROUTE_SECRET_LABELS.flatMap((label) => {
    const name = labels[label]?.trim();
    if (!name || view.idOf("secrets", name) !== undefined) return [];
    const effect = label === ROUTE_TLS_LABEL ? "use another certificate" : "stay closed";
    return `Secret ${name} of label ${label} does not exist; the routes ${effect} until you create it`;
  });
}

/**
 * Validates the job's schedule if `label` is the schedule or time zone label. The check is done
 * here because the model layer has no cron parser.
 */
function findScheduleError(label: string, labels: Labels): string | undefined {
  if (label !== SERVICE_OPTION_LABELS.schedule && label !== SERVICE_OPTION_LABELS.timeZone)
    return undefined;
  const { schedule = "@daily", timeZone = "" } = getServiceOptions(labels);
  try {
    getNextCronTime({ expression: schedule, timeZone }, 0);
    return undefined;
  } catch (error) {
    if (error instanceof BadRequestError) return error.message;
    throw error;
  }
}
