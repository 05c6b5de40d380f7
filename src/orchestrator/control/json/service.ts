import { goJsonTime } from "../../../lib/platform/index.ts";
import type { ServiceRow, ServiceSpec, TaskSpec, UpdateStatus } from "../../../model/index.ts";
import { filledIn, listed, metaJson } from "./common.ts";

/** A service as `GET /services/{id}` gives it. */
export function serviceJson(row: ServiceRow): Readonly<Record<string, unknown>> {
  const { spec, previousSpec, endpoint, updateStatus, job } = row;
  const virtualIps = endpoint.virtualIps.map(({ networkId, address }) => filledIn({ NetworkID: networkId, Addr: address }));
  return {
    ...metaJson(row),
    Spec: specJson(spec),
    ...(previousSpec === undefined ? {} : { PreviousSpec: specJson(previousSpec) }),
    Endpoint: { Spec: endpoint.spec, ...listed("Ports", endpoint.ports), ...listed("VirtualIPs", virtualIps) },
    ...(updateStatus === undefined ? {} : { UpdateStatus: updateStatusJson(updateStatus) }),
    ...(job === undefined ? {} : { JobStatus: { JobIteration: filledIn({ Index: job.iteration }), LastExecution: goJsonTime(job.startedAt) } }),
  };
}

/** Earlier specifications, the newest first, with the numbers they are returned to by. */
export function versionsJson({ versions }: ServiceRow): readonly Readonly<Record<string, unknown>>[] {
  return versions.map(({ number, at, spec }) => ({ Number: number, ReplacedAt: goJsonTime(at), Spec: specJson(spec) }));
}

function specJson(spec: ServiceSpec): ServiceSpec {
  return { ...spec, TaskTemplate: taskSpecJson(spec.TaskTemplate) };
}

/** Nobody is shown the credentials of a registry. */
export function taskSpecJson(spec: TaskSpec): TaskSpec {
  if (spec.ContainerSpec?.PullOptions === undefined) return spec;
  const { PullOptions: _, ...container } = spec.ContainerSpec;
  return { ...spec, ContainerSpec: container };
}

function updateStatusJson({ state, startedAt, completedAt, message }: UpdateStatus): Readonly<Record<string, unknown>> {
  return {
    State: state,
    StartedAt: goJsonTime(startedAt),
    ...(completedAt === undefined ? {} : { CompletedAt: goJsonTime(completedAt) }),
    ...filledIn({ Message: message }),
  };
}
