import { nextCronTime } from "../../../lib/platform/index.ts";
import { DurationError, parseDurationMs } from "../../../lib/util/duration.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { ServiceSpec } from "../../../model/index.ts";
import {
  CANARY_LABEL,
  getJobSchedule,
  OVERLAP_LABEL,
  PLACEMENT_LABEL,
  REBALANCE_LABEL,
  SCHEDULE_LABEL,
  TIME_ZONE_LABEL,
  UPDATE_DEADLINE_LABEL,
  VOLUMES_LABEL,
} from "../../plan/index.ts";
import { badRequest } from "../errors.ts";
import { isJob } from "./checks.ts";

type Labels = ServiceSpec["Labels"];
/** Returns why a label value is invalid, or an empty string if it is valid. */
type Check = (value: string, labels: Labels) => string;

const oneOf =
  (...values: readonly string[]): Check =>
  (value) =>
    values.includes(value.trim().toLowerCase()) ? "" : `expected ${values.join(" or ")}`;

/**
 * Validators for all Kvorum service labels. The `kvorum.publish.*` labels are read on the nodes, by
 * the `traffic` module.
 */
const CHECKS: Readonly<Record<string, Check>> = {
  [PLACEMENT_LABEL]: oneOf("spread", "binpack"),
  [REBALANCE_LABEL]: oneOf("auto", "off"),
  [VOLUMES_LABEL]: oneOf("data", "cache"),
  [CANARY_LABEL]: (value) => (/^\s*\d+\s*$/.test(value) ? "" : "expected a number of tasks"),
  [UPDATE_DEADLINE_LABEL]: checkDuration,
  [SCHEDULE_LABEL]: checkSchedule,
  [TIME_ZONE_LABEL]: (_, labels) => checkSchedule(labels[SCHEDULE_LABEL] ?? "@daily", labels),
  [OVERLAP_LABEL]: oneOf("forbid", "allow", "replace"),
  "kvorum.publish.drain": checkDuration,
  "kvorum.publish.proxy-protocol": oneOf("v1", "v2"),
  "kvorum.publish.local": oneOf("true", "false"),
};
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
  const warnings: string[] = [];
  for (const [name, value] of Object.entries(spec.Labels)) {
    if (!name.startsWith(LABEL_PREFIX) || before[name] === value) continue;
    const check = CHECKS[name];
    if (check === undefined) warnings.push(`Unknown label ${name} has no effect`);
    else {
      const problem = check(value, spec.Labels);
      if (problem !== "") throw badRequest(`invalid value "${value}" of label ${name}: ${problem}`);
      if (name === SCHEDULE_LABEL && !isJob(spec))
        warnings.push(
          `Label ${name} has no effect: only jobs run at set times (--mode replicated-job)`,
        );
      else if (
        name === SCHEDULE_LABEL &&
        nextCronTime(getJobSchedule({ spec }), now) === undefined
      ) {
        warnings.push(`Schedule "${value}" is never due: the job runs only with --force`);
      }
    }
  }
  return warnings;
}

/** Returns why a label value is not a valid duration, or an empty string. */
export function checkDuration(value: string): string {
  try {
    return parseDurationMs(value) < 0 ? "it must not be negative" : "";
  } catch (error) {
    if (error instanceof DurationError) return "expected a duration, such as 30s or 5m";
    throw error;
  }
}

function checkSchedule(expression: string, labels: Labels): string {
  try {
    nextCronTime({ expression, timeZone: labels[TIME_ZONE_LABEL] ?? "" }, 0);
    return "";
  } catch (error) {
    if (error instanceof BadRequestError) return error.message;
    throw error;
  }
}
