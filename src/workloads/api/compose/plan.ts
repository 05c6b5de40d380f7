// Turns a translated project and the state of a cluster into one `ApplyRequest`. Performs no I/O.

import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { omitEmpty } from "../../../lib/util/objects.ts";
import {
  ANONYMOUS_VOLUMES_LABEL,
  type ApplyRequest,
  type ControlFailure,
  findDeliveredFiles,
  findNewlySharedData,
  getApplyBasis,
  getServiceView,
  getVolumeLocalName,
  isMountExempt,
  isOneOff,
  listBackupWarnings,
  type NamespaceContents,
  type ObjectOwner,
  type ObjectRemovalRequest,
  ONE_OFF_LABEL,
  type Platform,
  parseDeliveredImage,
  parseVolumeRenewal,
  ROUTE_LABEL,
  ROUTE_SECRET_LABELS,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type ServiceSpec,
  STACK_SERVICE_LABEL,
  type TaskSpec,
  type VolumeSpec,
} from "../../../model/workload/index.ts";
import { listContainerBackupWarnings } from "./backup-warnings.ts";
import {
  type ComposeError,
  createComposeError,
  type Diagnostic,
  DiagnosticCollector,
} from "./diagnostics.ts";
import { keepRouteIfInvalid } from "./invalid-route.ts";
import {
  dropUnstartedDependencies,
  getForceUpdate,
  isTargeted,
  keepDeployedSpec,
  type LifecycleOptions,
} from "./lifecycle.ts";
import { UNKNOWN_SOURCE_LOCATION } from "./project/files.ts";
import { getKeyLocation } from "./schema/source-info.ts";
import { isTaskLive } from "./status.ts";
import { getServiceName, STACK_NAMESPACE_LABEL, withProjectLabel } from "./translate/context.ts";
import { isDockerSocket, isLocalVolume, isProjectMount } from "./translate/mounts.ts";
import type { TranslatedProject, TranslatedService } from "./translate/project.ts";

/** The ports of SSH, SMTP, DNS and mail submission. */
const ADDRESS_FILTERING_PORTS = [22, 25, 53, 465, 587];

/** Container label that changes whenever an image without a digest is rebuilt. */
export const IMAGE_ID_LABEL = "com.docker.stack.image-id";

export interface ResolvedImage {
  /** The image, with a digest if a registry has it. */
  readonly reference: string;
  /** The image's ID, if it exists only in the engine of the local node. */
  readonly localId?: string;
  /** Whether the current command has built the image. */
  readonly isJustBuilt?: boolean;
  /** The platforms of the nodes that can run a delivered image. */
  readonly platforms?: readonly Platform[];
  /** Credentials in the format of `X-Registry-Auth`. */
  readonly registryAuth?: string | undefined;
}

export interface ComposeUpOptions extends LifecycleOptions {
  /**
   * Resolved images by service key. A service without an entry uses the image reference from the
   * Compose file.
   */
  readonly images?: ReadonlyMap<string, ResolvedImage>;
  /** The node that has the project's directory and its built images. */
  readonly localNode?: { readonly id: string; readonly name: string };
  readonly nodeCount?: number;
  /** If set, the named services get new anonymous volumes. The value must be a new one. */
  readonly volumeRenewal?: string | undefined;
  readonly removesOrphans?: boolean;
  /** Set for `compose run`, whose single task loses nothing by being pinned to the local node. */
  readonly isOneOff?: boolean;
}

export interface ComposePlan {
  readonly request: ApplyRequest;
  readonly warnings: readonly Diagnostic[];
}

export function getProjectOwner(name: string): ObjectOwner {
  return { FrontEnd: "compose", Kind: "project", Name: name };
}

