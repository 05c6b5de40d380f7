import { posix } from "node:path";
import { createComposeError, DiagnosticCollector } from "../diagnostics.ts";
import { interpolate } from "../syntax/interpolate.ts";
import { parseYaml } from "../syntax/yaml.ts";
import { createVariableScope, readDotEnv, readEnvFiles } from "./environment.ts";
import {
  type EnvVariableMap,
  type ProjectFileReader,
  STDIN_PATH,
  UNKNOWN_SOURCE_LOCATION,
} from "./files.ts";

/** File names in order of preference. */
const FILE_NAMES = ["compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"];
const OVERRIDE_NAMES = [
  "compose.override.yml",
  "compose.override.yaml",
  "docker-compose.override.yml",
  "docker-compose.override.yaml",
];

/** The options that locate a project, as set by the global flags of docker compose. */
export interface ProjectOptions {
  readonly files?: readonly string[];
  readonly envFiles?: readonly string[];
  readonly name?: string | undefined;
  readonly directory?: string | undefined;
}

export interface ProjectSource {
  readonly name: string;
  /** Absolute paths of the Compose files. */
  readonly paths: readonly string[];
  readonly directory: string;
  readonly variables: EnvVariableMap;
}

/** Finds a project's files, variables and name as docker compose does. */
export async function discoverProject(
  files: ProjectFileReader,
  options: ProjectOptions,
  diagnostics: DiagnosticCollector,
): Promise<ProjectSource> {
  const { env, workingDirectory } = files.host;
  const envFiles = (
    options.envFiles?.length ? options.envFiles : splitList(env["COMPOSE_ENV_FILES"], ",")
  ).map((path) => files.resolve(path));
  const usesDotEnv =
    envFiles.length === 0 && !/^(1|true)$/i.test(env["COMPOSE_DISABLE_ENV_FILE"] ?? "");
  const addDotEnv = async (known: EnvVariableMap, directory: string): Promise<EnvVariableMap> =>
    usesDotEnv
      ? {
          ...(await readDotEnv(
            files,
            directory,
            UNKNOWN_SOURCE_LOCATION,
            createVariableScope(known, diagnostics),
          )),
          ...known,
        }
      : known;
  const explicit = options.directory === undefined ? undefined : files.resolve(options.directory);
  const fromFiles = await readEnvFiles(
    files,
    envFiles,
    UNKNOWN_SOURCE_LOCATION,
    createVariableScope(env, diagnostics),
  );
  let variables: EnvVariableMap = { ...fromFiles, ...env };
  let names = options.files ?? [];
  if (names.length === 0) {
    // The `.env` file in the current directory can specify which Compose files to load.
    variables = await addDotEnv(variables, explicit ?? workingDirectory);
    names = splitList(variables["COMPOSE_FILE"], variables["COMPOSE_PATH_SEPARATOR"] || ":");
  }
  if (names.length === 0)
    names = await findDefaultFiles(files, explicit ?? workingDirectory, diagnostics);
  const paths = resolveComposePaths(files, names);
  const directory = explicit ?? getProjectDirectory(files, paths);
  variables = await addDotEnv(variables, directory);
  const requested = options.name || variables["COMPOSE_PROJECT_NAME"];
  const { isUpload = false } = files.host;
  const fallback = isUpload ? "" : posix.basename(directory);
  const name = checkProjectName(
    requested || normalizeName((await readDeclaredName(files, paths, variables)) || fallback),
    isUpload ? "in the form or the file" : "with -p",
  );
  return { name, paths, directory, variables: { ...variables, COMPOSE_PROJECT_NAME: name } };
}

export function resolveComposePaths(files: ProjectFileReader, names: readonly string[]): string[] {
  return names.map((name) => (name === STDIN_PATH ? name : files.resolve(name)));
}

/** Returns the directory of the first file, against which relative paths are resolved. */
export function getProjectDirectory(files: ProjectFileReader, paths: readonly string[]): string {
  const first = paths.find((path) => path !== STDIN_PATH);
  return first === undefined ? files.host.workingDirectory : posix.dirname(first);
}

export function splitList(text: string | undefined, separator: string): string[] {
  return (text ?? "")
    .split(separator)
    .map((item) => item.trim())
    .filter((item) => item !== "");
}

/** Searches a directory and its ancestors for a Compose file and its override file. */
async function findDefaultFiles(
  files: ProjectFileReader,
  start: string,
  diagnostics: DiagnosticCollector,
): Promise<readonly string[]> {
  const findFirst = async (directory: string, names: readonly string[]): Promise<string[]> => {
    const found: string[] = [];
    for (const path of names.map((name) => posix.join(directory, name)))
      if (await files.exists(path)) found.push(path);
    for (const path of found.slice(1))
      diagnostics.warn(
        { ...UNKNOWN_SOURCE_LOCATION, file: files.getDisplayName(path) },
        `not read, because ${posix.basename(found[0] ?? "")} takes precedence`,
      );
    return found.slice(0, 1);
  };
  for (let directory = start; ; directory = posix.dirname(directory)) {
    const main = await findFirst(directory, FILE_NAMES);
    if (main.length > 0) return [...main, ...(await findFirst(directory, OVERRIDE_NAMES))];
    if (directory === "/")
      throw createComposeError(
        UNKNOWN_SOURCE_LOCATION,
        `no ${FILE_NAMES[0]} found in ${start} or its parents; name a file with -f`,
      );
  }
}

/**
 * Returns the last top-level `name` in the Compose files. The name is read before the files are
 * loaded, because other values can refer to it.
 */
async function readDeclaredName(
  files: ProjectFileReader,
  paths: readonly string[],
  variables: EnvVariableMap,
): Promise<string> {
  // Discard the diagnostics, because the same problems are reported when the project is loaded.
  const scope = createVariableScope(variables, new DiagnosticCollector());
  let name = "";
  for (const path of paths) {
    const text = await files.readText(path, UNKNOWN_SOURCE_LOCATION);
    for (const tree of parseYaml(files.getDisplayName(path), text, new DiagnosticCollector())) {
      const value = tree.kind === "map" ? tree.entries.get("name") : undefined;
      if (value?.kind === "text") name = interpolate(value.text, value.at, scope);
    }
  }
  return name;
}

function normalizeName(name: string): string {
  return name
    .toLowerCase()
    .replace(/[^a-z0-9_-]/g, "")
    .replace(/^[_-]+/, "");
}

/**
 * Validates and returns a project name. Throws `ComposeError` if the name is invalid. `where` is a
 * hint for the error message about how to set the name, such as "with -p".
 */
export function checkProjectName(name: string, where = "with -p"): string {
  if (name !== "" && name === normalizeName(name)) return name;
  throw createComposeError(
    UNKNOWN_SOURCE_LOCATION,
    `invalid project name ${JSON.stringify(name)}: set one ${where} that has only lowercase letters, digits, hyphens and underscores, and starts with a letter or digit`,
  );
}
