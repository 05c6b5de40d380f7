import { nextCronTime } from "../../../lib/platform/index.ts";
import { DurationError, parseDurationMs } from "../../../lib/util/duration.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import type { ServiceSpec } from "../../../model/index.ts";
import {
  CANARY_LABEL,
  OVERLAP_LABEL,
  PLACEMENT_LABEL,
  REBALANCE_LABEL,
  SCHEDULE_LABEL,
  scheduleOf,
  TIME_ZONE_LABEL,
  UPDATE_DEADLINE_LABEL,
  VOLUMES_LABEL,
} from "../../plan/index.ts";
import { badRequest } from "../fault.ts";
import { isJob } from "./checks.ts";

type Labels = ServiceSpec["Labels"];
/** What is wrong with a value; empty: nothing. */
type Check = (value: string, labels: Labels) => string;

const oneOf =
  (...values: readonly string[]): Check =>
  (value) =>
    values.includes(value.trim().toLowerCase()) ? "" : `it is ${values.join(" or ")}`;

/** Every label that asks Kvorum for something; those for published ports are read by the nodes (`traffic`). */
const CHECKS: Readonly<Record<string, Check>> = {
  [PLACEMENT_LABEL]: oneOf("spread", "binpack"),
  [REBALANCE_LABEL]: oneOf("auto", "off"),
  [VOLUMES_LABEL]: oneOf("data", "cache"),
  [CANARY_LABEL]: (value) => (/^\s*\d+\s*$/.test(value) ? "" : "it is a number of tasks"),
  [UPDATE_DEADLINE_LABEL]: checkDuration,
  [SCHEDULE_LABEL]: schedule,
  [TIME_ZONE_LABEL]: (_, labels) => schedule(labels[SCHEDULE_LABEL] ?? "@daily", labels),
  [OVERLAP_LABEL]: oneOf("forbid", "allow", "replace"),
  "kvorum.publish.drain": checkDuration,
  "kvorum.publish.proxy-protocol": oneOf("v1", "v2"),
  "kvorum.publish.local": oneOf("true", "false"),
};
const OWN = "kvorum.";

/**
 * Refuses values of Kvorum's labels that nobody could follow, and gives a warning for each label that has no effect. `before`: what a service has had already is not
 * looked at again.
 */
export function checkLabels(spec: ServiceSpec, now: number, before: Labels = {}): readonly string[] {
  const warnings: string[] = [];
  for (const [name, value] of Object.entries(spec.Labels)) {
    if (!name.startsWith(OWN) || before[name] === value) continue;
    const check = CHECKS[name];
    if (check === undefined) warnings.push(`Unknown label ${name} has no effect`);
    else {
      const fault = check(value, spec.Labels);
      if (fault !== "") throw badRequest(`invalid value "${value}" of label ${name}: ${fault}`);
      if (name === SCHEDULE_LABEL && !isJob(spec)) warnings.push(`Label ${name} has no effect: only jobs run at set times (--mode replicated-job)`);
      else if (name === SCHEDULE_LABEL && nextCronTime(scheduleOf({ spec }), now) === undefined) {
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
    if (error instanceof DurationError) return "it is a duration, such as 30s or 5m";
    throw error;
  }
}

function schedule(expression: string, labels: Labels): string {
  try {
    nextCronTime({ expression, timeZone: labels[TIME_ZONE_LABEL] ?? "" }, 0);
    return "";
  } catch (error) {
    if (error instanceof BadRequestError) return error.message;
    throw error;
  }
}