/** Plans `compose up`. */
export function planComposeUp(workload: TranslatedProject, options: ComposeUpOptions): ComposePlan {
  const { project } = workload;
  const { current, recreate = "changed" } = options;
  const diagnostics = new DiagnosticCollector();
  const placementDiagnostics = options.isOneOff ? undefined : diagnostics;
  const rows = new Map(current.services.map((row) => [row.spec.Name, row]));
  const volumes = new Map<string, VolumeSpec>();
  const services = workload.services.map((translated): ServiceSpec => {
    const row = rows.get(translated.spec.Name);
    if (row !== undefined && recreate === "never")
      return keepDeployedSpec(translated, row, options);
    const own = listVolumes(workload, translated.spec, row);
    for (const volume of own) {
      for (const warning of volumes.has(volume.Name)
        ? []
        : listBackupWarnings("volume", volume.Labels))
        diagnostics.warn(
          getKeyLocation(translated.service, "volumes"),
          `${volume.Name}: ${warning}`,
        );
      volumes.set(volume.Name, keepExistingVolume(volume, translated, current, diagnostics));
    }
    const spec = withImage(translated.spec, options.images?.get(translated.key), row);
    for (const warning of listContainerBackupWarnings(spec.TaskTemplate.ContainerSpec ?? {}, own))
      diagnostics.warn(getKeyLocation(translated.service, "volumes"), warning);
    const TaskTemplate: TaskSpec = {
      ...spec.TaskTemplate,
      ...withAnonymousVolumes(
        spec,
        row,
        isTargeted(translated.key, options) ? options : { current },
      ),
      ...buildLocalPlacement(workload, { ...translated, spec }, options, placementDiagnostics),
      ...omitEmpty({
        Volumes: own.map(({ Name }, index) => ({ Name: `volume-${index}`, Persistent: { Name } })),
      }),
      ForceUpdate: getForceUpdate(translated.key, row, options),
    };
    warnAboutLocalProvider(translated, options, diagnostics);
    warnAboutClientAddress(translated, diagnostics);
    const Labels = {
      ...withoutDormantRoute(translated, row, diagnostics),
      ...keepRouteIfInvalid(translated, row, diagnostics),
    };
    return { ...spec, Labels, TaskTemplate };
  });
  const defined = new Set(
    Object.keys(project.allServices).map((key) => getServiceName(project, key)),
  );
  // A job of `compose run` is an orphan only if it has ended and the leader will not remove it.
  const isActiveOneOff = ({ id, spec }: ServiceRow): boolean =>
    spec.Labels[ONE_OFF_LABEL] === "remove" ||
    (isOneOff(spec) && current.tasks.some((task) => task.serviceId === id && isTaskLive(task)));
  const orphans = [...rows.values()]
    .filter((row) => !defined.has(row.spec.Name) && !isActiveOneOff(row))
    .map(({ spec }) => spec.Name);
  const ignoresOrphans = isIgnoringOrphans(workload);
  if (orphans.length > 0 && !options.removesOrphans && !ignoresOrphans)
    diagnostics.warn(
      UNKNOWN_SOURCE_LOCATION,
      `the files no longer define ${orphans.join(", ")}; remove them with ${project.files.host.isUpload ? "the option to remove orphans" : "--remove-orphans"}`,
    );
  const untouched = current.services
    .map(({ spec }) => spec)
    .filter((spec) => defined.has(spec.Name) && !spec.Suspended)
    .filter((spec) => !services.some(({ Name }) => Name === spec.Name));
  warnAboutUnpairedSidecars(services, untouched, diagnostics);
  const getsSecondWriter = (name: string): boolean => {
    const orphan = rows.get(name);
    return services.some(
      (spec) => orphan && findNewlySharedData(spec, rows.get(spec.Name), orphan),
    );
  };
  const request = {
    namespace: project.name,
    owner: getProjectOwner(project.name),
    ...toSpecs(workload),
    services: services.map((spec) => dropUnstartedDependencies(spec, workload, current)),
    volumes: [...volumes.values()],
    ...(!ignoresOrphans &&
      !options.removesOrphans &&
      omitEmpty({ orphans: orphans.filter(getsSecondWriter) })),
    remove: options.removesOrphans
      ? orphans.map((name) => ({ kind: "service" as const, name }))
      : [],
  };
  return { request, warnings: diagnostics.list() };
}

function isIgnoringOrphans({ project }: TranslatedProject): boolean {
  return /^(1|true)$/i.test(project.variables["COMPOSE_IGNORE_ORPHANS"] ?? "");
}

/** Returns the value with which the leader detects orphans that appeared after `contents`. */
export function getDeploymentBasis(
  workload: TranslatedProject,
  contents: NamespaceContents,
): string | undefined {
  return isIgnoringOrphans(workload) ? undefined : getApplyBasis(contents.services);
}

/** Plans `stack deploy`. `prunedServices` are the names of the services to remove. */
export function planStackDeploy(
  workload: TranslatedProject,
  images: ReadonlyMap<string, ResolvedImage>,
  prunedServices: readonly string[],
): ApplyRequest {
  return {
    ...toSpecs(workload),
    services: workload.services.map(({ key, spec }) => withImage(spec, images.get(key))),
    remove: prunedServices.map((name) => ({ kind: "service", name })),
  };
}

