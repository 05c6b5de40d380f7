import { ConfigError, type ConfigFiles, diskFiles, loadDefinitions } from "../daemon/config/index.ts";
import { FileError } from "../lib/util/file-error.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../lib/util/json.ts";
import { definitionJson } from "../model/index.ts";
import { refused } from "./asking.ts";
import type { Terminal } from "./command.ts";

/** The services that configuration files define, as bodies for the API; an exit code when a file is at fault, which is told. */
export async function servicesIn(paths: readonly string[], terminal: Terminal): Promise<readonly JsonObject[] | number> {
  try {
    const { services, warnings } = await loadDefinitions(paths, withStandardInput(terminal));
    for (const warning of warnings) terminal.error(warning);
    if (services.length === 0) terminal.error(`Warning: no service is defined in ${paths.join(", ")}`);
    return services.map((service) => definitionJson(service as JsonValue, "service")).filter(isJsonObject);
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof FileError)) throw error;
    return refused(terminal, `Error: ${error.message}`);
  }
}

/** Reads from disk, except that the path `-` is standard input. */
function withStandardInput(terminal: Terminal): ConfigFiles {
  return {
    ...diskFiles,
    kind: async (path) => (path === "-" ? "file" : diskFiles.kind(path)),
    read: (path) => (path === "-" ? terminal.input() : diskFiles.read(path)),
  };
}

/** A member of a body, whatever its case; empty when it is not there. */
export function memberOf(service: JsonObject, name: string): string {
  const value = Object.entries(service).find(([key]) => key.toLowerCase() === name.toLowerCase())?.[1];
  return typeof value === "string" ? value : "";
}
