import { homedir } from "node:os";
import { resolve } from "node:path";
import { withDefaultTag } from "../../../lib/util/image-reference.ts";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";
import { normalizeCapabilities } from "../../../lib/util/linux-capabilities.ts";

import { omitEmpty } from "../service-spec.ts";
import type { StackService } from "./load.ts";
import {
  buildStackLabels,
  getClusterResourceName,
  isExternal,
  resolveComposeReference,
  toStringMap,
} from "./names.ts";
import {
  buildComposeMode,
  buildComposeResources,
  buildComposeRestartPolicy,
  buildComposeUpdateConfig,
} from "./policies.ts";
import type { ComposePort, ComposeService, ComposeVolume } from "./schema.ts";
import { createComposeError } from "./values.ts";

/** IDs of secrets and configs, keyed by their names in the cluster. */
export type SecretAndConfigIds = Readonly<
  Record<"secrets" | "configs", ReadonlyMap<string, string>>
>;

/**
 * Builds the spec of a stack's service, matching Docker's. Throws if the service references an
 * undefined resource.
 */
export function buildStackServiceSpec(
  stackService: StackService,
  ids: SecretAndConfigIds,
): JsonObject {
  const { name, key, service } = stackService;
  const { image = "", deploy = {} } = service;
  const { placement = {}, endpoint_mode: mode } = deploy;
  const ports = [...(service.ports ?? [])]
    .sort((a, b) => (a.published ?? 0) - (b.published ?? 0))
    .map(buildPortConfig);
  return {
    Name: `${name}_${key}`,
    Labels: { ...buildStackLabels(name, deploy.labels), "com.docker.stack.image": image },
    TaskTemplate: {
      ContainerSpec: buildContainerSpec(stackService, ids),
      ...omitEmpty({
        Resources: buildComposeResources(deploy.resources),
        RestartPolicy: buildComposeRestartPolicy(stackService),
        LogDriver:
          service.logging &&
          omitEmpty({
            Name: service.logging.driver,
            Options: toStringMap(service.logging.options ?? {}),
          }),
      }),
      Placement: omitEmpty({
        Constraints: [...(placement.constraints ?? [])],
        Preferences: (placement.preferences ?? []).map(({ spread = "" }) => ({
          Spread: { SpreadDescriptor: spread },
        })),
        MaxReplicas: placement.max_replicas_per_node,
      }),
      Networks: buildNetworkAttachments(stackService),
      ForceUpdate: 0,
    },
    Mode: buildComposeMode(stackService),
    ...omitEmpty({
      UpdateConfig: buildComposeUpdateConfig(deploy.update_config),
      RollbackConfig: buildComposeUpdateConfig(deploy.rollback_config),
    }),
    EndpointSpec: omitEmpty({ Mode: mode, Ports: ports }),
  };
}

function buildPortConfig({
  target = 0,
  published,
  protocol = "tcp",
  mode = "ingress",
}: ComposePort): JsonObject {
  return {
    Protocol: protocol,
    TargetPort: target,
    ...(published === undefined ? {} : { PublishedPort: published }),
    PublishMode: mode,
  };
}

function buildContainerSpec(stackService: StackService, ids: SecretAndConfigIds): JsonObject {
  const { service, name, stack, key } = stackService;
  if (service.image === undefined)
    throw createComposeError(
      stack.locate("services", key),
      "image is required: a stack can run only prebuilt images",
    );
  const { healthcheck } = service;
  return {
    Image: withDefaultTag(service.image),
    Labels: buildStackLabels(name, service.labels),
    ...(service.init === undefined ? {} : { Init: service.init }),
    ...omitEmpty({
      Command: service.entrypoint,
      Args: service.command,
      Env: Object.entries(service.environment ?? {})
        .map(([variable, value]) => (value === null ? variable : `${variable}=${value}`))
        .sort(),
      Hostname: service.hostname,
      Dir: service.working_dir,
      User: service.user,
      StopSignal: service.stop_signal,
      StopGracePeriod: service.stop_grace_period,
      TTY: service.tty,
      OpenStdin: service.stdin_open,
      ReadOnly: service.read_only,
      Isolation: service.isolation,
      Mounts: [
        ...(service.volumes ?? []).map((volume) => buildMount(stackService, volume)),
        ...(service.tmpfs ?? []).map(buildTmpfsMount),
      ],
      Hosts: Object.entries(service.extra_hosts ?? {}).map(
        ([host, address]) => `${address ?? ""} ${host}`,
      ),
      Secrets: buildFileReferences(stackService, "secrets", ids),
      Configs: buildFileReferences(stackService, "configs", ids),
      Sysctls: toStringMap(service.sysctls ?? {}),
      CapabilityAdd: normalizeCapabilities(service.cap_add ?? []),
      CapabilityDrop: normalizeCapabilities(service.cap_drop ?? []),
      Ulimits: Object.entries(service.ulimits ?? {})
        .map(([limit, { soft, hard }]) => ({ Name: limit, Soft: soft, Hard: hard }))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
      Healthcheck:
        healthcheck &&
        omitEmpty({
          Test: healthcheck.disable === true ? ["NONE"] : healthcheck.test,
          Interval: healthcheck.interval,
          Timeout: healthcheck.timeout,
          StartPeriod: healthcheck.start_period,
          Retries: healthcheck.retries,
        }),
    }),
    // Match Docker's defaults, so that redeploying the same file with either CLI does not restart
    // tasks.
    Privileges: { CredentialSpec: null, SELinuxContext: null },
    DNSConfig: omitEmpty({ Nameservers: service.dns, Search: service.dns_search }),
  };
}