function toSpecs({ networks, secrets, configs }: TranslatedProject): ApplyRequest {
  return {
    networks: networks.map(({ spec }) => spec),
    secrets: secrets.map(({ spec }) => spec),
    configs: configs.map(({ spec }) => spec),
  };
}

function withImage(
  spec: ServiceSpec,
  image: ResolvedImage | undefined,
  row?: ServiceRow,
): ServiceSpec {
  if (image === undefined) return spec;
  const { ContainerSpec: main = {}, InitContainers = [] } = spec.TaskTemplate;
  const { reference, localId, registryAuth } = image;
  const isDelivered = parseDeliveredImage(reference) !== undefined;
  const Platforms = image.platforms ?? row?.spec.TaskTemplate.Placement?.Platforms ?? [];
  const change = {
    Image: reference,
    ...(isDelivered && { PullPolicy: "never" as const }),
    ...(registryAuth === undefined ? {} : { PullOptions: { RegistryAuth: registryAuth } }),
    ...(localId === undefined
      ? {}
      : { PullPolicy: "never" as const, Labels: { ...main.Labels, [IMAGE_ID_LABEL]: localId } }),
  };
  const inits = InitContainers.map((init) =>
    init.Image === main.Image ? { ...init, ...change } : init,
  );
  const containers = {
    ContainerSpec: { ...main, ...change },
    ...omitEmpty({ InitContainers: inits }),
    ...(isDelivered && { Placement: { ...spec.TaskTemplate.Placement, Platforms } }),
  };
  return { ...spec, TaskTemplate: { ...spec.TaskTemplate, ...containers } };
}

/**
 * Returns the cluster volume specs for a service's mounts. A cluster volume pins every service that
 * mounts it to the node that stores its data. Global services are skipped, because they have a
 * separate volume on each node.
 */
function listVolumes(
  { project }: TranslatedProject,
  spec: ServiceSpec,
  row: ServiceRow | undefined,
): VolumeSpec[] {
  const { isGlobal, options } = getServiceView(spec);
  // Earlier releases missed spellings such as `Cache`. Unpinning such a service would restart it.
  const label = spec.Labels[SERVICE_OPTION_LABELS.volumes];
  const staysPinned = label !== options.volumes && row?.spec.TaskTemplate.Volumes !== undefined;
  if (isGlobal) return [];
  const mounts = (spec.TaskTemplate.ContainerSpec?.Mounts ?? [])
    .filter((mount) => isLocalVolume(mount) && (staysPinned || !isMountExempt(spec.Labels, mount)))
    // Skip external volumes, which do not have the project label.
    .filter((mount) => mount.VolumeOptions?.Labels?.[STACK_NAMESPACE_LABEL]);
  const bySource = new Map(mounts.map((mount) => [mount.Source ?? "", mount]));
  return [...bySource].map(([name, { VolumeOptions }]) => ({
    Name: name,
    LocalName: name,
    Labels: withProjectLabel(project, VolumeOptions?.Labels),
    ...omitEmpty({ Driver: VolumeOptions?.DriverConfig }),
  }));
}

/**
 * Returns the volume spec to apply. A volume's driver is immutable, so if the volume exists with a
 * different driver, warns and returns the existing spec.
 */
function keepExistingVolume(
  volume: VolumeSpec,
  { service }: TranslatedService,
  current: NamespaceContents,
  diagnostics: DiagnosticCollector,
): VolumeSpec {
  const existing = current.volumes.find(({ spec }) => spec.Name === volume.Name)?.spec;
  if (existing === undefined || deepEqual(existing.Driver, volume.Driver)) return volume;
  diagnostics.warn(
    getKeyLocation(service, "volumes"),
    `the volume ${volume.Name} keeps its earlier driver and options; delete it with down -v to change them`,
  );
  return existing;
}

/** Keeps the label that selects a service's anonymous volumes, or changes it to renew them. */
function withAnonymousVolumes(
  { Name, TaskTemplate: { ContainerSpec: main = {} } }: ServiceSpec,
  row: ServiceRow | undefined,
  { volumeRenewal, current }: ComposeUpOptions,
): Pick<TaskSpec, "ContainerSpec"> {
  const stored = row?.spec.TaskTemplate.ContainerSpec?.Labels?.[ANONYMOUS_VOLUMES_LABEL];
  const value = volumeRenewal ?? (row === undefined ? findLastRenewal(Name, current) : stored);
  if (value === undefined) return {};
  return {
    ContainerSpec: { ...main, Labels: { ...main.Labels, [ANONYMOUS_VOLUMES_LABEL]: value } },
  };
}

