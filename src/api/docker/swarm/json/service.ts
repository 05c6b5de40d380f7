import { goJsonTime } from "../../../../lib/platform/index.ts";
import type {
  ContainerSpec,
  PortConfig,
  ServiceRow,
  ServiceSpec,
  TaskSpec,
  UpdateStatus,
} from "../../../../model/index.ts";
import { selectKnownFields } from "../shapes/go-schema.ts";
import { endpointSpec, serviceSpec, taskSpec } from "../shapes/service.ts";
import { omitEmptyList, omitZeroValues, serializeObjectMeta } from "./common.ts";

/** Serializes a service for `GET /services/{id}`. */
export function serializeService(row: ServiceRow): Readonly<Record<string, unknown>> {
  const { spec, previousSpec, endpoint, updateStatus, job } = row;
  const virtualIps = endpoint.virtualIps.map(({ networkId, address }) =>
    omitZeroValues({ NetworkID: networkId, Addr: address }),
  );
  return {
    ...serializeObjectMeta(row),
    Spec: serializeServiceSpec(spec),
    ...(previousSpec === undefined ? {} : { PreviousSpec: serializeServiceSpec(previousSpec) }),
    Endpoint: {
      Spec: selectKnownFields(endpointSpec, endpoint.spec),
      ...omitEmptyList("Ports", serializePorts(endpoint.ports)),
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
    Spec: serializeServiceSpec(spec),
  }));
}

/** Serializes the fields of a service spec that Docker has. */
export function serializeServiceSpec({ TaskTemplate, ...spec }: ServiceSpec): ServiceSpec {
  return { ...selectKnownFields(serviceSpec, spec), TaskTemplate: serializeTaskSpec(TaskTemplate) };
}

/**
 * Serializes the fields of a task spec that exist in Docker's API. Registry credentials are
 * omitted.
 */
export function serializeTaskSpec(spec: TaskSpec): TaskSpec {
  const known = selectKnownFields(taskSpec, spec);
  const container = known.ContainerSpec;
  if (container === undefined) return known;
  const { Privileges } = container;
  const privileges = Privileges && { CredentialSpec: null, SELinuxContext: null, ...Privileges };
  return {
    ...known,
    ContainerSpec: { ...omitTaskMounts(container), ...(privileges && { Privileges: privileges }) },
  };
}

/** Omits the mounts of task volumes, which Docker does not have. */
export function omitTaskMounts({ Mounts = [], ...container }: ContainerSpec): ContainerSpec {
  const mounts = Mounts.filter(({ Type }) => Type !== "task");
  return mounts.length === 0 ? container : { ...container, Mounts: mounts };
}

export function serializePorts(Ports: readonly PortConfig[]): readonly PortConfig[] {
  return Ports.length === 0 ? Ports : selectKnownFields(endpointSpec, { Ports }).Ports;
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
