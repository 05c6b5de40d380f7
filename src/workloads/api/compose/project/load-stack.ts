import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import { ComposeError, type Diagnostic, DiagnosticCollector } from "../diagnostics.ts";
import type { ComposeService } from "../schema/service.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import type { VariableScope } from "../syntax/interpolate.ts";
import { getProjectDirectory, type ProjectSource, resolveComposePaths } from "./discover.ts";
import { createVariableScope, readDotEnv } from "./environment.ts";
import {
  type ComposeLoaderHost,
  type EnvVariableMap,
  ProjectFileReader,
  UNKNOWN_SOURCE_LOCATION,
} from "./files.ts";
import { type ComposeProject, loadProject } from "./load.ts";

/**
 * Keys that docker compose and docker stack can interpret differently, even without variables or
 * env files.
 */
const COMPARED_KEYS = ["environment", "ports"] as const;

/**
 * Loads files as docker stack does, and warns wherever docker compose would interpret them
 * differently. Syntax that only docker compose accepts is interpreted by the docker compose rules.
 * Rejects with `ComposeError`.
 */
export async function loadStackProject(
  host: ComposeLoaderHost,
  name: string,
  fileNames: readonly string[],
  { isLenient = false } = {},
): Promise<ComposeProject> {
  const files = new ProjectFileReader(host);
  const paths = resolveComposePaths(files, fileNames);
  const directory = getProjectDirectory(files, paths);
  const source: ProjectSource = { name, paths, directory, variables: host.env };
  const quietScope = createVariableScope(host.env, new DiagnosticCollector());
  const dotEnv = await readDotEnv(files, directory, UNKNOWN_SOURCE_LOCATION, quietScope).catch(
    ignoreInvalid,
  );
  const composeVariables = { ...dotEnv, ...(name === "" ? {} : { COMPOSE_PROJECT_NAME: name }) };
  const load = (usesComposeVariables: boolean): Promise<ComposeProject> => {
    const scope = createStackScope(host.env, composeVariables, usesComposeVariables);
    return loadProject({ files, source, scope, dialect: "stack", isLenient });
  };
  const stack = await load(false).catch(async (error: unknown) => {
    const retried =
      error instanceof ComposeError ? await load(true).catch(ignoreInvalid) : undefined;
    if (retried === undefined) throw error;
    return retried;
  });
  const scope = createVariableScope(
    { ...composeVariables, ...host.env },
    new DiagnosticCollector(),
  );
  const compose = await loadProject({ files, source, scope, dialect: "compose" }).catch(
    ignoreInvalid,
  );
  return { ...stack, warnings: addDifferences(stack, compose) };
}

function ignoreInvalid(error: unknown): undefined {
  if (error instanceof ComposeError) return undefined;
  throw error;
}

/** Returns a scope that warns about each use of a variable that only docker compose defines. */
function createStackScope(
  env: EnvVariableMap,
  composeVariables: EnvVariableMap,
  usesComposeVariables: boolean,
): VariableScope {
  const diagnostics = new DiagnosticCollector();
  const lookup: VariableScope["lookup"] = (name, at) => {
    const own = getOwnEntry(env, name);
    const other = getOwnEntry(composeVariables, name);
    if (own !== undefined || other === undefined) return own;
    const origin = name === "COMPOSE_PROJECT_NAME" ? "the project name" : ".env";
    diagnostics.warn(
      at,
      usesComposeVariables
        ? `${name} is taken from ${origin}, because the stack would otherwise be invalid`
        : `docker compose would take ${name} from ${origin}, but a stack does not; export it, or use kvorum compose up`,
    );
    return usesComposeVariables ? other : undefined;
  };
  return { lookup, diagnostics };
}

/**
 * Returns the stack's warnings, plus a warning for each setting that docker compose would interpret
 * differently. Differences that already have a warning are skipped.
 */
function addDifferences(
  stack: ComposeProject,
  compose: ComposeProject | undefined,
): readonly Diagnostic[] {
  const diagnostics = new DiagnosticCollector();
  for (const warning of stack.warnings) diagnostics.add(warning);
  for (const [key, service] of Object.entries(stack.document.services ?? {})) {
    const other = getOwnEntry(compose?.document.services, key);
    if (other !== undefined) compareService(service, other, stack.warnings, diagnostics);
    for (const field of ["environment", "hostname", "volumes"] as const)
      if (JSON.stringify(service[field] ?? "").includes("{{"))
        diagnostics.warn(
          getKeyLocation(service, field),
          "{{…}} is a template; docker compose would take it literally",
        );
    for (const field of ["command", "entrypoint"] as const)
      if (service[field]?.length === 0)
        diagnostics.warn(
          getKeyLocation(service, field),
          `ignored because it is empty; docker compose would clear the image's ${field}`,
        );
  }
  if (stack.document.name !== undefined && stack.document.name !== stack.name)
    diagnostics.warn(
      getKeyLocation(stack.document, "name"),
      "ignored: the command line names the stack",
    );
  return diagnostics.list();
}

function compareService(
  service: ComposeService,
  other: ComposeService,
  known: readonly Diagnostic[],
  diagnostics: DiagnosticCollector,
): void {
  for (const field of COMPARED_KEYS) {
    if (deepEqual(service[field], other[field])) continue;
    const at = getKeyLocation(service, service[field] === undefined ? "env_file" : field);
    const isExplained = known.some(
      ({ path }) =>
        path.startsWith(field) || path.startsWith(`${getKeyLocation(service).path}.${field}`),
    );
    if (!isExplained)
      diagnostics.warn(at, `docker compose would combine the ${field} of this service differently`);
  }
}
