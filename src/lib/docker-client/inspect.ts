import { asJsonObject, type JsonObject } from "../util/json.ts";
import type { DockerClient } from "./engine.ts";
import { DockerApiError } from "./errors.ts";

/** The network that the engine adds to a container whose other networks have no gateway. */
export const GATEWAY_NETWORK = "docker_gwbridge";
const BRIDGE_NAME_OPTION = "com.docker.network.bridge.name";

/** Returns the object at `path`, or an empty object if it does not exist. */
export async function inspectOrEmpty(engine: DockerClient, path: string): Promise<JsonObject> {
  try {
    return await engine.inspect(path);
  } catch (error) {
    if (error instanceof DockerApiError && error.status === 404) return {};
    throw error;
  }
}

/** Returns the device name of an inspected bridge network, or `undefined` if it does not exist. */
export function getBridgeDevice({ Id, Options }: JsonObject): string | undefined {
  if (typeof Id !== "string") return undefined;
  return String(asJsonObject(Options)[BRIDGE_NAME_OPTION] ?? `br-${Id.slice(0, 12)}`);
}

/** Adds the engine's `filters` parameter to a path, which may already have a query. */
export function withFilters(path: string, filters: Record<string, readonly string[]>): string {
  const separator = path.includes("?") ? "&" : "?";
  return `${path}${separator}filters=${encodeURIComponent(JSON.stringify(filters))}`;
}
