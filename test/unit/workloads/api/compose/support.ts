import assert from "node:assert/strict";
import type { ContainerSpec, ServiceSpec } from "../../../../../src/model/workload/index.ts";
import {
  ComposeError,
  createInMemoryLoaderHost,
  formatDiagnostic,
  loadComposeProject,
  loadStackProject,
  type TranslatedProject,
  translateProject,
} from "../../../../../src/workloads/api/compose/index.ts";

export type Files = Readonly<Record<string, string>>;
export const DIRECTORY = "/srv/shop";

/** Returns a Compose file with one service, `app`. The given lines start at line 4 of the file. */
export function app(...lines: readonly string[]): string {
  return `services:\n  app:\n    image: idle:1\n${lines.map((line) => `    ${line}\n`).join("")}`;
}

/**
 * Translates files the way docker compose does. If `files` is a string, it is used as the content
 * of compose.yaml.
 */
export async function readCompose(
  files: Files | string,
  env: Files = {},
  options: Parameters<typeof loadComposeProject>[1] = {},
): Promise<TranslatedProject> {
  const all = typeof files === "string" ? { "compose.yaml": files } : files;
  const project = await loadComposeProject(createInMemoryLoaderHost(DIRECTORY, all, env), options);
  return translateProject(project, options);
}

/** Translates the YAML files among `files`, in order, as docker stack reads them. */
export async function readStack(
  files: Files | string,
  env: Files = {},
): Promise<TranslatedProject> {
  const all = typeof files === "string" ? { "compose.yaml": files } : files;
  const names = Object.keys(all).filter((name) => name.endsWith(".yaml"));
  return translateProject(
    await loadStackProject(createInMemoryLoaderHost(DIRECTORY, all, env), "shop", names),
  );
}

export function getSpec({ services }: TranslatedProject, key = "app"): ServiceSpec {
  return services.find((service) => service.key === key)?.spec ?? assert.fail(`no service ${key}`);
}

export function getContainer(workload: TranslatedProject, key = "app"): ContainerSpec {
  return getSpec(workload, key).TaskTemplate.ContainerSpec ?? {};
}

export function getWarnings({ warnings }: Pick<TranslatedProject, "warnings">): string {
  return warnings.map(formatDiagnostic).join("\n");
}

/** Returns the message of the `ComposeError` that a promise rejects with. */
export async function getErrors(result: Promise<unknown>): Promise<string> {
  const error = await result.then(
    () => undefined,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof ComposeError, `expected a ComposeError, got ${error}`);
  return error.message;
}
