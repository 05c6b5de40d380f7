import { getOwnEntry, omitEmpty } from "../../../lib/util/objects.ts";
import {
  EXPOSED_PORTS_LABEL,
  isRestrictingRouteLabel,
  type PortConfig,
  parseOptionLabel,
  ROUTE_LABEL,
  type ServiceDependency,
  type ServiceSpec,
  STACK_SERVICE_LABEL,
  type TaskSpec,
} from "../../../model/workload/index.ts";
import { listDependencies } from "../project/dependencies.ts";
import { getKeyLocation } from "../schema/source-info.ts";
import { buildContainerSpec, buildInitContainers, getImageName } from "./container.ts";
import {
  getServiceName,
  type ServiceTranslationContext,
  STACK_IMAGE_LABEL,
  withProjectLabel,
} from "./context.ts";
import { buildNamespaceModes } from "./isolation.ts";
import { isDockerSocket, isLocalVolume } from "./mounts.ts";
import { buildNetworkAttachments } from "./networks.ts";
import {
  buildRestartPolicy,
  buildServiceMode,
  buildTaskResources,
  buildUpdateConfig,
} from "./policies.ts";
import { resolveRouteSecrets, type SecretAndConfigNames } from "./secrets-configs.ts";
import { getServiceLabels } from "./service-labels.ts";
import { buildSharedNetwork, isSidecar, listSidecars } from "./sidecars.ts";

const PORTS_PER_STEP = 256;

const CONDITIONS = {
  service_started: "started",
  service_healthy: "ready",
  service_completed_successfully: "completed",
} as const;

/** Matches the labels that Kvorum reads from a service, and not from its containers. */
const SERVICE_LABEL =
  /^kvorum\.(autoscale|placement|publish|rebalance|restart-grace|route|schedule|update)(\.|$)/;

/** Translates a service. `scale` overrides its number of replicas. Rejects with `ComposeError`. */
export async function buildServiceSpec(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
  scale: number | undefined,
): Promise<ServiceSpec> {
  const { project, key, service } = context;
  const { deploy = {} } = service;
  const isCompose = project.dialect === "compose";
  const task = await buildTaskSpec(context, names);
  const ports = await project.files.run(buildPorts(context));
  warnAboutMisplacedLabels(context);
  const Mode = buildServiceMode(context, scale);
  const isJob = Mode.ReplicatedJob !== undefined || Mode.GlobalJob !== undefined;
  // Two tasks of a sidecar would compete for its ports, and an owner may need its sidecars to be
  // healthy.
  const sharesNetwork =
    isSidecar(context) || listSidecars(context, project.document.services).length > 0;
  const order =
    isCompose && !isJob && !sharesNetwork && canOverlap(task, ports) ? "start-first" : "stop-first";
  return {
    Name: getServiceName(project, key),
    Labels: {
      ...withProjectLabel(project, getServiceLabels(context)),
      ...resolveRouteSecrets(context, names),
      [STACK_IMAGE_LABEL]: getImageName(project, key, service),
      ...(isCompose ? { [STACK_SERVICE_LABEL]: key } : {}),
      ...omitEmpty({ [EXPOSED_PORTS_LABEL]: isSidecar(context) ? "" : service.expose?.join(",") }),
    },
    TaskTemplate: task,
    Mode,
    EndpointSpec: omitEmpty({ Mode: deploy.endpoint_mode, Ports: ports }),
    ...omitEmpty({
      UpdateConfig: buildUpdateConfig(deploy.update_config, order),
      RollbackConfig: buildUpdateConfig(deploy.rollback_config, order),
      DependsOn: buildDependencies(context),
    }),
  };
}

