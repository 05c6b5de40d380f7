import { BadRequestError } from "../../../lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import type { Flags } from "../../flags.ts";

/** Nanoseconds of a duration flag; JSON has them as a number. */
export function nanoseconds(flags: Flags, name: string): number | undefined {
  const value = flags.big(name);
  return value === undefined ? undefined : Number(value);
}

function members(all: Readonly<Record<string, JsonValue | undefined>>): JsonObject {
  return Object.fromEntries(Object.entries(all).filter((entry): entry is [string, JsonValue] => entry[1] !== undefined));
}

/** What `--update-…` or `--rollback-…` flags change of a configuration; `undefined`: none of them was given. */
export function updateConfigOf(flags: Flags, prefix: "update" | "rollback", before?: JsonObject): JsonObject | undefined {
  const text = (name: string): string | undefined => (flags.has(`${prefix}-${name}`) ? flags.string(`${prefix}-${name}`) : undefined);
  const parallelism = flags.big(`${prefix}-parallelism`);
  const ratio = text("max-failure-ratio");
  const changes = members({
    Parallelism: parallelism === undefined ? undefined : Number(parallelism),
    Delay: nanoseconds(flags, `${prefix}-delay`),
    Monitor: nanoseconds(flags, `${prefix}-monitor`),
    FailureAction: text("failure-action"),
    MaxFailureRatio: ratio === undefined ? undefined : Number(ratio),
    Order: text("order"),
  });
  if (Object.keys(changes).length === 0) return before;
  return { ...(before ?? UPDATE_DEFAULTS), ...changes };
}

/** Docker's own, sent along as soon as one of them is changed. */
const UPDATE_DEFAULTS = { Parallelism: 1, Monitor: 5_000_000_000, FailureAction: "pause", MaxFailureRatio: 0, Order: "stop-first" } as const;

export function restartPolicyOf(flags: Flags, before?: JsonObject): JsonObject | undefined {
  const attempts = flags.big("restart-max-attempts");
  const changes = members({
    Condition: flags.has("restart-condition") ? flags.string("restart-condition") : undefined,
    Delay: nanoseconds(flags, "restart-delay"),
    MaxAttempts: attempts === undefined ? undefined : Number(attempts),
    Window: nanoseconds(flags, "restart-window"),
  });
  if (Object.keys(changes).length === 0) return before;
  return { ...(before ?? { Condition: "any", Delay: 5_000_000_000, MaxAttempts: 0 }), ...changes };
}

/** What `--health-…` flags change; `undefined`: nothing is said about health. Throws in docker's words. */
export function healthcheckOf(flags: Flags, before?: JsonObject): JsonObject | undefined {
  const command = flags.has("health-cmd") ? flags.string("health-cmd") : undefined;
  const changes = members({
    Test: command === undefined ? undefined : command === "" ? [] : ["CMD-SHELL", command],
    Interval: nanoseconds(flags, "health-interval"),
    Timeout: nanoseconds(flags, "health-timeout"),
    StartPeriod: nanoseconds(flags, "health-start-period"),
    Retries: flags.has("health-retries") ? flags.int("health-retries", 0) : undefined,
  });
  if (flags.bool("no-healthcheck")) {
    if (Object.keys(changes).length > 0) throw new BadRequestError("--no-healthcheck conflicts with --health-* options");
    return { Test: ["NONE"] };
  }
  if (Object.keys(changes).length === 0) return before;
  const { Test: test, ...others } = before ?? {};
  const disabled = Array.isArray(test) && test[0] === "NONE";
  return { ...others, ...(test === undefined || disabled ? {} : { Test: test }), ...changes };
}
