import {
  type NamespaceContents,
  OBJECT_KINDS,
  type OwnershipMetadata,
  omitCredentials,
  type SecretRow,
  type ServiceRow,
  type ServiceSpec,
} from "../../model/index.ts";
import type { IndexedResult, StateStore, WatchSet } from "../state/index.ts";

/** Reads the objects of a namespace, without secret values and registry credentials. */
export function readNamespace(
  { swarm }: StateStore,
  namespace: string,
  watch?: WatchSet,
): IndexedResult<NamespaceContents> {
  const tables = [...OBJECT_KINDS.map((kind) => `${kind}s` as const), "tasks" as const];
  const index = Math.max(...tables.map((table) => swarm.list(table, watch, true).index));
  const select = <Row extends { readonly spec: OwnershipMetadata }>(
    all: IndexedResult<readonly Row[]>,
  ): Row[] => all.value.filter(({ spec }) => spec.Namespace === namespace);
  const services = select(swarm.list("services"));
  const view = swarm.view();
  const tasks = services.flatMap(({ id }) => view.tasksOfService(id));
  const value = {
    networks: select(swarm.list("networks")),
    secrets: select(swarm.list("secrets")).map(redactSecret),
    configs: select(swarm.list("configs")),
    volumes: select(swarm.list("volumes")),
    routes: select(swarm.list("routes")),
    services: services.map(redactService),
    tasks: tasks.map((task) => ({ ...task, spec: omitCredentials(task.spec) })),
  };
  return { index, value };
}

function redactSecret(row: SecretRow): SecretRow {
  const { Data: _data, Entries, ...spec } = row.spec;
  return { ...row, spec: { ...spec, ...(Entries && { Entries: {} }) } };
}

function redactService(row: ServiceRow): ServiceRow {
  const redact = (spec: ServiceSpec): ServiceSpec => ({
    ...spec,
    TaskTemplate: omitCredentials(spec.TaskTemplate),
  });
  return {
    ...row,
    spec: redact(row.spec),
    previousSpec: row.previousSpec && redact(row.previousSpec),
    versions: row.versions.map((version) => ({ ...version, spec: redact(version.spec) })),
  };
}
