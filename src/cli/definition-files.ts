import {
  ConfigError,
  type ConfigFileSystem,
  loadServiceAndCheckDefinitions,
  localConfigFileSystem,
} from "../daemon/config/index.ts";
import { FileError } from "../lib/util/file-error.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../lib/util/json.ts";
import { toApiDefinition } from "../model/index.ts";
import type { Terminal } from "./command.ts";
import { failCommand } from "./command-helpers.ts";

/**
 * Loads service definitions from configuration files as API request bodies. If a file is invalid
 * or none defines a service, prints an error and returns an exit code.
 */
export async function loadServiceDefinitions(
  paths: readonly string[],
  terminal: Terminal,
): Promise<readonly JsonObject[] | number> {
  try {
    const { services, warnings } = await loadServiceAndCheckDefinitions(
      paths,
      withStandardInput(terminal),
    );
    for (const warning of warnings) terminal.error(warning);
    if (services.length === 0)
      return failCommand(terminal, `Error: no service is defined in ${paths.join(", ")}`);
    return services
      .map((service) => toApiDefinition(service as JsonValue, "service"))
      .filter(isJsonObject);
  } catch (error) {
    if (!(error instanceof ConfigError || error instanceof FileError)) throw error;
    return failCommand(terminal, `Error: ${error.message}`);
  }
}

/** Reads from disk, except that the path `-` is standard input. */
function withStandardInput(terminal: Terminal): ConfigFileSystem {
  return {
    ...localConfigFileSystem,
    kind: async (path) => (path === "-" ? "file" : localConfigFileSystem.kind(path)),
    read: (path) => (path === "-" ? terminal.input() : localConfigFileSystem.read(path)),
  };
}

/** Returns a string field by case-insensitive name, or an empty string if it is missing. */
export function getDefinitionField(service: JsonObject, name: string): string {
  const value = Object.entries(service).find(
    ([key]) => key.toLowerCase() === name.toLowerCase(),
  )?.[1];
  return typeof value === "string" ? value : "";
}
