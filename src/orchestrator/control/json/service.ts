import { goJsonTime } from "../../../lib/platform/index.ts";
import type { ServiceRow, ServiceSpec, TaskSpec, UpdateStatus } from "../../../model/index.ts";
import { omitEmptyList, omitZeroValues, serializeObjectMeta } from "./common.ts";

/** Serializes a service for `GET /services/{id}`. */
export function serializeService(row: ServiceRow): Readonly<Record<string, unknown>> {
  const { spec, previousSpec, endpoint, updateStatus, job } = row;
  const virtualIps = endpoint.virtualIps.map(({ networkId, address }) =>
    omitZeroValues({ NetworkID: networkId, Addr: address }),
  );
  return {
    ...serializeObjectMeta(row),
    Spec: specJson(spec),
    ...(previousSpec === undefined ? {} : { PreviousSpec: specJson(previousSpec) }),
    Endpoint: {
      Spec: endpoint.spec,
      ...omitEmptyList("Ports", endpoint.ports),
      ...omitEmptyList("VirtualIPs", virtualIps),
    },
    ...(updateStatus === undefined ? {} : { UpdateStatus: updateStatusJson(updateStatus) }),
    ...(job === undefined
      ? {}
      : {
          JobStatus: {
            JobIteration: omitZeroValues({ Index: job.iteration }),
            LastExecution: goJsonTime(job.startedAt),
          },
        }),
  };
}

/** Serializes previous specs, newest first, with the version numbers used for rollback. */
export function serializeServiceVersions({
  versions,
}: ServiceRow): readonly Readonly<Record<string, unknown>>[] {
  return versions.map(({ number, at, spec }) => ({
    Number: number,
    ReplacedAt: goJsonTime(at),
    Spec: specJson(spec),
  }));
}

function specJson(spec: ServiceSpec): ServiceSpec {
  return { ...spec, TaskTemplate: serializeTaskSpec(spec.TaskTemplate) };
}

/** Serializes a task spec without its registry credentials. */
export function serializeTaskSpec(spec: TaskSpec): TaskSpec {
  if (spec.ContainerSpec?.PullOptions === undefined) return spec;
  const { PullOptions: _, ...container } = spec.ContainerSpec;
  return { ...spec, ContainerSpec: container };
}

function updateStatusJson({
  state,
  startedAt,
  completedAt,
  message,
}: UpdateStatus): Readonly<Record<string, unknown>> {
  return {
    State: state,
    StartedAt: goJsonTime(startedAt),
    ...(completedAt === undefined ? {} : { CompletedAt: goJsonTime(completedAt) }),
    ...omitZeroValues({ Message: message }),
  };
}