/** Returns the label that selects the newest anonymous volumes of a removed service. */
function findLastRenewal(name: string, { volumes }: NamespaceContents): string | undefined {
  return volumes
    .filter(({ service }) => service === name)
    .sort((a, b) => b.createIndex - a.createIndex)
    .map((row) => parseVolumeRenewal(name, getVolumeLocalName(row)))
    .find((renewal) => renewal !== undefined);
}

/**
 * Returns a service's labels, without a route that is already deployed as an ineffective container
 * label. Earlier releases ignored it there, and an upgrade must not make a private service public.
 */
function withoutDormantRoute(
  { service, spec }: TranslatedService,
  row: ServiceRow | undefined,
  diagnostics: DiagnosticCollector,
): ServiceSpec["Labels"] {
  const { [ROUTE_LABEL]: route, ...others } = spec.Labels;
  const isDormant =
    route !== undefined &&
    service.deploy?.labels?.[ROUTE_LABEL] === undefined &&
    row?.spec.Labels[ROUTE_LABEL] === undefined &&
    row?.spec.TaskTemplate.ContainerSpec?.Labels?.[ROUTE_LABEL] === route;
  if (!isDormant) return spec.Labels;
  diagnostics.warn(
    getKeyLocation(service, "labels"),
    `${ROUTE_LABEL} had no effect here when the service was deployed, so the route stays closed; move it to deploy.labels to open it`,
  );
  return others;
}

/** Pins a service to the node that has its image, or its data or files in the project's directory. */
function buildLocalPlacement(
  { project }: TranslatedProject,
  { key, service, spec, pinReason }: TranslatedService,
  { images, localNode, nodeCount = 1, current }: ComposeUpOptions,
  diagnostics: DiagnosticCollector | undefined,
): Pick<TaskSpec, "Placement"> {
  if (localNode === undefined) return {};
  const { Placement = {}, ContainerSpec = {} } = spec.TaskTemplate;
  const { Constraints = [] } = Placement;
  const projectMount = ContainerSpec.Mounts?.find(
    (mount) => isProjectMount(project, mount) && !findDeliveredFiles(ContainerSpec, mount),
  );
  const hasLocalImage = images?.get(key)?.localId !== undefined;
  const { binding } =
    current.volumes.find(
      ({ spec: { HostPath }, binding }) =>
        binding?.nodeId &&
        HostPath &&
        ContainerSpec.Mounts?.some(({ Source }) => Source === HostPath),
    ) ?? {};
  const node =
    binding && !hasLocalImage ? { id: binding.nodeId, name: binding.hostname } : localNode;
  const effect = `so placement constraints pin the service to ${node.name}`;
  if (hasLocalImage)
    diagnostics?.warn(
      getKeyLocation(service, "build"),
      `the image is in no registry, ${effect}; to spread it, run up --force-recreate ${key}`,
    );
  else if (projectMount !== undefined && nodeCount > 1 && Constraints.length === 0)
    diagnostics?.warn(
      getKeyLocation(service, "volumes"),
      `${projectMount.Source} is in the project's directory, ${effect}; ${pinReason ?? "use configs, or set constraints"}`,
    );
  else return {};
  return { Placement: { ...Placement, Constraints: [...Constraints, `node.id==${node.id}`] } };
}

/**
 * Warns about Traefik's Docker provider, which lists the containers of only one engine, and about
 * the container labels that only this provider reads.
 */
function warnAboutLocalProvider(
  { service, spec }: TranslatedService,
  { nodeCount = 1 }: ComposeUpOptions,
  diagnostics: DiagnosticCollector,
): void {
  const { Args = [], Mounts = [], Labels = {} } = spec.TaskTemplate.ContainerSpec ?? {};
  const usesProvider = Args.some((arg) => /^--providers\.docker(=true)?$/i.test(arg));
  if (nodeCount > 1 && usesProvider && Mounts.some(({ Source }) => isDockerSocket(Source)))
    diagnostics.warn(
      getKeyLocation(service, "command"),
      "--providers.docker finds only the containers on its own node; use --providers.swarm and deploy.labels",
    );
  const isRouted = (labels: object): boolean =>
    Object.keys(labels).some((key) => /^traefik\.(http|tcp|udp)\./.test(key));
  if (
    nodeCount > 1 &&
    (isRouted(Labels) || Labels["traefik.enable"] === "true") &&
    !isRouted(spec.Labels)
  )
    diagnostics.warn(
      getKeyLocation(service, "labels"),
      "Traefik sees these labels only on its own node; move them to deploy.labels and use --providers.swarm",
    );
}