/** Returns the keys of a service's networks, or `default` if it specifies none. */
export function getNetworkKeys({ networks = {} }: ComposeService): readonly string[] {
  const keys = Object.keys(networks);
  return keys.length === 0 ? ["default"] : keys;
}

function buildNetworkAttachments({ stack, name, key, service }: StackService): JsonValue {
  const attached = getNetworkKeys(service).map((network) => {
    const definition =
      network === "default"
        ? (stack.compose.networks?.["default"] ?? {})
        : resolveComposeReference(stack, key, "networks", network);
    const Target = getClusterResourceName(name, network, definition);
    // Docker's predefined networks do not support aliases.
    const isPredefined = isExternal(definition) && ["host", "bridge", "none"].includes(Target);
    return {
      Target,
      ...(isPredefined ? {} : { Aliases: [...(service.networks?.[network]?.aliases ?? []), key] }),
    };
  });
  return attached.sort((a, b) => (a.Target < b.Target ? -1 : 1));
}

function buildFileReferences(
  { stack, name, key, service }: StackService,
  section: "secrets" | "configs",
  ids: SecretAndConfigIds,
): readonly JsonObject[] {
  const what = section === "secrets" ? "Secret" : "Config";
  const files = (service[section] ?? []).map(
    ({ source = "", target = source, uid = "0", gid = "0", mode = 0o444 }) => {
      const named = getClusterResourceName(
        name,
        source,
        resolveComposeReference(stack, key, section, source),
      );
      const id = ids[section].get(named);
      if (id === undefined)
        throw createComposeError(
          stack.locate(section, source),
          `the cluster has no ${what.toLowerCase()} ${named}`,
        );
      return {
        named,
        file: {
          File: { Name: target, UID: uid, GID: gid, Mode: mode },
          [`${what}ID`]: id,
          [`${what}Name`]: named,
        },
      };
    },
  );
  return files.sort((a, b) => (a.named < b.named ? -1 : 1)).map(({ file }) => file);
}

function buildMount(
  { stack, name, key }: StackService,
  { type = "volume", source = "", target = "", ...volume }: ComposeVolume,
): JsonObject {
  const common = {
    Type: type,
    Target: target,
    ...omitEmpty({ ReadOnly: volume.read_only, Consistency: volume.consistency }),
  };
  switch (type) {
    case "bind":
      if (source === "")
        throw createComposeError(
          stack.locate("services", key, "volumes"),
          `the bind mount at ${target} needs a source`,
        );
      return {
        ...common,
        Source: resolve(stack.directory, source.replace(/^~(?=\/|$)/, homedir())),
        ...omitEmpty({ BindOptions: omitEmpty({ Propagation: volume.bind?.propagation }) }),
      };
    case "tmpfs":
      return {
        ...common,
        ...omitEmpty({
          TmpfsOptions: omitEmpty({ SizeBytes: volume.tmpfs?.size, Mode: volume.tmpfs?.mode }),
        }),
      };
    case "volume": {
      const NoCopy = volume.volume?.nocopy;
      if (source === "")
        return { ...common, ...omitEmpty({ VolumeOptions: omitEmpty({ NoCopy }) }) };
      const definition = resolveComposeReference(stack, key, "volumes", source);
      const own = isExternal(definition)
        ? {}
        : {
            Labels: buildStackLabels(name, definition.labels),
            DriverConfig: omitEmpty({
              Name: definition.driver,
              Options: toStringMap(definition.driver_opts ?? {}),
            }),
          };
      return {
        ...common,
        Source: getClusterResourceName(name, source, definition),
        ...omitEmpty({ VolumeOptions: omitEmpty({ NoCopy, ...own }) }),
      };
    }
  }
}

/** Builds a tmpfs mount from `PATH` or `PATH:OPTIONS`. The options are ignored. */
function buildTmpfsMount(path: string): JsonObject {
  return { Type: "tmpfs", Target: path.split(":")[0] ?? path };
}
