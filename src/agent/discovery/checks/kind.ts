import type { CheckDefinition } from "../../../model/index.ts";

export type CheckKind =
  | "ttl"
  | "http"
  | "tcp"
  | "udp"
  | "h2ping"
  | "grpc"
  | "docker"
  | "script"
  | "alias";

/**
 * Returns the kind of check to run, or `undefined` if the definition is not runnable. Uses Consul's
 * precedence if several kinds are specified.
 */
export function getCheckKind(check: CheckDefinition): CheckKind | undefined {
  const repeats = check.intervalMs > 0;
  if (check.ttlMs > 0) return "ttl";
  if (check.http !== "" && repeats) return "http";
  if (check.tcp !== "" && repeats) return "tcp";
  if (check.udp !== undefined && repeats) return "udp";
  if (check.h2ping !== undefined && repeats) return "h2ping";
  if (check.grpc !== "" && repeats) return "grpc";
  if (check.args.length > 0 && repeats) return check.dockerContainerId === "" ? "script" : "docker";
  return isAlias(check) ? "alias" : undefined;
}

/**
 * Returns the check type that the API reports. If a definition specifies several types, the
 * reported type can differ from the type that runs, as in Consul.
 */
export function getCheckType(check: CheckDefinition): string {
  const repeats = check.intervalMs > 0;
  if (check.grpc !== "" && repeats) return "grpc";
  if (check.http !== "" && repeats) return "http";
  if (check.ttlMs > 0) return "ttl";
  if (check.tcp !== "" && repeats) return "tcp";
  if (check.udp !== undefined && repeats) return "udp";
  if (check.h2ping !== undefined && repeats) return "h2ping";
  if (isAlias(check)) return "alias";
  if (check.args.length === 0) return "";
  return check.dockerContainerId !== "" && repeats ? "docker" : "script";
}

/** Validates a check definition. Returns Consul's error message, or `undefined` if it is valid. */
export function validateCheckDefinition(check: CheckDefinition): string | undefined {
  const repeats =
    check.args.length > 0 ||
    check.http !== "" ||
    check.tcp !== "" ||
    check.grpc !== "" ||
    check.udp !== undefined ||
    check.h2ping !== undefined;
  if (check.intervalMs > 0 && check.ttlMs > 0) return "Interval and TTL cannot both be specified";
  if (repeats && check.intervalMs <= 0)
    return "Interval must be > 0 for Script, HTTP, or TCP checks";
  if (repeats && isAlias(check)) return "Interval cannot be set for Alias checks";
  if (isAlias(check) && check.ttlMs > 0) return "TTL must be not be set for Alias checks";
  if (!repeats && !isAlias(check) && check.ttlMs <= 0) return "TTL must be > 0 for TTL checks";
  if ((check.failuresBeforeWarning ?? 0) > Math.max(1, check.failuresBeforeCritical))
    return "FailuresBeforeWarning can't be higher than FailuresBeforeCritical";
  return check.outputMaxBytes < 0 ? "MaxOutputMaxSize must be positive" : undefined;
}

/** Reports whether the check executes a command, which requires script checks to be enabled. */
export function isScriptCheck(check: CheckDefinition): boolean {
  return check.args.length > 0;
}

export function isCheckStatus(status: string): boolean {
  return status === "passing" || status === "warning" || status === "critical";
}

function isAlias(check: CheckDefinition): boolean {
  return check.aliasNode !== "" || check.aliasService !== "";
}
