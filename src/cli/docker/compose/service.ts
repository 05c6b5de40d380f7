import { homedir } from "node:os";
import { resolve } from "node:path";
import type { JsonObject, JsonValue } from "../../../lib/util/json.ts";

import { capabilities, said, taggedImage } from "../service-spec.ts";
import type { ServiceOfStack } from "./load.ts";
import { clusterName, isExternal, referred, stackLabels, texts } from "./names.ts";
import { modeOf, resourcesOf, restartPolicyOf, updateConfigOf } from "./policies.ts";
import type { ComposePort, ComposeService, ComposeVolume } from "./schema.ts";
import { composeFault } from "./values.ts";

/** Ids of secrets and configs by their names in the cluster. */
export type FileIds = Readonly<Record<"secrets" | "configs", ReadonlyMap<string, string>>>;

/** The specification of a service of a stack, as docker makes it. Throws for what it refers to and is not there. */
export function serviceOfStack(given: ServiceOfStack, ids: FileIds): JsonObject {
  const { name, key, service } = given;
  const { image = "", deploy = {} } = service;
  const { placement = {}, endpoint_mode: mode } = deploy;
  const ports = [...(service.ports ?? [])].sort((a, b) => (a.published ?? 0) - (b.published ?? 0)).map(portOf);
  return {
    Name: `${name}_${key}`,
    Labels: { ...stackLabels(name, deploy.labels), "com.docker.stack.image": image },
    TaskTemplate: {
      ContainerSpec: containerOf(given, ids),
      ...said({
        Resources: resourcesOf(deploy.resources),
        RestartPolicy: restartPolicyOf(given),
        LogDriver: service.logging && said({ Name: service.logging.driver, Options: texts(service.logging.options ?? {}) }),
      }),
      Placement: said({
        Constraints: [...(placement.constraints ?? [])],
        Preferences: (placement.preferences ?? []).map(({ spread = "" }) => ({ Spread: { SpreadDescriptor: spread } })),
        MaxReplicas: placement.max_replicas_per_node,
      }),
      Networks: networksOf(given),
      ForceUpdate: 0,
    },
    Mode: modeOf(given),
    ...said({ UpdateConfig: updateConfigOf(deploy.update_config), RollbackConfig: updateConfigOf(deploy.rollback_config) }),
    EndpointSpec: said({ Mode: mode, Ports: ports }),
  };
}

function portOf({ target = 0, published, protocol = "tcp", mode = "ingress" }: ComposePort): JsonObject {
  return { Protocol: protocol, TargetPort: target, ...(published === undefined ? {} : { PublishedPort: published }), PublishMode: mode };
}

function containerOf(given: ServiceOfStack, ids: FileIds): JsonObject {
  const { service, name, stack, key } = given;
  if (service.image === undefined) throw composeFault(stack.placeOf("services", key), "image is missing: a stack runs images that are built already");
  const { healthcheck } = service;
  return {
    Image: taggedImage(service.image),
    Labels: stackLabels(name, service.labels),
    ...(service.init === undefined ? {} : { Init: service.init }),
    ...said({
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
      Mounts: [...(service.volumes ?? []).map((volume) => mountOf(given, volume)), ...(service.tmpfs ?? []).map(temporary)],
      Hosts: Object.entries(service.extra_hosts ?? {}).map(([host, address]) => `${address ?? ""} ${host}`),
      Secrets: filesOf(given, "secrets", ids),
      Configs: filesOf(given, "configs", ids),
      Sysctls: texts(service.sysctls ?? {}),
      CapabilityAdd: capabilities(service.cap_add ?? []),
      CapabilityDrop: capabilities(service.cap_drop ?? []),
      Ulimits: Object.entries(service.ulimits ?? {})
        .map(([limit, { soft, hard }]) => ({ Name: limit, Soft: soft, Hard: hard }))
        .sort((a, b) => (a.Name < b.Name ? -1 : 1)),
      Healthcheck:
        healthcheck &&
        said({
          Test: healthcheck.disable === true ? ["NONE"] : healthcheck.test,
          Interval: healthcheck.interval,
          Timeout: healthcheck.timeout,
          StartPeriod: healthcheck.start_period,
          Retries: healthcheck.retries,
        }),
    }),
    // as docker writes them: the same file deployed by either changes no task
    Privileges: { CredentialSpec: null, SELinuxContext: null },
    DNSConfig: said({ Nameservers: service.dns, Search: service.dns_search }),
  };
}

