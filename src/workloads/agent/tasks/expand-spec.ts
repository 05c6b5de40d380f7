import {
  type ActionView,
  type ContainerSpec,
  type EnvSource,
  expandContainerSpec,
  getInstanceName,
  getOrdinalHostname,
  getTaskView,
  type NodeDescription,
  type SpecTemplateContext,
  STORE_ADDRESS_VARIABLE,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { TaskError } from "./errors.ts";
import { ExpansionBudget } from "./expansion-budget.ts";
import type { ContainerAssignment, TaskAssignment } from "./interfaces.ts";
import { ENVIRONMENT_LIMITS, MAX_ENV_EXPANSION_LENGTH, MAX_HOSTNAME_LENGTH } from "./limits.ts";
import { resolveEnvSource, resolveField, type TaskFields } from "./task-data.ts";

/**
 * Matches `$(NAME)` up to the first `)`, or the escape sequence `$$`. It also matches the rest of a
 * text after an unclosed `$(`, so that a text with many of them is read only once.
 */
const VARIABLE_REFERENCE = /\$\$|\$\(([^)]*)\)|\$\([^)]*$/g;

/** A container's spec after expansion, and the context of its templates. */
export interface ExpandedSpec {
  readonly spec: ContainerSpec;
  readonly context: SpecTemplateContext;
}

/** Returns the unexpanded container spec of a task assignment. */
export function getContainerSpec({ task, run }: TaskAssignment): ContainerSpec {
  return run?.spec ?? getTaskView(task.spec).main;
}

/**
 * Expands the templates in a container's spec and the variables in its mounts, and sets its default
 * host name. Throws an error with code `bad-request` with Swarm's message for an invalid template,
 * and `TaskError` for an invalid mount.
 */
export function expandTemplates(
  work: TaskAssignment,
  { Hostname: hostname, Platform: platform }: NodeDescription,
  spec = getContainerSpec(work),
): ExpandedSpec {
  const { task } = work;
  const context = {
    service: { id: task.serviceId, name: task.serviceName, labels: task.serviceLabels },
    node: { id: task.nodeId, hostname, architecture: platform.Architecture, os: platform.OS },
    task,
  };
  const { Expansion = "templates" } = spec;
  const expanded =
    Expansion === "templates" ? expandContainerSpec(spec, context) : expandMounts(work, spec);
  const hostNetwork = work.assigned.networks.find((network) => network.spec.Driver === "host");
  const isOnHostNetwork = task.networks.some(({ networkId }) => networkId === hostNetwork?.id);
  const instance = isOnHostNetwork ? undefined : getDefaultHostname(task);
  return {
    spec: instance && !expanded.Hostname ? { ...expanded, Hostname: instance } : expanded,
    context,
  };
}

/**
 * Returns a pod's default host name. The engine resolves it for all containers on its network before
 * it asks the agent, so it must not be a name such as `example.com`.
 */
function getDefaultHostname(task: TaskRow): string | undefined {
  const instanceName = getInstanceName(task);
  const hostname = (getOrdinalHostname(task) ?? instanceName)
    ?.slice(0, MAX_HOSTNAME_LENGTH)
    .replace(/[-.]+$/, "");
  const hasRandomSuffix = task.spec.Instance?.Suffix === "id" && hostname === instanceName;
  return hasRandomSuffix || task.networks.length === 0 ? hostname : hostname?.replaceAll(".", "-");
}

/**
 * Expands a container's spec completely, and merges `EnvSources` into `Env`. `$(NAME)` can also
 * refer to the variables in `builtIn`. Throws `TaskError` if required data is missing, or the
 * result is too large.
 */
export function expandTaskSpec(
  work: TaskAssignment,
  node: NodeDescription,
  builtIn: Readonly<Record<string, string>> = {},
): ExpandedSpec {
  const { spec, context } = expandTemplates(work, node);
  const { Env = [], EnvSources = [], Command, Args, Expansion } = spec;
  const isAddress = (line: string): boolean => line.startsWith(`${STORE_ADDRESS_VARIABLE}=`);
  if (work.task.spec.KeyAccess !== undefined && !Env.some(isAddress))
    throw new TaskError(
      "this node cannot give the task access to keys; it lacks overlay networks, or its log names another cause",
    );
  if (EnvSources.length === 0 && Expansion !== "variables") return { spec, context };
  const variables = new Map([...Object.entries(builtIn), ...parseEnv(Env)]);
  const budget = createBudget();
  const expand = (text: string): string =>
    Expansion === "variables" ? expandVariables(text, variables, budget) : text;
  // Count before decoding, so that each retry of an oversized container is cheap.
  const sources = EnvSources.map((source) => {
    const values = work.run === undefined ? [] : resolveEnvSource(work, source, work.run.fields);
    budget.spendEntries(source.Name, values);
    return { source, values };
  });
  const resolved = new Map<string, string>();
  for (const { source, values } of sources) {
    for (const [key, base64] of values) {
      const text = Buffer.from(base64, "base64").toString("utf8");
      const value =
        findNodeResource(node, source) ?? (source.Value === undefined ? text : expand(text));
      for (const map of [variables, resolved]) map.set(source.Name + key, value);
    }
  }
  const env = [
    ...Env.filter((line) => !resolved.has(line.split("=", 1)[0] ?? "")),
    ...[...resolved].map(([name, value]) => `${name}=${value}`),
  ];
  return {
    spec: {
      ...spec,
      Env: env,
      ...(Command && { Command: Command.map(expand) }),
      ...(Args && { Args: Args.map(expand) }),
    },
    context,
  };
}