function warnAboutMisplacedLabels(context: ServiceTranslationContext): void {
  const { service, diagnostics } = context;
  const applied = getServiceLabels(context);
  const route = service.labels?.[ROUTE_LABEL];
  const hasInvalidRoute = !!route && "error" in (parseOptionLabel(ROUTE_LABEL, route) ?? {});
  for (const [name, text] of Object.entries(service.labels ?? {})) {
    if (applied[name] !== undefined) continue;
    const at = getKeyLocation(service, "labels");
    const parsed = name.startsWith(ROUTE_LABEL) ? parseOptionLabel(name, text) : undefined;
    if (ROUTE_LABEL in applied && isRestrictingRouteLabel(name))
      diagnostics.warn(at, `${name} has an invalid name or value, so the route stays closed`);
    else if (parsed !== undefined && "error" in parsed)
      diagnostics.warn(at, `${name} is ignored: ${parsed.error}`);
    else if (hasInvalidRoute && name.startsWith(ROUTE_LABEL))
      diagnostics.warn(at, `${name} has no effect until ${ROUTE_LABEL} is valid`);
    else if (SERVICE_LABEL.test(name))
      diagnostics.warn(at, `${name} has no effect on a container: move it to deploy.labels`);
  }
}

async function buildTaskSpec(
  context: ServiceTranslationContext,
  names: SecretAndConfigNames,
): Promise<TaskSpec> {
  const { logging, deploy: { placement = {} } = {} } = context.service;
  const container = await buildContainerSpec(context, names);
  const initContainers = buildInitContainers(context, container);
  return {
    ContainerSpec: initContainers.length === 0 ? container : { ...container, Name: "main" },
    ...omitEmpty({
      InitContainers: initContainers,
      Resources: buildTaskResources(context),
      RestartPolicy: buildRestartPolicy(context),
      LogDriver: logging && omitEmpty({ Name: logging.driver, Options: logging.options }),
    }),
    Placement: omitEmpty({
      Constraints: placement.constraints,
      Preferences: placement.preferences?.map(({ spread = "" }) => ({
        Spread: { SpreadDescriptor: spread },
      })),
      MaxReplicas: placement.max_replicas_per_node,
    }),
    Networks: buildNetworkAttachments(context),
    ...buildNamespaceModes(context),
    ...buildSharedNetwork(context),
    ForceUpdate: 0,
  };
}

/** Returns the ports to publish. The owner of a network also publishes those of its sidecars. */
function* buildPorts(context: ServiceTranslationContext): Generator<void, PortConfig[]> {
  const { service, diagnostics } = context;
  if (isSidecar(context)) return [];
  const ports = [service, ...listSidecars(context)].flatMap((one) => one.ports ?? []);
  if (service.network_mode === "none" && ports.length > 0) {
    diagnostics.warn(getKeyLocation(service, "ports"), "ignored: network_mode is none");
    return [];
  }
  const sorted = ports.toSorted((a, b) => (a.published ?? 0) - (b.published ?? 0));
  const configs: PortConfig[] = [];
  for (const { name, target, published, protocol, mode, host_ip: address } of sorted) {
    if (configs.length % PORTS_PER_STEP === 0) yield;
    configs.push({
      Protocol: protocol,
      TargetPort: target,
      PublishMode: mode,
      ...omitEmpty({
        Name: name,
        PublishedPort: published,
        HostIp: address === "0.0.0.0" ? undefined : address,
      }),
    });
  }
  return configs;
}

function buildDependencies({ project, service }: ServiceTranslationContext): ServiceDependency[] {
  return listDependencies(service, project.dialect)
    .filter(({ key }) => getOwnEntry(project.document.services, key) !== undefined)
    .map(({ key, condition, isRequired }) => ({
      Service: getServiceName(project, key),
      Condition: CONDITIONS[condition],
      ...omitEmpty({ Optional: !isRequired }),
    }));
}

/**
 * Reports whether a replacement task can start before the old task stops. This requires that the
 * two tasks do not write the same data and do not compete for a port, a device or a per-node
 * replica limit.
 */
function canOverlap(task: TaskSpec, ports: readonly PortConfig[]): boolean {
  const { Mounts = [], Devices = [] } = task.ContainerSpec ?? {};
  const writesData = Mounts.some(
    (mount) =>
      isLocalVolume(mount) || (mount.Source && !mount.ReadOnly && !isDockerSocket(mount.Source)),
  );
  return !(
    writesData ||
    Devices.length > 0 ||
    ports.some(({ PublishMode }) => PublishMode === "host") ||
    task.Networks?.some(({ Target }) => Target === "host") ||
    task.Placement?.MaxReplicas ||
    task.Resources?.Reservations?.GenericResources
  );
}
