import { writeFile } from "node:fs/promises";
import type { DockerCommand } from "../../../../cli/docker/command.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import { toFileError } from "../../../../lib/util/file-error.ts";
import {
  formatProject,
  getImageName,
  type TranslatedProject,
  translateProject,
} from "../../../api/compose/index.ts";
import { loadProjectFromFlags, PROJECT_FLAGS, printWarnings } from "./project.ts";

/** Flags that print a list instead of the project. */
const LISTS: Readonly<Record<string, (workload: TranslatedProject) => readonly string[]>> = {
  services: ({ services }) => services.map(({ key }) => key),
  images: ({ project, services }) =>
    services.map(({ key, service }) => getImageName(project, key, service)),
  volumes: ({ project }) => Object.keys(project.document.volumes ?? {}),
  networks: ({ project }) => Object.keys(project.document.networks ?? {}),
  profiles: ({ project }) =>
    [
      ...new Set(Object.values(project.allServices).flatMap(({ profiles = [] }) => profiles)),
    ].sort(),
  environment: ({ project }) =>
    Object.entries(project.variables)
      .map(([name, value]) => `${name}=${value}`)
      .sort(),
};

export const composeConfigCommand: DockerCommand = {
  usage: "compose config [OPTIONS] [SERVICE...]",
  writes: false,
  help: "Validate a project, and print it merged and interpolated",
  flags: [
    ...PROJECT_FLAGS,
    { name: "format", kind: "string", help: 'Output format: "yaml" or "json"' },
    {
      name: "output",
      short: "o",
      kind: "string",
      help: "Write to a file instead of standard output",
    },
    { name: "quiet", short: "q", kind: "bool", help: "Only validate" },
    ...Object.keys(LISTS).map((name) => ({
      name,
      kind: "bool" as const,
      help: `List the project's ${name}`,
    })),
  ],
  async execute(call) {
    const { args, flags, terminal } = call;
    const format = flags.string("format", "yaml");
    if (format !== "yaml" && format !== "json")
      throw new BadRequestError("--format must be yaml or json");
    const project = await loadProjectFromFlags(call);
    const workload = await translateProject(project, { services: args, skipsData: true });
    printWarnings(terminal, workload.warnings);
    if (flags.bool("quiet")) return 0;
    const [, list] = Object.entries(LISTS).find(([name]) => flags.bool(name)) ?? [];
    const services = Object.fromEntries(
      workload.services.map(({ key, service }) => [key, service]),
    );
    const text =
      list === undefined
        ? formatProject({ ...project, document: { ...project.document, services } }, format)
        : list(workload)
            .map((line) => `${line}\n`)
            .join("");
    const output = flags.string("output");
    if (output === "") terminal.write(text);
    else
      await writeFile(output, text).catch((error: unknown) => {
        throw toFileError(error, "write", output);
      });
    return 0;
  },
};
