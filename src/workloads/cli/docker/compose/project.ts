import { readFile } from "node:fs/promises";
import { homedir } from "node:os";
import type { Terminal } from "../../../../cli/command.ts";
import type { DockerCommandContext } from "../../../../cli/docker/command.ts";
import type { DockerFlag } from "../../../../cli/docker/flags.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { toFileError } from "../../../../lib/util/file-error.ts";
import type { NamespaceContents, ServiceRow } from "../../../../model/workload/index.ts";
import { STACK_SERVICE_LABEL } from "../../../../model/workload/index.ts";
import {
  type ComposeLoaderHost,
  type ComposeProject,
  type Diagnostic,
  findProjectName,
  formatDiagnostic,
  isProjectObject,
  loadComposeProject,
  type ProjectOptions,
  STACK_IMAGE_LABEL,
  STDIN_PATH,
} from "../../../api/compose/index.ts";
import { readNamespace } from "./workload-api.ts";

/** Flags of every `compose` command. They can also precede the command's name. */
export const PROJECT_FLAGS: readonly DockerFlag[] = [
  {
    name: "file",
    short: "f",
    kind: "strings",
    help: 'Compose file, or "-" for standard input. Later files override earlier ones',
  },
  {
    name: "project-name",
    short: "p",
    kind: "string",
    help: "Project name. Defaults to the name in the file, or that of its directory",
  },
  {
    name: "project-directory",
    kind: "string",
    help: "Directory against which relative paths are resolved",
  },
  {
    name: "env-file",
    kind: "strings",
    mayBeEmpty: true,
    help: "File to read variables from, instead of .env",
  },
  { name: "profile", kind: "strings", mayBeEmpty: true, help: "Enable the services of a profile" },
  { name: "ansi", kind: "string", help: "Accepted for compatibility; the output is always plain" },
  { name: "progress", kind: "string", help: 'Type of progress output: "quiet" omits it' },
];

/** Returns `PROJECT_FLAGS` for a command that uses one of their shorthands for a flag of its own. */
export function listProjectFlagsWithout(letter: "f" | "p"): readonly DockerFlag[] {
  return PROJECT_FLAGS.map(({ short, ...flag }) =>
    short === undefined || short === letter ? flag : { ...flag, short },
  );
}

export const DRY_RUN_FLAG: DockerFlag = {
  name: "dry-run",
  kind: "bool",
  help: "Validate and print the changes without making them",
};

/** Gives the Compose loader access to this machine's files and to standard input. */
export function createFileSystemLoaderHost(terminal: Terminal): ComposeLoaderHost {
  return {
    workingDirectory: process.cwd(),
    env: { HOME: homedir(), ...terminal.env },
    async readFile(path) {
      if (path === STDIN_PATH) return terminal.input();
      try {
        return await readFile(path);
      } catch (error) {
        const code = error instanceof Error && "code" in error ? error.code : "";
        // Treat a directory named .env as a missing file, because it is usually a Python virtual
        // environment.
        if (code === "ENOENT" || (code === "EISDIR" && path.endsWith("/.env"))) return undefined;
        throw toFileError(error, "open", path);
      }
    },
  };
}

export function getProjectOptions({ flags }: DockerCommandContext): ProjectOptions {
  return {
    files: flags.strings("file"),
    envFiles: flags.strings("env-file"),
    name: flags.string("project-name") || undefined,
    directory: flags.string("project-directory") || undefined,
  };
}

/** Loads the project that the flags select. The command's arguments are names of services. */
export function loadProjectFromFlags(call: DockerCommandContext): Promise<ComposeProject> {
  return loadComposeProject(createFileSystemLoaderHost(call.terminal), {
    ...getProjectOptions(call),
    profiles: call.flags.strings("profile"),
    services: call.args,
  });
}

export function printWarnings(terminal: Terminal, warnings: readonly Diagnostic[]): void {
  for (const warning of warnings) terminal.error(formatDiagnostic(warning));
}

export interface DeployedProject {
  readonly name: string;
  readonly contents: NamespaceContents;
  /**
   * The services named in the arguments, or all of the project's services if there are no
   * arguments.
   */
  readonly services: readonly ServiceRow[];
}

/**
 * Reads a deployed project from the cluster. This works even if the Compose files are invalid. If
 * `-p` specifies the project name, the files do not have to exist.
 */
export async function readDeployedProject(call: DockerCommandContext): Promise<DeployedProject> {
  const name = await findProjectName(
    createFileSystemLoaderHost(call.terminal),
    getProjectOptions(call),
  );
  const contents = await readNamespace(call.api, name);
  const all = contents.services
    .filter((row) => isProjectObject(name, row))
    .sort((a, b) => getComposeServiceName(a).localeCompare(getComposeServiceName(b), "en"));
  const missing = call.args.find((key) => !all.some((row) => getComposeServiceName(row) === key));
  if (missing !== undefined)
    throw new BadRequestError(`no such service in the project ${name}: ${missing}`);
  const isSelected = (row: ServiceRow): boolean =>
    call.args.length === 0 || call.args.includes(getComposeServiceName(row));
  return { name, contents, services: all.filter(isSelected) };
}

/** Returns the name that a service has in its Compose file. */
export function getComposeServiceName({ spec }: ServiceRow): string {
  return spec.Labels[STACK_SERVICE_LABEL] ?? spec.Name;
}

/**
 * Returns the Compose file's name for a task's image, or the reference if no kept version has it.
 * The task's labels cannot tell, because a replacement of an old task gets the newest ones.
 */
export function getComposeImageName(service: ServiceRow, reference: string): string {
  const version = [service, ...service.versions].find(
    ({ spec }) => spec.TaskTemplate.ContainerSpec?.Image === reference,
  );
  return version?.spec.Labels[STACK_IMAGE_LABEL] ?? reference;
}
