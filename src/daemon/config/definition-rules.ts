import {
  decodeServiceDefinition,
  formatErrorList,
  getMeshServiceErrors,
  getServiceMetaError,
  getWeightsError,
  JsonDecodeError,
  toApiDefinition,
} from "../../model/index.ts";
import { ConfigError } from "./decode.ts";
import type { ConfigReader } from "./reader.ts";
import {
  isSettingList,
  isSettingsTree,
  type SettingsTree,
  type SettingValue,
  toStringMap,
} from "./settings.ts";

const CHECK_DURATIONS = ["interval", "timeout", "ttl", "deregister_critical_service_after"];

/**
 * Validates service and check definitions before they are registered. Records errors in `reader`,
 * using Consul's messages.
 */
export function validateServiceAndCheckDefinitions(reader: ConfigReader): void {
  for (const check of [...reader.trees("checks"), ...reader.trees("check")])
    checkDurations(reader, check);
  for (const service of [...reader.trees("services"), ...reader.trees("service")])
    checkService(reader, service);
}

function checkService(reader: ConfigReader, service: SettingsTree): void {
  const name = typeof service["name"] === "string" ? service["name"] : "";
  const errors = reader.errors.length;
  for (const check of getBlocks(service, "check", "checks")) checkDurations(reader, check);
  const meta = getServiceMetaError(
    toStringMap(service["meta"]),
    typeof service["kind"] === "string" ? service["kind"] : "",
  );
  if (meta !== undefined) reader.errors.push(`invalid meta for service ${name}: ${meta}`);
  const weights = readWeights(service["weights"]);
  const weight = getWeightsError(weights);
  if (weight !== undefined)
    reader.errors.push(`Invalid weight definition for service ${name}: ${weight}`);
  const sidecar = isSettingsTree(service["connect"])
    ? service["connect"]["sidecar_service"]
    : undefined;
  if (isSettingsTree(sidecar)) {
    if (typeof sidecar["id"] === "string" && sidecar["id"] !== "")
      reader.errors.push("sidecar_service can't specify an ID");
    if (isSettingsTree(sidecar["connect"]) && sidecar["connect"]["sidecar_service"] !== undefined)
      reader.errors.push("sidecar_service can't have a nested sidecar_service");
  }
  if (reader.errors.length > errors) return;
  const proxyErrors = getProxyErrors(service);
  if (proxyErrors.length > 0)
    throw new ConfigError(`service ${JSON.stringify(name)}: ${formatErrorList(proxyErrors)}`);
}

function checkDurations(reader: ConfigReader, check: SettingsTree): void {
  for (const key of CHECK_DURATIONS) {
    const text = check[key];
    if (typeof text === "string") reader.durationText(`check[].${key}`, text);
  }
}

function getProxyErrors(service: SettingsTree): readonly string[] {
  try {
    return getMeshServiceErrors(decodeServiceDefinition(toApiDefinition(service, "service")));
  } catch (error) {
    if (error instanceof JsonDecodeError) return [error.message];
    throw error;
  }
}

/** Reads service weights. As in Consul, an omitted weight defaults to 1. */
function readWeights(
  value: SettingValue | undefined,
): { readonly passing: number; readonly warning: number } | undefined {
  if (!isSettingsTree(value)) return undefined;
  const { passing = 1, warning = 1 } = value;
  return { passing: Number(passing), warning: Number(warning) };
}

function getBlocks(tree: SettingsTree, ...keys: readonly string[]): readonly SettingsTree[] {
  return keys.flatMap((key) => {
    const value = tree[key];
    if (isSettingsTree(value)) return [value];
    return isSettingList(value) ? value.filter(isSettingsTree) : [];
  });
}