/**
 * Warns if a deployment leaves a sidecar with more or fewer replicas than the owner of its network.
 * The suggested command names all of them, because `scale` resets a dependency to its file's count.
 */
function warnAboutUnpairedSidecars(
  deployed: readonly ServiceSpec[],
  untouched: readonly ServiceSpec[],
  diagnostics: DiagnosticCollector,
): void {
  const getCount = ({ Mode }: ServiceSpec): number =>
    Mode.Replicated === undefined ? 0 : (Mode.Replicated.Replicas ?? 1);
  const getKey = ({ Labels, Name }: ServiceSpec): string => Labels[STACK_SERVICE_LABEL] ?? Name;
  const all = [...deployed, ...untouched].filter((spec) => getCount(spec) > 0);
  for (const owner of all) {
    const sidecars = all.filter((one) => one.TaskTemplate.NetworkOwner?.Service === owner.Name);
    const group = [owner, ...sidecars];
    if (!group.some((spec) => deployed.includes(spec))) continue;
    const wanted = Math.max(...group.map(getCount));
    const scales = group.map((spec) => `${getKey(spec)}=${wanted}`).join(" ");
    for (const sidecar of sidecars.filter((one) => getCount(one) !== getCount(owner))) {
      const effect =
        getCount(sidecar) < getCount(owner)
          ? "so some connections to the sidecar will be refused"
          : "so its replicas will compete for the same ports";
      diagnostics.warn(
        UNKNOWN_SOURCE_LOCATION,
        `the sidecar ${getKey(sidecar)} is scaled to ${getCount(sidecar)} and ${getKey(owner)} to ${getCount(owner)}, ${effect}; run kvorum compose scale ${scales}, or set equal deploy.replicas`,
      );
    }
  }
}

/** Warns about proxied ports of protocols whose servers commonly filter by the client's address. */
function warnAboutClientAddress(
  { service, spec }: TranslatedService,
  diagnostics: DiagnosticCollector,
): void {
  const port = spec.EndpointSpec?.Ports?.find(
    ({ PublishMode, TargetPort = 0 }) =>
      PublishMode !== "host" && ADDRESS_FILTERING_PORTS.includes(TargetPort),
  );
  if (
    port !== undefined &&
    !Object.keys(spec.Labels).some((key) => /^kvorum\.publish\.(local|proxy-protocol)$/.test(key))
  )
    diagnostics.warn(
      getKeyLocation(service, "ports"),
      `port ${port.TargetPort} sees a node's address as the client; set mode: host to keep the client's`,
    );
}

/**
 * Plans the removal of the secrets, configs and networks that the project no longer uses. Objects
 * that a rollback would need are retained.
 */
export function planCleanup(name: string, current: NamespaceContents): ApplyRequest {
  const specs = current.services.flatMap((row) => [row.spec, ...listRollbackSpecs(row)]);
  // A replica of an unfinished update is replaced with its own spec.
  const wanted = current.tasks.filter(
    ({ nodeId, desiredState }) => nodeId !== "" && ["ready", "running"].includes(desiredState),
  );
  const tasks = [
    ...specs.map(({ TaskTemplate }) => TaskTemplate),
    ...wanted.map(({ spec }) => spec),
  ];
  const labeled = new Set(
    specs.flatMap(({ Labels }) => ROUTE_SECRET_LABELS.map((label) => Labels[label])),
  );
  const used = new Set(
    tasks.flatMap(({ ContainerSpec: { Secrets = [], Configs = [] } = {}, Networks = [] }) => [
      ...Secrets.map(({ SecretID }) => SecretID),
      ...Configs.map(({ ConfigID }) => ConfigID),
      ...Networks.map(({ Target }) => Target),
    ]),
  );
  const remove = listRemovals(
    name,
    current,
    ["secret", "config", "network"],
    ({ id, spec }) => !used.has(id) && !labeled.has(spec.Name),
  );
  return { namespace: name, owner: getProjectOwner(name), remove };
}

/**
 * Returns the specs that a rollback can restore: the previous one and the last healthy one. An
 * automatic rollback restores the oldest version if none was healthy.
 */
