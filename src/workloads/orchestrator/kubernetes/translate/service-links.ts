import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { getOwnEntry } from "../../../../lib/util/objects.ts";
import type { Namespace, PodSpec, Service } from "../../../../model/kubernetes/index.ts";
import {
  type ContainerSpec,
  generateSwarmId,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import { qualifyName, toObjectOwner } from "../objects.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { INDEXES } from "../topics.ts";

/** Maximum number of service link variables that are copied into a workload's spec. */
const MAX_INLINE_SERVICE_LINKS = 100;

type ServiceLinks = Required<Pick<ContainerSpec, "Env" | "EnvSources">>;

export const NO_LINKS: ServiceLinks = { Env: [], EnvSources: [] };

/** The name of the config with a namespace's links. No ConfigMap can have this name. */
const CONFIG_NAME = "_service-links";

/** The variables for the Services of a namespace. */
interface Variables {
  readonly lines: readonly string[];
  /** The values in base64, by name. */
  readonly entries: Readonly<Record<string, string>>;
  /** The version of the config that is known to hold `entries`. */
  storedIndex?: number;
}

/**
 * Returns the container options that define `NAME_SERVICE_HOST` and `NAME_SERVICE_PORT` for each
 * existing Service. In a namespace with many Services, all workloads read these variables from one
 * config, because a copy in each spec would take quadratic memory.
 */
export function* translateServiceLinks(pass: ReconcileContext, pod: PodSpec): Steps<ServiceLinks> {
  const variables = yield* getVariables(pass);
  const namespace = pass.peek("Namespace", pass.namespace);
  if (variables.lines.length <= MAX_INLINE_SERVICE_LINKS || namespace === undefined)
    return { Env: variables.lines, EnvSources: [] };
  syncConfig(pass, namespace, variables);
  const name = qualifyName(pass.namespace, CONFIG_NAME);
  const data = { Kind: "config", Name: name, Optional: true } as const;
  return { Env: listReferencedLines(pod, variables), EnvSources: [{ Name: "", Data: data }] };
}

/** Recreates the config that a stored spec reads its links from. Earlier releases deleted it. */
export function* restoreServiceLinks(pass: ReconcileContext, task: TaskSpec): Steps {
  const name = qualifyName(pass.namespace, CONFIG_NAME);
  const isUsed = task.ContainerSpec?.EnvSources?.some(({ Data }) => Data?.Name === name) === true;
  if (!isUsed || pass.view.idOf("configs", name) !== undefined) return;
  const namespace = pass.peek("Namespace", pass.namespace);
  if (namespace !== undefined) syncConfig(pass, namespace, yield* getVariables(pass));
}

function syncConfig(pass: ReconcileContext, namespace: Namespace, variables: Variables): void {
  const spec = {
    Name: qualifyName(pass.namespace, CONFIG_NAME),
    Labels: {},
    Namespace: pass.namespace,
    Owner: toObjectOwner(namespace),
    Entries: variables.entries,
  };
  const row = pass.view.configs.get(pass.view.idOf("configs", spec.Name) ?? "");
  if (row !== undefined && (variables.storedIndex === row.modifyIndex || deepEqual(row.spec, spec)))
    variables.storedIndex = row.modifyIndex;
  else {
    const put = { id: row?.id ?? generateSwarmId(pass.random), spec };
    // If the batch already writes the config, it writes the same entries.
    pass.batch.stageRow({ table: "configs", seen: row?.modifyIndex ?? 0, put });
  }
}

function getVariables(pass: ReconcileContext): Steps<Variables> {
  const key = INDEXES.kind("Service", pass.namespace);
  return pass.index.summarize(key, () => collectVariables(pass, key));
}

/** Returns the variables that a pod names as `$(NAME)`, since probes cannot read a config. */
function listReferencedLines(pod: PodSpec, { entries }: Variables): readonly string[] {
  const references = JSON.stringify(pod).matchAll(/\$\((\w+)\)/g);
  return [...new Set(Array.from(references, ([, name = ""]) => name))].flatMap((name) => {
    const value = getOwnEntry(entries, name);
    return value === undefined ? [] : `${name}=${Buffer.from(value, "base64").toString()}`;
  });
}

function* collectVariables({ view, index }: ReconcileContext, key: string): Steps<Variables> {
  const lines: string[] = [];
  const entries: Record<string, string> = {};
  for (const id of [...index.members.get(key)].sort()) {
    const object = view.resources.get(id)?.object;
    for (const [name, value] of object?.kind === "Service" ? listVariables(object) : []) {
      lines.push(`${name}=${value}`);
      entries[name] = Buffer.from(value).toString("base64");
    }
    yield;
  }
  return { lines, entries };
}

function listVariables({ metadata, spec }: Service): readonly (readonly [string, string])[] {
  const { clusterIP = "None", ports = [] } = spec;
  const [first] = ports;
  if (clusterIP === "None" || first === undefined) return [];
  const toVariable = (name: string): string => name.toUpperCase().replaceAll("-", "_");
  const prefix = `${toVariable(metadata.name)}_SERVICE`;
  const named = ports.flatMap(({ name, port }) =>
    name ? [[`${prefix}_PORT_${toVariable(name)}`, String(port)] as const] : [],
  );
  return [[`${prefix}_HOST`, clusterIP], [`${prefix}_PORT`, String(first.port)], ...named];
}