/** Keys of the networks that a service is on: `default` where it names none. */
export function networkKeysOf({ networks = {} }: ComposeService): readonly string[] {
  const keys = Object.keys(networks);
  return keys.length === 0 ? ["default"] : keys;
}

function networksOf({ stack, name, key, service }: ServiceOfStack): JsonValue {
  const attached = networkKeysOf(service).map((network) => {
    const about = network === "default" ? (stack.compose.networks?.["default"] ?? {}) : referred(stack, key, "networks", network);
    const Target = clusterName(name, network, about);
    // the engines' own networks know no names
    const isPlain = isExternal(about) && ["host", "bridge", "none"].includes(Target);
    return { Target, ...(isPlain ? {} : { Aliases: [...(service.networks?.[network]?.aliases ?? []), key] }) };
  });
  return attached.sort((a, b) => (a.Target < b.Target ? -1 : 1));
}

function filesOf({ stack, name, key, service }: ServiceOfStack, section: "secrets" | "configs", ids: FileIds): readonly JsonObject[] {
  const what = section === "secrets" ? "Secret" : "Config";
  const files = (service[section] ?? []).map(({ source = "", target = source, uid = "0", gid = "0", mode = 0o444 }) => {
    const named = clusterName(name, source, referred(stack, key, section, source));
    const id = ids[section].get(named);
    if (id === undefined) throw composeFault(stack.placeOf(section, source), `the cluster has no ${what.toLowerCase()} ${named}`);
    return { named, file: { File: { Name: target, UID: uid, GID: gid, Mode: mode }, [`${what}ID`]: id, [`${what}Name`]: named } };
  });
  return files.sort((a, b) => (a.named < b.named ? -1 : 1)).map(({ file }) => file);
}

function mountOf({ stack, name, key }: ServiceOfStack, { type = "volume", source = "", target = "", ...volume }: ComposeVolume): JsonObject {
  const common = { Type: type, Target: target, ...said({ ReadOnly: volume.read_only, Consistency: volume.consistency }) };
  switch (type) {
    case "bind":
      if (source === "") throw composeFault(stack.placeOf("services", key, "volumes"), `the bind mount at ${target} needs a source`);
      return {
        ...common,
        Source: resolve(stack.folder, source.replace(/^~(?=\/|$)/, homedir())),
        ...said({ BindOptions: said({ Propagation: volume.bind?.propagation }) }),
      };
    case "tmpfs":
      return { ...common, ...said({ TmpfsOptions: said({ SizeBytes: volume.tmpfs?.size, Mode: volume.tmpfs?.mode }) }) };
    case "volume": {
      const NoCopy = volume.volume?.nocopy;
      if (source === "") return { ...common, ...said({ VolumeOptions: said({ NoCopy }) }) };
      const about = referred(stack, key, "volumes", source);
      const own = isExternal(about)
        ? {}
        : { Labels: stackLabels(name, about.labels), DriverConfig: said({ Name: about.driver, Options: texts(about.driver_opts ?? {}) }) };
      return { ...common, Source: clusterName(name, source, about), ...said({ VolumeOptions: said({ NoCopy, ...own }) }) };
    }
  }
}

/** `PATH`, or `PATH:OPTIONS` of which nodes take none. */
function temporary(path: string): JsonObject {
  return { Type: "tmpfs", Target: path.split(":")[0] ?? path };
}
