import { goJsonTime } from "../../../lib/platform/index.ts";
import type { ServiceRow, ServiceSpec, TaskSpec, UpdateStatus } from "../../../model/index.ts";
import { metaJson, omitEmptyList, omitZeroValues } from "./common.ts";

/** Serializes a service for `GET /services/{id}`. */
export function serviceJson(row: ServiceRow): Readonly<Record<string, unknown>> {
  const { spec, previousSpec, endpoint, updateStatus, job } = row;
  const virtualIps = endpoint.virtualIps.map(({ networkId, address }) =>
    omitZeroValues({ NetworkID: networkId, Addr: address }),
  );
  return {
    ...metaJson(row),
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
export function versionsJson({
  versions,
}: ServiceRow): readonly Readonly<Record<string, unknown>>[] {
  return versions.map(({ number, at, spec }) => ({
    Number: number,
    ReplacedAt: goJsonTime(at),
    Spec: specJson(spec),
  }));
}

function specJson(spec: ServiceSpec): ServiceSpec {
  return { ...spec, TaskTemplate: taskSpecJson(spec.TaskTemplate) };
}

/** Serializes a task spec without its registry credentials. */
export function taskSpecJson(spec: TaskSpec): TaskSpec {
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
