import { resolve } from "node:path";
import type { DockerCommand } from "../../../../cli/docker/command.ts";
import { BadRequestError } from "../../../../lib/util/errors.ts";
import {
  type ComposeProject,
  getImageName,
  type TranslatedService,
  translateProject,
} from "../../../api/compose/index.ts";
import { LocalDockerClient } from "./local-engine.ts";
import { DRY_RUN_FLAG, loadProjectFromFlags, PROJECT_FLAGS, printWarnings } from "./project.ts";

interface BuildOptions {
  readonly isQuiet: boolean;
  /** Further arguments for `docker build`. */
  readonly extraArgs?: readonly string[];
}

export const composeBuildCommand: DockerCommand = {
  usage: "compose build [OPTIONS] [SERVICE...]",
  writes: true,
  help: "Build the images of services with the local Docker Engine",
  flags: [
    ...PROJECT_FLAGS,
    DRY_RUN_FLAG,
    { name: "build-arg", kind: "strings", help: "Set a build-time variable" },
    { name: "no-cache", kind: "bool", help: "Do not use the build cache" },
    { name: "pull", kind: "bool", help: "Pull newer versions of base images" },
    { name: "push", kind: "bool", help: "Push the images to their registry" },
    { name: "quiet", short: "q", kind: "bool", help: "Suppress the build output" },
    { name: "with-dependencies", kind: "bool", help: "Also build the services' dependencies" },
  ],
  async execute(call) {
    const { flags, terminal, args } = call;
    const project = await loadProjectFromFlags(call);
    const skipsDependencies = !flags.bool("with-dependencies");
    const workload = await translateProject(project, {
      services: args,
      skipsDependencies,
      skipsData: true,
    });
    printWarnings(terminal, workload.warnings);
    const isQuiet = flags.bool("quiet");
    const extraArgs = [
      ...flags.strings("build-arg").map((pair) => `--build-arg=${pair}`),
      ...["no-cache", "pull"].filter((name) => flags.bool(name)).map((name) => `--${name}`),
    ];
    using engine = new LocalDockerClient(call);
    for (const translated of workload.services) {
      const { key, service } = translated;
      if (service.build === undefined) continue;
      if (flags.bool("dry-run")) {
        terminal.print(`Would build ${getImageName(project, key, service)}`);
        continue;
      }
      await buildImage(engine, project, translated, { isQuiet, extraArgs });
      if (!flags.bool("push")) continue;
      if (!service.image)
        terminal.error(
          `Warning: ${key} was not pushed, because the service does not set an image name`,
        );
      else
        for (const tag of [service.image, ...(service.build.tags ?? [])])
          await engine.runDocker(["push", "--", tag], { isQuiet });
    }
    return 0;
  },
};

export function buildImage(
  engine: LocalDockerClient,
  project: ComposeProject,
  translated: TranslatedService,
  { isQuiet, extraArgs = [] }: BuildOptions,
): Promise<void> {
  const { context = project.directory, dockerfile_inline: input } = translated.service.build ?? {};
  const args = ["build", ...formatBuildFlags(project, translated), ...extraArgs, "--", context];
  return engine.runDocker(args, { input, isQuiet, env: project.variables });
}

/** Translates a service's `build` section to the flags of `docker build`. */
export function formatBuildFlags(
  project: ComposeProject,
  { key, service }: TranslatedService,
): string[] {
  const { build = {} } = service;
  const { context = project.directory, dockerfile } = build;
  const toPairs = (mapping: Readonly<Record<string, string | null>> = {}): string[] =>
    Object.entries(mapping).map(([name, value]) =>
      value ? `${name}=${value}` : value === null ? name : `${name}=`,
    );
  const file =
    dockerfile !== undefined && context.startsWith("/") ? resolve(context, dockerfile) : dockerfile;
  const values = {
    tag: [getImageName(project, key, service), ...(build.tags ?? [])],
    file: build.dockerfile_inline === undefined ? file : "-",
    "build-arg": toPairs(build.args),
    label: toPairs(build.labels),
    target: build.target,
    network: build.network,
    pull: build.pull,
    "no-cache": build.no_cache,
    "cache-from": build.cache_from,
    "cache-to": build.cache_to,
    platform: build.platforms?.join(",") ?? service.platform,
    "shm-size": build.shm_size,
    "add-host": build.extra_hosts?.map((entry) => entry.replace("=", ":")),
    ulimit: Object.entries(build.ulimits ?? {}).map(
      ([name, { soft, hard }]) => `${name}=${soft}:${hard}`,
    ),
    isolation: build.isolation,
    ssh: toPairs(build.ssh),
    secret: build.secrets?.map(
      ({ source, target = source }) => `id=${target},${formatSecretSource(project, source)}`,
    ),
  };
  return Object.entries(values).flatMap(([name, value]) =>
    [value ?? []].flat().map((each) => `--${name}=${each}`),
  );
}

function formatSecretSource({ document }: ComposeProject, key: string): string {
  const { file, environment } = document.secrets?.[key] ?? {};
  if (file !== undefined) return `src=${file}`;
  if (environment !== undefined) return `env=${environment}`;
  throw new BadRequestError(`The build secret ${key} must be defined with file or environment`);
}
