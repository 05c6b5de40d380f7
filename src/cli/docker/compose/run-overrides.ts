// Expresses the flags of `compose run` as an override file, so that they have the same syntax and
// the same checks as the keys of a Compose file.
import { resolve } from "node:path";
import {
  ComposeError,
  type ComposeProject,
  loadComposeProject,
} from "../../../api/compose/index.ts";
import { splitShellWords } from "../../../lib/util/shell.ts";
import type { DockerCommandContext } from "../command.ts";
import { resolveVariables } from "../task-session.ts";
import { createFileSystemLoaderHost, getProjectOptions } from "./project.ts";

/** The path under which the loader reads the override file. */
const OVERRIDE_PATH = "/flags of compose run";

/** Loads the project in which the service `key` has the command and flags of `compose run`. */
export async function loadProjectWithOverrides(
  call: DockerCommandContext,
  project: ComposeProject,
  [key = "", ...command]: readonly string[],
): Promise<ComposeProject> {
  const host = createFileSystemLoaderHost(call.terminal);
  const override = Buffer.from(formatOverride(call, project, key, command));
  const readFile = async (path: string) =>
    path === OVERRIDE_PATH ? override : host.readFile(path);
  return loadComposeProject(
    { ...host, readFile },
    {
      ...getProjectOptions(call),
      files: [...project.paths, OVERRIDE_PATH],
      name: project.name,
      profiles: call.flags.strings("profile"),
      services: [key],
    },
  ).catch(rethrowAsFlagError);
}

/** Removes the override file's lines from an error, because the user has never seen that file. */
function rethrowAsFlagError(error: unknown): never {
  if (!(error instanceof ComposeError)) throw error;
  throw new ComposeError(
    error.diagnostics.map((each) =>
      each.file.endsWith(OVERRIDE_PATH.slice(1)) ? { ...each, file: "compose run", line: 0 } : each,
    ),
  );
}

function formatOverride(
  { flags, terminal }: DockerCommandContext,
  { document }: ComposeProject,
  key: string,
  command: readonly string[],
): string {
  const volumes = flags
    .strings("volume")
    .map((text) => text.replace(/^\.[^:]*(?=:)/, (path) => resolve(path)));
  const undeclared = volumes
    .flatMap((text) => /^\w[\w.-]*(?=:)/.exec(text) ?? [])
    .filter((name) => !Object.hasOwn(document.volumes ?? {}, name));
  const hasEntrypoint = flags.has("entrypoint");
  const values = {
    // As in Docker, a new entry point does not get the service's usual arguments.
    command: command.length > 0 || hasEntrypoint ? command : undefined,
    entrypoint: hasEntrypoint ? splitShellWords(flags.string("entrypoint")) : undefined,
    user: flags.string("user") || undefined,
    working_dir: flags.string("workdir") || undefined,
    environment: omitIfEmpty(resolveVariables(flags.strings("env"), terminal)),
    env_file: omitIfEmpty(flags.strings("env-from-file").map((path) => resolve(path))),
    labels: omitIfEmpty(flags.strings("label")),
    cap_add: omitIfEmpty(flags.strings("cap-add")),
    cap_drop: omitIfEmpty(flags.strings("cap-drop")),
    volumes: omitIfEmpty(volumes),
  };
  const lines = Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : [`${name}: ${quote(value)}`],
  );
  const ports = quote(flags.strings("publish"));
  lines.push(`ports: ${flags.bool("service-ports") ? "" : "!override "}${ports}`);
  const external = Object.fromEntries(undeclared.map((name) => [name, { external: true }]));
  return `services:\n  ${quote(key)}:\n    ${lines.join("\n    ")}\nvolumes: ${quote(external)}\n`;
}

function omitIfEmpty(list: readonly string[]): readonly string[] | undefined {
  return list.length === 0 ? undefined : list;
}

/** Formats a value as YAML in which no variable is interpolated. */
function quote(value: unknown): string {
  return JSON.stringify(value).replaceAll("$", () => "$$");
}
