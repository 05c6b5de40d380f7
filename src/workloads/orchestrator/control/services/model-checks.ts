import { isIP } from "node:net";
import {
  type LabelSelector,
  listContainers,
  type ServiceSpec,
  type TaskSpec,
  type UpdateConfig,
} from "../../../../model/workload/index.ts";
import {
  assertSpecCondition,
  checkContainerOptions,
  checkFileSource,
  checkUniqueNames,
  countDefined,
} from "./container-checks.ts";

/** Container and volume names become parts of file and engine object names. */
const NAME = /^[a-zA-Z0-9][\w.-]{0,62}$/;
const HOST_NAME = /^(?=.{1,253}$)[\w-]+(\.[\w-]+)*$/;
const MAX_SWAPPINESS = 100;

export function isHostName(text: string): boolean {
  return HOST_NAME.test(text);
}

/** Validates the service fields that are not part of Docker API version 1.41. */
export function checkExtendedServiceFields(spec: ServiceSpec): void {
  const { Mode, Identity, DependsOn = [], TaskTemplate: task } = spec;
  assertSpecCondition(
    countDefined(...Object.values(Mode)) === 1,
    "must specify exactly one service mode",
  );
  assertSpecCondition(
    Identity === undefined || Mode.Replicated !== undefined,
    "Identity requires the replicated mode",
  );
  assertSpecCondition(
    task.ContainerRestart !== "always" || (Mode.ReplicatedJob ?? Mode.GlobalJob) === undefined,
    'a job would never complete with ContainerRestart "always"',
  );
  const serviceNames = DependsOn.map(({ Service }) => Service);
  checkUniqueNames("dependency", serviceNames);
  for (const config of [spec.UpdateConfig, spec.RollbackConfig]) if (config) checkStrategy(config);
  for (const { HostIp } of spec.EndpointSpec?.Ports ?? [])
    assertSpecCondition(
      HostIp === undefined || isIP(HostIp) !== 0,
      `invalid host address "${HostIp}"`,
    );
  assertSpecCondition(
    task.NetworkOwner === undefined ||
      (task.NetworkMode === "none" && task.NetworkOwner.Service !== spec.Name),
    'NetworkOwner requires another service and the network mode "none"',
  );
  checkContainers(task);
  checkVolumes(task);
  checkSwap(task);
  for (const name of [task.Instance?.Prefix, task.Domain])
    assertSpecCondition(
      name === undefined || isHostName(name),
      `"${name}" is not a valid DNS name`,
    );
  const { NodeSelectors = [], Affinities = [] } = task.Placement ?? {};
  for (const selector of [...NodeSelectors, ...Affinities.map(({ Selector }) => Selector)])
    checkSelector(selector);
}

function checkStrategy({ Budget, Recreate }: UpdateConfig): void {
  if (Budget === undefined) return;
  assertSpecCondition(Recreate !== true, "an update cannot have both Budget and Recreate");
  assertSpecCondition(
    Budget.MaxSurge + Budget.MaxUnavailable > 0,
    "MaxSurge and MaxUnavailable cannot both be 0",
  );
}

function checkContainers(task: TaskSpec): void {
  const containers = listContainers(task);
  for (const container of containers) {
    const { Name } = container;
    assertSpecCondition(
      Name !== undefined || containers.length === 1,
      "each container of a task needs a name",
    );
    assertSpecCondition(Name === undefined || NAME.test(Name), `invalid container name "${Name}"`);
    checkContainerOptions(container, task);
  }
  const containerNames = containers.map(({ Name = "" }) => Name);
  checkUniqueNames("container name", containerNames);
  for (const { Name, Background, Probes = {} } of task.InitContainers ?? [])
    assertSpecCondition(
      Background === true || Object.keys(Probes).length === 0,
      `init container ${Name} runs to completion, so it cannot have probes`,
    );
}

function checkVolumes({ Volumes = [] }: TaskSpec): void {
  const volumeNames = Volumes.map(({ Name }) => Name);
  checkUniqueNames("task volume", volumeNames);
  for (const { Name, Scratch, Files, Persistent, Nfs } of Volumes) {
    assertSpecCondition(NAME.test(Name), `invalid task volume name "${Name}"`);
    assertSpecCondition(
      countDefined(Scratch, Files, Persistent, Nfs) === 1,
      `task volume ${Name} needs one of Scratch, Files, Persistent and Nfs`,
    );
    for (const file of Files ?? []) checkFileSource(file);
  }
}

function checkSwap({ Resources = {} }: TaskSpec): void {
  const { SwapBytes, MemorySwappiness = 0, Limits } = Resources;
  assertSpecCondition((SwapBytes ?? 0) >= -1, "SwapBytes must be a size, or -1 for unlimited swap");
  assertSpecCondition(
    SwapBytes === undefined || (Limits?.MemoryBytes ?? 0) > 0,
    "SwapBytes requires a memory limit",
  );
  assertSpecCondition(
    MemorySwappiness >= -1 && MemorySwappiness <= MAX_SWAPPINESS,
    `MemorySwappiness must be between 0 and ${MAX_SWAPPINESS}, or -1 for the default`,
  );
}

function checkSelector(selector: LabelSelector): void {
  for (const { Key, Operator, Values = [] } of selector) {
    const what = `selector "${Key} ${Operator}"`;
    if (Operator === "in" || Operator === "not-in")
      assertSpecCondition(Values.length > 0, `${what} needs values`);
    else if (Operator === "exists" || Operator === "absent")
      assertSpecCondition(Values.length === 0, `${what} takes no values`);
    else assertSpecCondition(/^-?\d+$/.test(Values.join()), `${what} needs one integer`);
  }
}
