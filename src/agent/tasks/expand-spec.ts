import {
  type ContainerSpec,
  expandContainerSpec,
  getInstanceName,
  type NodeDescription,
  type SpecTemplateContext,
} from "../../model/index.ts";
import { TaskError } from "./errors.ts";
import type { TaskAssignment } from "./interfaces.ts";
import { MAX_ENV_EXPANSION_LENGTH, MAX_HOSTNAME_LENGTH } from "./limits.ts";
import { resolveValueSource } from "./task-data.ts";

/** A container's spec after expansion, and the context of its templates. */
export interface ExpandedSpec {
  readonly spec: ContainerSpec;
  readonly context: SpecTemplateContext;
}

/** Returns the unexpanded container spec of a task assignment. */
export function getContainerSpec({ task, run }: TaskAssignment): ContainerSpec {
  return run?.spec ?? task.spec.ContainerSpec ?? {};
}

/**
 * Expands the templates in a container's spec and sets its default host name. Throws an error with
 * code `bad-request` with Swarm's message for an invalid template.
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
  const expanded = Expansion === "templates" ? expandContainerSpec(spec, context) : spec;
  const hostNetwork = work.assigned.networks.find((network) => network.spec.Driver === "host");
  const isOnHostNetwork = task.networks.some(({ networkId }) => networkId === hostNetwork?.id);
  const instance = (isOnHostNetwork ? undefined : getInstanceName(task))
    ?.slice(0, MAX_HOSTNAME_LENGTH)
    .replace(/[-.]+$/, "");
  return {
    spec: instance && !expanded.Hostname ? { ...expanded, Hostname: instance } : expanded,
    context,
  };
}

/**
 * Expands a container's spec completely, and merges `EnvSources` into `Env`. `$(NAME)` can also
 * refer to the variables in `builtIn`. Throws `TaskError` if required data is missing.
 */
export function expandTaskSpec(
  work: TaskAssignment,
  node: NodeDescription,
  builtIn: Readonly<Record<string, string>> = {},
): ExpandedSpec {
  const { spec, context } = expandTemplates(work, node);
  const { Env = [], EnvSources = [], Command, Args, Expansion } = spec;
  if (EnvSources.length === 0 && Expansion !== "variables") return { spec, context };
  const variables = new Map(Object.entries(builtIn));
  for (const [name = "", value] of Env.map((line) => line.split(/=(.*)/s)))
    if (value !== undefined) variables.set(name, value);
  const expand = (text: string): string =>
    Expansion === "variables" ? expandVariables(text, variables) : text;
  const resolved = new Map<string, string>();
  for (const source of EnvSources) {
    const values = work.run === undefined ? [] : resolveValueSource(work, source, work.run.fields);
    for (const [key, base64] of values) {
      const text = Buffer.from(base64, "base64").toString("utf8");
      const value = source.Value === undefined ? text : expand(text);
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

/** Replaces `$(NAME)` with the variable's value and `$$` with `$`. Leaves unknown names. */
function expandVariables(text: string, variables: ReadonlyMap<string, string>): string {
  let length = text.length;
  return text.replace(/\$\$|\$\(([^()]*)\)/g, (match, name: string | undefined) => {
    const value = name === undefined ? "$" : (variables.get(name) ?? match);
    length += value.length - match.length;
    if (length > Math.max(MAX_ENV_EXPANSION_LENGTH, text.length))
      throw new TaskError(`expanding ${match} exceeds ${MAX_ENV_EXPANSION_LENGTH} characters`);
    return value;
  });
}
