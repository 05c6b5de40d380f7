import type {
  ProcessContext,
  ProcessRestrictions,
  UserAccount,
  UserDatabase,
} from "../../../lib/platform/index.ts";
import {
  type ContainerSpec,
  isProcessUlimit,
  type NodeDescription,
  type PortConfig,
} from "../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import { type ExpandedSpec, expandTaskSpec, getContainerSpec } from "../expand-spec.ts";
import type { TaskAssignment } from "../interfaces.ts";
import { listSecretAndConfigFiles, type TaskFileStore } from "../task-files.ts";
import { buildDefaultEnvironment, buildProcessEnvironment } from "./environment.ts";
import { getProcessId } from "./record.ts";
import { findFirstDeclaredPort } from "./sandboxes.ts";

export interface ExecContextOptions {
  readonly accounts: UserDatabase;
  readonly taskFiles: TaskFileStore;
  /** The default working directory. */
  readonly workingDirectory: string;
  /** The agent's own environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  node(): Promise<NodeDescription>;
}

/** The execution context of a task's process and of its health checks, probes and hooks. */
export interface ExecContext extends ProcessContext {
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Expands a process's spec and builds its execution context. `ownPorts` lists the task's ports if
 * the task consists of a single process. Throws `TaskError` if required data is missing or the user
 * is not allowed.
 */
export async function buildExecContext(
  work: TaskAssignment,
  ownPorts: readonly PortConfig[],
  { accounts, taskFiles, env: own, workingDirectory, node }: ExecContextOptions,
): Promise<{ readonly context: ExecContext; readonly expansion: ExpandedSpec }> {
  const { task, run } = work;
  const spec = getContainerSpec(work);
  const { VolumeGroup } = task.spec;
  const groups = [...(spec.Groups ?? []), ...(VolumeGroup === undefined ? [] : [`${VolumeGroup}`])];
  const agentUid = taskFiles.fixedOwner?.uid ?? 0;
  const findUser = (name: string): Promise<UserAccount> => accounts.find(name, groups);
  const named = spec.User ? await findUser(spec.User.replace(/^:/, `${agentUid}:`)) : undefined;
  const user = named ?? (groups.length === 0 ? undefined : await findUser(String(agentUid)));
  if (spec.RunAsNonRoot === true && (user?.uid ?? agentUid) === 0)
    throw new TaskError("the process must not run as root, but it would; set another user");
  const id = getProcessId(work);
  const defaults = buildDefaultEnvironment({
    own,
    ports: run?.sandbox.ports ?? ownPorts,
    mainPort: run === undefined ? ownPorts[0] : findFirstDeclaredPort({ ...work, run }),
    user: named,
    files:
      listSecretAndConfigFiles(spec).length === 0 ? undefined : await taskFiles.getDirectory(id),
  });
  const expansion = expandTaskSpec(work, await node(), defaults);
  const context = {
    env: buildProcessEnvironment(task, expansion, { defaults, id }),
    workingDirectory: spec.Dir || workingDirectory,
    user,
    restrictions: getRestrictions(spec),
  };
  return { context, expansion };
}

/**
 * Marks all secret and config references in the environment as optional, so that probes keep
 * working after a secret or config is deleted.
 */
export function markEnvSourcesOptional(work: TaskAssignment): TaskAssignment {
  if (work.run === undefined) return work;
  const EnvSources = (work.run.spec.EnvSources ?? []).map((source) =>
    source.Data === undefined ? source : { ...source, Data: { ...source.Data, Optional: true } },
  );
  return { ...work, run: { ...work.run, spec: { ...work.run.spec, EnvSources } } };
}

function getRestrictions(spec: ContainerSpec): ProcessRestrictions | undefined {
  const {
    Ulimits: limits = [],
    CapabilityAdd: capabilityAdd = [],
    CapabilityDrop: capabilityDrop = [],
  } = spec;
  const noNewPrivileges = spec.Privileges?.NoNewPrivileges === true;
  const ulimits = limits
    .filter(isProcessUlimit)
    .map(({ Name: name, Soft: soft, Hard: hard }) => ({ name, soft, hard }));
  return ulimits.length + capabilityAdd.length + capabilityDrop.length === 0 && !noNewPrivileges
    ? undefined
    : { ulimits, capabilityAdd, capabilityDrop, noNewPrivileges };
}
