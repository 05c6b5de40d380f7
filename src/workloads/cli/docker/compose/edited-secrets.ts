// docker compose mounts the file of a secret or config, so its containers see each edit. A task has
// the version that was deployed.

import type { Terminal } from "../../../../cli/command.ts";
import { ROUTE_SECRET_LABELS, type ServiceRow } from "../../../../model/workload/index.ts";
import {
  buildSecretOrConfigSpec,
  ComposeError,
  type ComposeProject,
} from "../../../api/compose/index.ts";

/**
 * Names the edited files of the services' secrets and configs, including those of their routes.
 * Returns whether a task mounts any of them.
 */
export async function warnAboutEditedSecrets(
  terminal: Terminal,
  project: ComposeProject,
  services: readonly ServiceRow[],
): Promise<boolean> {
  const containers = services.map(({ spec }) => spec.TaskTemplate.ContainerSpec ?? {});
  const deployed = {
    secrets: containers.flatMap(({ Secrets = [] }) => Secrets.map((each) => each.SecretName)),
    configs: containers.flatMap(({ Configs = [] }) => Configs.map((each) => each.ConfigName)),
  };
  const routeSecrets = services.flatMap(({ spec }) =>
    ROUTE_SECRET_LABELS.flatMap((label) => spec.Labels[label] ?? []),
  );
  const used = { ...deployed, secrets: [...deployed.secrets, ...routeSecrets] };
  let hasEdits = false;
  for (const section of ["secrets", "configs"] as const)
    for (const [key, { file }] of Object.entries(project.document[section] ?? {})) {
      if (file === undefined || used[section].length === 0) continue;
      const spec = await buildSecretOrConfigSpec(project, section, key).catch(ignoreUnreadable);
      if (!spec || !used[section].some((name) => isOtherVersion(name, spec.Name))) continue;
      const isMounted = deployed[section].some((name) => isOtherVersion(name, spec.Name));
      const user = isMounted ? "task" : "route";
      terminal.error(
        `Warning: the ${user} has an earlier copy of ${file}; run kvorum compose up -d`,
      );
      hasEdits ||= isMounted;
    }
  return hasEdits;
}

/** Lets a user restart a service without access to the files of its secrets. */
function ignoreUnreadable(error: unknown): undefined {
  if (!(error instanceof ComposeError)) throw error;
}

/** Reports whether two names differ only in the hash of the contents at their end. */
function isOtherVersion(one: string, other: string): boolean {
  const omitHash = (name: string): string => name.replace(/-[0-9a-f]{10}$/, "-");
  return one !== other && omitHash(one) === omitHash(other);
}
