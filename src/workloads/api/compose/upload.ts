// Loads a project whose files and variables were all sent in one request. Nothing is read from the
// file system or the environment of the machine that runs this code.

import { posix } from "node:path";
import { decodeText } from "../../../lib/util/encoding/text-file.ts";
import type { StepRunner } from "../../../lib/util/steps.ts";
import { BudgetExceededError } from "./budget.ts";
import {
  ComposeError,
  createComposeError,
  type Diagnostic,
  DiagnosticCollector,
} from "./diagnostics.ts";
import { MAX_UPLOAD_OBJECTS } from "./limits.ts";
import { createVariableScope } from "./project/environment.ts";
import {
  type ComposeLoaderHost,
  createInMemoryLoaderHost,
  toComposeError,
  UNKNOWN_SOURCE_LOCATION,
} from "./project/files.ts";
import { type ComposeProject, loadComposeProject } from "./project/load.ts";
import { getKeyLocation } from "./schema/source-info.ts";
import { parseEnvFile } from "./syntax/env-file.ts";
import { type TranslatedProject, translateProject } from "./translate/project.ts";

/** The directory in which the uploaded files appear. It exists only in memory. */
const DIRECTORY = "/upload";
const MAIN_FILE = "compose.yaml";
/** The placeholder file name that diagnostics show for errors in `UploadedProject.variables`. */
const VARIABLES_FILE = "variables";

export interface UploadedProject {
  /** The text of the Compose file. */
  readonly compose: string;
  /** Overrides the name in the file. */
  readonly name?: string;
  /** Variables in the syntax of `.env`. They take precedence over an uploaded `.env`. */
  readonly variables?: string;
  /** The contents of other files, by their paths relative to the Compose file. */
  readonly files?: Readonly<Record<string, Uint8Array>>;
}

/**
 * Loads and translates an uploaded project. Rejects with a `ComposeError` that lists all errors.
 */
export async function translateUploadedProject(
  upload: UploadedProject,
  runner?: StepRunner,
): Promise<TranslatedProject> {
  const diagnostics = new DiagnosticCollector();
  const report = (each: Diagnostic): void => diagnostics.add(requireVariable(each));
  try {
    const host = { ...createUploadHost(upload, diagnostics), runner };
    const project = await loadComposeProject(host, { name: upload.name });
    checkObjectCount(project);
    checkLocalDependencies(project, diagnostics);
    const workload = await translateProject(project);
    for (const each of [...workload.warnings, ...diagnostics.list()]) report(each);
    if (!diagnostics.hasErrors) return { ...workload, warnings: diagnostics.list() };
  } catch (error) {
    if (error instanceof BudgetExceededError) throw createComposeError(error.at, error.message);
    if (!(error instanceof ComposeError)) throw error;
    for (const each of error.diagnostics) report(each);
  }
  throw new ComposeError(diagnostics.list());
}

function createUploadHost(
  upload: UploadedProject,
  diagnostics: DiagnosticCollector,
): ComposeLoaderHost {
  const { compose, variables = "", files = {} } = upload;
  const paths = new Set([posix.resolve(DIRECTORY, MAIN_FILE)]);
  for (const file of Object.keys(files)) {
    const path = posix.resolve(DIRECTORY, file);
    if (paths.has(path))
      throw createComposeError(
        { ...UNKNOWN_SOURCE_LOCATION, file },
        "another uploaded file has this path",
      );
    paths.add(path);
  }
  const scope = createVariableScope({}, new DiagnosticCollector());
  const text = decodeVariables(variables);
  const entries = [...parseEnvFile(VARIABLES_FILE, text, scope)];
  for (const each of scope.diagnostics.list()) diagnostics.add(requireVariable(each));
  const env = Object.fromEntries(entries.map(([name, { value }]) => [name, value]));
  return {
    ...createInMemoryLoaderHost(DIRECTORY, { ...files, [MAIN_FILE]: compose }, env),
    isUpload: true,
  };
}

function decodeVariables(variables: string): string {
  try {
    return decodeText(Buffer.from(variables), VARIABLES_FILE);
  } catch (error) {
    throw toComposeError(error, { ...UNKNOWN_SOURCE_LOCATION, file: VARIABLES_FILE });
  }
}

/**
 * Turns the warning about an unset variable into an error. The file may expect the variable from a
 * shell or from a `.env` file that the user did not upload.
 */
function requireVariable({ unsetVariable: name, ...diagnostic }: Diagnostic): Diagnostic {
  if (name === undefined) return diagnostic;
  const message = `the variable ${name} is not set; add it to the variables, or write \${${name}:-} if it is optional`;
  return { ...diagnostic, severity: "error", message };
}

function checkObjectCount({
  document: { services = {}, secrets = {}, configs = {} },
}: ComposeProject): void {
  const at = { ...UNKNOWN_SOURCE_LOCATION, file: MAIN_FILE };
  if (Object.keys(services).length === 0)
    throw createComposeError(at, "no service is enabled; define one, or set COMPOSE_PROFILES");
  if ([services, secrets, configs].flatMap(Object.keys).length > MAX_UPLOAD_OBJECTS)
    throw createComposeError(
      at,
      `a project can have at most ${MAX_UPLOAD_OBJECTS} services, secrets and configs`,
    );
}

/**
 * Reports the keys, such as `build`, that depend on a local project directory. An uploaded project
 * has no such directory.
 */
function checkLocalDependencies(
  { document }: ComposeProject,
  diagnostics: DiagnosticCollector,
): void {
  for (const service of Object.values(document.services ?? {})) {
    const { build, image, volumes = [] } = service;
    if (build !== undefined && image)
      diagnostics.warn(
        getKeyLocation(service, "build"),
        `build is ignored in an uploaded project; the nodes will pull ${image}`,
      );
    else if (build !== undefined)
      diagnostics.error(
        getKeyLocation(service, "build"),
        "build is not supported in an uploaded project; set image, and push it with kvorum compose build --push",
      );
    for (const mount of volumes)
      if (mount.type === "bind" && !mount.source?.startsWith("/"))
        diagnostics.error(
          getKeyLocation(mount),
          `an upload has no directory on the nodes, so ${mount.source} cannot be mounted; use configs, a named volume or an absolute path`,
        );
  }
}
