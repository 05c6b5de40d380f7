import type { FlagSet } from "../../../../cli/flags.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { omitUndefined } from "../../../../lib/util/objects.ts";

/**
 * Applies the `--update-*` or `--rollback-*` flags to a configuration. Returns `before` if none is
 * set.
 */
export function buildUpdateConfig(
  flags: FlagSet,
  prefix: "update" | "rollback",
  before?: JsonObject,
): JsonObject | undefined {
  const text = (name: string): string | undefined =>
    flags.has(`${prefix}-${name}`) ? flags.string(`${prefix}-${name}`) : undefined;
  const ratio = text("max-failure-ratio");
  const changes = omitUndefined({
    Parallelism: flags.number(`${prefix}-parallelism`),
    Delay: flags.number(`${prefix}-delay`),
    Monitor: flags.number(`${prefix}-monitor`),
    FailureAction: text("failure-action"),
    MaxFailureRatio: ratio === undefined ? undefined : Number(ratio),
    Order: text("order"),
  });
  if (Object.keys(changes).length === 0) return before;
  return { ...(before ?? UPDATE_DEFAULTS), ...changes };
}

/**
 * Docker's default update settings. If a flag specifies any update setting, the unspecified
 * settings are sent with these values.
 */
const UPDATE_DEFAULTS = {
  Parallelism: 1,
  Monitor: 5_000_000_000,
  FailureAction: "pause",
  MaxFailureRatio: 0,
  Order: "stop-first",
} as const;

export function buildRestartPolicy(flags: FlagSet, before?: JsonObject): JsonObject | undefined {
  const changes = omitUndefined({
    Condition: flags.has("restart-condition") ? flags.string("restart-condition") : undefined,
    Delay: flags.number("restart-delay"),
    MaxAttempts: flags.number("restart-max-attempts"),
    Window: flags.number("restart-window"),
  });
  if (Object.keys(changes).length === 0) return before;
  return { ...(before ?? { Condition: "any", Delay: 5_000_000_000, MaxAttempts: 0 }), ...changes };
}

/**
 * Applies the `--health-*` flags to a health check. Returns `before` if none is set. Throws
 * Docker's error for conflicting flags.
 */
export function buildHealthcheck(flags: FlagSet, before?: JsonObject): JsonObject | undefined {
  const command = flags.has("health-cmd") ? flags.string("health-cmd") : undefined;
  const changes = omitUndefined({
    Test: command === undefined ? undefined : command === "" ? [] : ["CMD-SHELL", command],
    Interval: flags.number("health-interval"),
    Timeout: flags.number("health-timeout"),
    StartPeriod: flags.number("health-start-period"),
    Retries: flags.number("health-retries"),
  });
  if (flags.bool("no-healthcheck")) {
    if (Object.keys(changes).length > 0)
      throw new BadRequestError("--no-healthcheck conflicts with --health-* options");
    return { Test: ["NONE"] };
  }
  if (Object.keys(changes).length === 0) return before;
  const { Test: test, ...others } = before ?? {};
  const disabled = Array.isArray(test) && test[0] === "NONE";
  return { ...others, ...(test === undefined || disabled ? {} : { Test: test }), ...changes };
}
