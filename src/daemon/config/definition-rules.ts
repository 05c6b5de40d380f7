import {
  decodeServiceDefinition,
  getMeshServiceErrors,
  getServiceMetaError,
  getWeightsError,
  JsonDecodeError,
  toApiDefinition,
} from "../../model/index.ts";
import { ConfigError, listErrors } from "./decode.ts";
import type { ConfigReader } from "./reader.ts";
import { type Definition, isList, isTree, type Setting } from "./settings.ts";

const CHECK_DURATIONS = ["interval", "timeout", "ttl", "deregister_critical_service_after"];

/**
 * Validates service and check definitions before they are registered. Collects errors in `from`,
 * using Consul's messages.
 */
export function checkDefinitions(from: ConfigReader): void {
  for (const check of [...from.trees("checks"), ...from.trees("check")])
    checkDurations(from, check);
  for (const service of [...from.trees("services"), ...from.trees("service")])
    checkService(from, service);
}

function checkService(from: ConfigReader, service: Definition): void {
  const name = typeof service["name"] === "string" ? service["name"] : "";
  const errors = from.errors.length;
  for (const check of getBlocks(service, "check", "checks")) checkDurations(from, check);
  const meta = getServiceMetaError(
    toStringMap(service["meta"]),
    typeof service["kind"] === "string" ? service["kind"] : "",
  );
  if (meta !== undefined) from.errors.push(`invalid meta for service ${name}: ${meta}`);
  const weights = readWeights(service["weights"]);
  const weight = getWeightsError(weights);
  if (weight !== undefined)
    from.errors.push(`Invalid weight definition for service ${name}: ${weight}`);
  const sidecar = isTree(service["connect"]) ? service["connect"]["sidecar_service"] : undefined;
  if (isTree(sidecar)) {
    if (typeof sidecar["id"] === "string" && sidecar["id"] !== "")
      from.errors.push("sidecar_service can't specify an ID");
    if (isTree(sidecar["connect"]) && sidecar["connect"]["sidecar_service"] !== undefined)
      from.errors.push("sidecar_service can't have a nested sidecar_service");
  }
  if (from.errors.length > errors) return;
  const proxyErrors = getProxyErrors(service);
  if (proxyErrors.length > 0)
    throw new ConfigError(`service ${JSON.stringify(name)}: ${listErrors(proxyErrors)}`);
}

function checkDurations(from: ConfigReader, check: Definition): void {
  for (const key of CHECK_DURATIONS) {
    const text = check[key];
    if (typeof text === "string") from.durationText(`check[].${key}`, text);
  }
}

function getProxyErrors(service: Definition): readonly string[] {
  try {
    return getMeshServiceErrors(decodeServiceDefinition(toApiDefinition(service, "service")));
  } catch (error) {
    if (error instanceof JsonDecodeError) return [error.message];
    throw error;
  }
}

/** Reads service weights. As in Consul, an omitted weight defaults to 1. */
function readWeights(
  value: Setting | undefined,
): { readonly passing: number; readonly warning: number } | undefined {
  if (!isTree(value)) return undefined;
  const { passing = 1, warning = 1 } = value;
  return { passing: Number(passing), warning: Number(warning) };
}

function toStringMap(value: Setting | undefined): Readonly<Record<string, string>> {
  return isTree(value)
    ? Object.fromEntries(
        Object.entries(value).filter(
          (pair): pair is [string, string] => typeof pair[1] === "string",
        ),
      )
    : {};
}

function getBlocks(tree: Definition, ...keys: readonly string[]): readonly Definition[] {
  return keys.flatMap((key) => {
    const value = tree[key];
    if (isTree(value)) return [value];
    return isList(value) ? value.filter(isTree) : [];
  });
}
