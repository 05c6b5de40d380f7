import { asJsonObject, type JsonObject } from "../util/json.ts";
import type { DockerClient } from "./engine.ts";

/**
 * Returns a volume mount that fails the container's creation if the volume does not exist. The
 * engine would create it empty, and has no setting to prevent that. However, it rejects an unknown
 * driver option for a new volume, and ignores the options for an existing one.
 */
export function requireExistingVolume(mount: JsonObject): JsonObject {
  const options = asJsonObject(mount["VolumeOptions"]);
  const driver = asJsonObject(options["DriverConfig"]);
  const Options = { ...asJsonObject(driver["Options"]), "kvorum-must-exist": "" };
  return { ...mount, VolumeOptions: { ...options, DriverConfig: { ...driver, Options } } };
}

export async function isVolumeMissing(engine: DockerClient, name: string): Promise<boolean> {
  const path = `/volumes/${encodeURIComponent(name)}`;
  return (await engine.call({ method: "GET", path })).status === 404;
}