function listRollbackSpecs({ spec, previousSpec, versions }: ServiceRow): ServiceSpec[] {
  const oldest = spec.UpdateConfig?.FailureAction === "rollback" ? versions.at(-1) : undefined;
  const healthy = versions.filter(({ unhealthy }) => unhealthy !== true);
  // A version that was replaced in its monitor period can still fail.
  const fallback = healthy.find(({ monitoredUntil }) => monitoredUntil === undefined) ?? oldest;
  return [previousSpec, healthy[0]?.spec, fallback?.spec].filter((each) => each !== undefined);
}

export interface ComposeDownOptions {
  /** Names of the services to remove. If absent, the whole project is removed. */
  readonly services?: readonly string[] | undefined;
  readonly removesVolumes?: boolean;
}

/** Plans `compose down`. */
export function planComposeDown(
  name: string,
  current: NamespaceContents,
  options: ComposeDownOptions,
): ApplyRequest {
  const isRemoved = ({ spec }: OwnedRow): boolean => options.services?.includes(spec.Name) ?? true;
  const volumesOfRemoved = current.services
    .filter(isRemoved)
    .flatMap(({ spec }) => spec.TaskTemplate.Volumes ?? [])
    .map(({ Persistent }) => Persistent?.Name);
  const isWhole = options.services === undefined;
  const remove = [
    ...listRemovals(name, current, ["service"], isRemoved),
    ...listRemovals(name, current, ["secret", "config", "network"], () => isWhole),
    ...listRemovals(
      name,
      current,
      options.removesVolumes ? ["volume"] : [],
      ({ spec, service = "" }) =>
        isWhole ||
        volumesOfRemoved.includes(spec.Name) ||
        options.services?.includes(service) === true,
    ),
    ...(options.removesVolumes ? listUnpinnedRemovals(name, current, isRemoved) : []),
  ];
  return { namespace: name, owner: getProjectOwner(name), remove };
}

/** Lists the removed services' named volumes that have no record, because they pin no task. */
function listUnpinnedRemovals(
  project: string,
  { services, volumes }: NamespaceContents,
  isRemoved: (row: OwnedRow) => boolean,
): ObjectRemovalRequest[] {
  const names = services
    .filter((row) => isProjectObject(project, row) && isRemoved(row))
    .flatMap(({ spec }) => {
      const { Mounts = [] } = spec.TaskTemplate.ContainerSpec ?? {};
      return Mounts.filter((mount) => isLocalVolume(mount) && isMountExempt(spec.Labels, mount));
    })
    // External volumes do not have the project label.
    .filter((mount) => mount.VolumeOptions?.Labels?.[STACK_NAMESPACE_LABEL])
    .flatMap(({ Source }) => Source || [])
    .filter((name) => !volumes.some(({ spec }) => spec.Name === name));
  return [...new Set(names)].map((name) => ({ kind: "volume", name, ifUnused: true }));
}

interface OwnedRow {
  /** See `VolumeRow.service`. */
  readonly service?: string;
  readonly id: string;
  readonly spec: { readonly Name: string; readonly Owner?: ObjectOwner };
}

/**
 * Reports whether the named Compose project owns an object. The namespace alone is not enough,
 * because a Kubernetes namespace can have the same name as the project.
 */
export function isProjectObject(name: string, { spec: { Owner } }: OwnedRow): boolean {
  return Owner?.FrontEnd === "compose" && Owner.Name === name;
}

function listRemovals(
  name: string,
  current: NamespaceContents,
  kinds: readonly ObjectRemovalRequest["kind"][],
  predicate: (row: OwnedRow) => boolean,
): ObjectRemovalRequest[] {
  return kinds.flatMap((kind) => {
    const rows: readonly OwnedRow[] = current[`${kind}s`];
    return rows
      .filter((row) => isProjectObject(name, row) && predicate(row))
      .map(({ spec }) => ({ kind, name: spec.Name, ifUnused: kind !== "service" }));
  });
}

/** Converts the leader's rejection to an error at the line that defines the rejected object. */
export function toLocatedComposeError(
  workload: TranslatedProject,
  { message, object }: ControlFailure,
): ComposeError {
  const { services, networks, secrets, configs } = workload;
  const byKind = {
    service: services,
    network: networks,
    secret: secrets,
    config: configs,
    volume: [],
    route: [],
  };
  const definitions = object === undefined ? [] : byKind[object.kind];
  const found = definitions.find(({ spec }) => spec.Name === object?.name);
  return createComposeError(
    found?.at ?? { ...UNKNOWN_SOURCE_LOCATION, path: object?.name ?? "" },
    message,
  );
}