/** Returns the length of a container's variables and arguments. Throws as `expandTaskSpec` does. */
export function measureEnvironment(work: TaskAssignment, node: NodeDescription): number {
  const { Env = [], Command = [], Args = [] } = expandTaskSpec(work, node).spec;
  return [...Env, ...Command, ...Args].reduce((sum, text) => sum + text.length, 0);
}

/** Expands `$(NAME)` in the command of a probe. Throws `TaskError` if an argument gets too long. */
export function expandProbe(action: ActionView, { run }: ContainerAssignment): ActionView {
  if (action.kind !== "exec" || run.spec.Expansion !== "variables") return action;
  if (!action.command.some((word) => word.includes("$"))) return action;
  const variables = resolveStaticVariables(run.spec, run.fields);
  const budget = createBudget();
  const command = action.command.map((word) => expandVariables(word, variables, budget));
  return { kind: "exec", command };
}

/**
 * Expands `$(NAME)` in subpaths and in the sources of bind mounts. Variables from secrets and
 * configs are rejected, because they can change between container creation and path validation.
 */
function expandMounts({ run }: TaskAssignment, spec: ContainerSpec): ContainerSpec {
  if (run === undefined || spec.Expansion !== "variables" || spec.Mounts === undefined) return spec;
  const budget = createBudget();
  let cached: ReadonlyMap<string, string> | undefined;
  const expand = (path: string): string => {
    if (!path.includes("$")) return path;
    cached ??= resolveStaticVariables(spec, run.fields);
    const variables = cached;
    const missing = listVariableNames(path).find((name) => !variables.get(name));
    if (missing !== undefined)
      throw new TaskError(
        `cannot expand the path ${path}: ${missing} must be a non-empty variable ` +
          "that does not come from a secret or config",
      );
    const expanded = expandVariables(path, variables, budget);
    if (expanded.split("/").includes(".."))
      throw new TaskError(`the path ${path} must not contain ".." after expansion`);
    return expanded;
  };
  const Mounts = spec.Mounts.map((mount) => {
    const { Type, Source = "", VolumeOptions: options } = mount;
    if (Type === "bind") return { ...mount, Source: expand(Source) };
    if (options?.Subpath === undefined) return mount;
    return { ...mount, VolumeOptions: { ...options, Subpath: expand(options.Subpath) } };
  });
  return { ...spec, Mounts };
}

/**
 * Returns the environment variables that cannot change while the task runs: literal values, and
 * task metadata such as its name and address.
 */
function resolveStaticVariables(
  { Env = [], EnvSources = [] }: ContainerSpec,
  fields: TaskFields,
): ReadonlyMap<string, string> {
  const variables = new Map(parseEnv(Env));
  const budget = createBudget();
  for (const source of EnvSources) {
    const { Name, Value = "", Data, NodeResource } = source;
    const isStatic =
      Data === undefined &&
      NodeResource === undefined &&
      listVariableNames(Value).every((name) => variables.has(name));
    if (!isStatic) variables.delete(Name);
    else
      variables.set(
        Name,
        resolveField(source, fields) ?? expandVariables(Value, variables, budget),
      );
  }
  return variables;
}

/** Returns the value of a variable that refers to the node's capacity, if the capacity is known. */
function findNodeResource(node: NodeDescription, { NodeResource }: EnvSource): string | undefined {
  if (NodeResource === undefined) return undefined;
  const capacity = node.Resources?.[NodeResource.Name];
  return capacity ? String(Math.ceil(capacity / NodeResource.Divisor)) : undefined;
}

/** Splits `NAME=VALUE` lines, and skips lines without a value. */
function parseEnv(lines: readonly string[]): readonly (readonly [name: string, value: string])[] {
  return lines.flatMap((line) => {
    const [name = "", value] = line.split(/=(.*)/s);
    return value === undefined ? [] : [[name, value] as const];
  });
}

function listVariableNames(text: string): readonly string[] {
  return [...text.matchAll(VARIABLE_REFERENCE)].flatMap(([, name]) => name ?? []);
}

function createBudget(): ExpansionBudget {
  return new ExpansionBudget("environment variables and arguments", ENVIRONMENT_LIMITS);
}

/** Replaces `$(NAME)` with the variable's value and `$$` with `$`. Leaves unknown names. */
function expandVariables(
  text: string,
  variables: ReadonlyMap<string, string>,
  budget: ExpansionBudget,
): string {
  let length = text.length;
  return text.replace(VARIABLE_REFERENCE, (match, name: string | undefined) => {
    const value = name === undefined ? match.replaceAll("$$", "$") : (variables.get(name) ?? match);
    length += value.length - match.length;
    if (length > Math.max(MAX_ENV_EXPANSION_LENGTH, text.length))
      throw new TaskError(`expanding ${match} exceeds ${MAX_ENV_EXPANSION_LENGTH} characters`);
    budget.spend(0, value.length - match.length);
    return value;
  });
}
