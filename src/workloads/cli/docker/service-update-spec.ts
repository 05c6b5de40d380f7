import type { Environment } from "../../../api/client/index.ts";
import type { EngineApiClient } from "../../../cli/docker/engine-api.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { normalizeCapabilities } from "../../../lib/util/capabilities.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { withDefaultTag } from "../../../lib/util/image-reference.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { splitShellWords } from "../../../lib/util/shell.ts";
import type {
  ConfigReference,
  GenericResource,
  Mount,
  NetworkAttachmentConfig,
  Placement,
  PortConfig,
  SecretReference,
  ServiceSpec,
} from "../../../model/workload/index.ts";
import {
  buildLogDriver,
  buildResourceRequirements,
  parseFlagValue,
  parseFlagValues,
  parseHostEntry,
  parsePlacementPreference,
  parseUlimit,
} from "./service-spec.ts";
import {
  editSpecList,
  editSpecMap,
  type FieldPath,
  getValueAtPath,
  type SpecListEditOptions,
  setValueAtPath,
} from "./spec/edit.ts";
import { loadEnvironmentVariables } from "./spec/environment.ts";
import { parseMountFlag } from "./spec/mounts.ts";
import { buildHealthcheck, buildRestartPolicy, buildUpdateConfig } from "./spec/policies.ts";
import { parsePublishFlag } from "./spec/ports.ts";
import {
  parseFileReference,
  parseGenericResourceFlag,
  parseNetworkFlag,
  resolveFileReferences,
  resolveNetworkAttachments,
} from "./spec/references.ts";
import { parseKeyValuePairs } from "./spec/values.ts";

const CONTAINER = "TaskTemplate.ContainerSpec";

type SpecPath = FieldPath<ServiceSpec>;

interface Change {
  readonly flags: FlagSet;
  readonly api: EngineApiClient;
  readonly env: Environment;
}

/** Applies the flags of `service update` to a service spec. */
export async function applyUpdateFlags(before: ServiceSpec, change: Change): Promise<ServiceSpec> {
  const { flags } = change;
  let spec = withSimpleFields(before, flags);
  spec = withPolicies(spec, flags);
  spec = withMode(spec, flags);
  for (const [name, path] of PAIRS)
    spec = editSpecMap(spec, path, {
      add: parseKeyValuePairs(flags.strings(`${name}-add`)),
      remove: flags.strings(`${name}-rm`),
    });
  for (const [name, edit] of Object.entries(LISTS)) spec = edit(spec, flags, name);
  spec = await withReferences(spec, change);
  return flags.bool("force")
    ? setValueAtPath(
        spec,
        "TaskTemplate.ForceUpdate",
        Number(spec.TaskTemplate.ForceUpdate ?? 0) + 1,
      )
    : spec;
}

/** Flags whose value is copied into the spec unchanged. */
const STRING_FLAGS: Readonly<Record<string, SpecPath>> = {
  hostname: `${CONTAINER}.Hostname`,
  isolation: `${CONTAINER}.Isolation`,
  "stop-signal": `${CONTAINER}.StopSignal`,
  user: `${CONTAINER}.User`,
  workdir: `${CONTAINER}.Dir`,
  "endpoint-mode": "EndpointSpec.Mode",
};
const BOOLEAN_FLAGS: Readonly<Record<string, SpecPath>> = {
  init: `${CONTAINER}.Init`,
  "read-only": `${CONTAINER}.ReadOnly`,
  tty: `${CONTAINER}.TTY`,
};
const COMMAND_FLAGS: Readonly<Record<string, SpecPath>> = {
  args: `${CONTAINER}.Args`,
  entrypoint: `${CONTAINER}.Command`,
};

function withSimpleFields(before: ServiceSpec, flags: FlagSet): ServiceSpec {
  let spec = before;
  for (const [name, path] of Object.entries(STRING_FLAGS))
    if (flags.has(name)) spec = setValueAtPath(spec, path, flags.string(name));
  for (const [name, path] of Object.entries(BOOLEAN_FLAGS))
    if (flags.has(name)) spec = setValueAtPath(spec, path, flags.bool(name));
  for (const [name, path] of Object.entries(COMMAND_FLAGS))
    if (flags.has(name))
      spec = setValueAtPath(spec, path, parseFlagValue(name, flags.string(name), splitShellWords));
  if (flags.has("image"))
    spec = setValueAtPath(spec, `${CONTAINER}.Image`, withDefaultTag(flags.string("image")));
  if (flags.has("stop-grace-period"))
    spec = setValueAtPath(spec, `${CONTAINER}.StopGracePeriod`, flags.number("stop-grace-period"));
  return spec;
}

function withPolicies(before: ServiceSpec, flags: FlagSet): ServiceSpec {
  const own = (path: SpecPath) => getValueAtPath(before, path) as JsonObject | undefined;
  let spec = before;
  const put = (path: SpecPath, value: JsonObject | undefined): void => {
    if (value !== undefined && value !== getValueAtPath(before, path))
      spec = setValueAtPath(spec, path, value);
  };
  put("UpdateConfig", buildUpdateConfig(flags, "update", own("UpdateConfig")));
  put("RollbackConfig", buildUpdateConfig(flags, "rollback", own("RollbackConfig")));
  put("TaskTemplate.RestartPolicy", buildRestartPolicy(flags, own("TaskTemplate.RestartPolicy")));
  put(`${CONTAINER}.Healthcheck`, buildHealthcheck(flags, own(`${CONTAINER}.Healthcheck`)));
  if (
    ["limit-cpu", "limit-memory", "limit-pids", "reserve-cpu", "reserve-memory"].some((name) =>
      flags.has(name),
    )
  )
    put("TaskTemplate.Resources", buildResourceRequirements(flags, own("TaskTemplate.Resources")));
  put("TaskTemplate.LogDriver", buildLogDriver(flags));
  return spec;
}

function withMode(before: ServiceSpec, flags: FlagSet): ServiceSpec {
  let spec = before;
  const replicas = flags.big("replicas");
  const [mode = ""] = Object.keys(before.Mode);
  if (replicas !== undefined) {
    if (mode !== "Replicated" && mode !== "ReplicatedJob")
      throw new BadRequestError("replicas can only be used with replicated or replicated-job mode");
    spec = setValueAtPath(
      spec,
      mode === "Replicated" ? "Mode.Replicated.Replicas" : "Mode.ReplicatedJob.TotalCompletions",
      Number(replicas),
    );
  }
  const concurrent = flags.big("max-concurrent");
  if (concurrent !== undefined && mode === "ReplicatedJob")
    spec = setValueAtPath(spec, "Mode.ReplicatedJob.MaxConcurrent", Number(concurrent));
  const maxReplicas = flags.big("replicas-max-per-node");
  return maxReplicas === undefined
    ? spec
    : setValueAtPath(spec, "TaskTemplate.Placement.MaxReplicas", Number(maxReplicas));
}

const PAIRS: readonly (readonly [flag: string, path: SpecPath])[] = [
  ["label", "Labels"],
  ["container-label", `${CONTAINER}.Labels`],
  ["sysctl", `${CONTAINER}.Sysctls`],
];

/** Applies the flags `--NAME-add` and `--NAME-rm` to a list in a spec. */
type ListEditor = (spec: ServiceSpec, flags: FlagSet, name: string) => ServiceSpec;

function createListEditor<Item>({
  read,
  ...edit
}: SpecListEditOptions<Item> & {
  readonly read: (text: string) => readonly unknown[];
}): ListEditor {
  return (spec, flags, name) => {
    const add = parseFlagValues(flags, `${name}-add`, read).flat();
    return editSpecList(spec, edit, { add: add as Item[], remove: flags.strings(`${name}-rm`) });
  };
}

const plain = (path: SpecPath): ListEditor =>
  createListEditor({ path, keyOf: String, sorted: true, read: (text) => [text] });

const LISTS: Readonly<Record<string, ListEditor>> = {
  constraint: plain("TaskTemplate.Placement.Constraints"),
  group: plain(`${CONTAINER}.Groups`),
  dns: plain(`${CONTAINER}.DNSConfig.Nameservers`),
  "dns-option": plain(`${CONTAINER}.DNSConfig.Options`),
  "dns-search": plain(`${CONTAINER}.DNSConfig.Search`),
  "placement-pref": createListEditor<NonNullable<Placement["Preferences"]>[number]>({
    path: "TaskTemplate.Placement.Preferences",
    keyOf: ({ Spread }) => `spread=${Spread?.SpreadDescriptor ?? ""}`,
    read: (text) => [parsePlacementPreference(text)],
  }),
  host: createListEditor<string>({
    path: `${CONTAINER}.Hosts`,
    keyOf: String,
    removes: (text) => (item) =>
      text.includes(":")
        ? item === parseHostEntry(text)
        : item.split(/\s+/).slice(1).includes(text),
    read: (text) => [parseHostEntry(text)],
  }),
  mount: createListEditor<Mount>({
    path: `${CONTAINER}.Mounts`,
    keyOf: ({ Target = "" }) => Target,
    read: (text) => [parseMountFlag(text)],
  }),
  publish: createListEditor<PortConfig>({
    path: "EndpointSpec.Ports",
    keyOf: ({ PublishedPort = 0, TargetPort = 0, Protocol = "", PublishMode = "" }) =>
      `${PublishedPort}:${TargetPort}/${Protocol}/${PublishMode}`,
    removes: (text) => {
      const ports = parsePublishFlag(text);
      return ({ TargetPort = 0, Protocol = "tcp" }) =>
        ports.some((port) => port.TargetPort === TargetPort && port.Protocol === Protocol);
    },
    read: parsePublishFlag,
  }),
  ulimit: createListEditor<{ readonly Name: string }>({
    path: `${CONTAINER}.Ulimits`,
    keyOf: ({ Name }) => Name,
    sorted: true,
    read: (text) => [parseUlimit(text)],
  }),
  "generic-resource": createListEditor<GenericResource>({
    path: "TaskTemplate.Resources.Reservations.GenericResources",
    keyOf: (item) => (item.DiscreteResourceSpec ?? item.NamedResourceSpec)?.Kind ?? "",
    read: parseGenericResourceFlag,
  }),
};

/** Applies the flags that require a lookup in the cluster or the local environment. */
async function withReferences(
  before: ServiceSpec,
  { flags, api, env }: Change,
): Promise<ServiceSpec> {
  let spec = before;
  const added = await loadEnvironmentVariables([], flags.strings("env-add"), env);
  spec = editSpecList(
    spec,
    { path: `${CONTAINER}.Env`, keyOf: (line) => line.split("=")[0] ?? "" },
    { add: added, remove: flags.strings("env-rm") },
  );
  for (const [kind, path, name] of [
    ["secret", `${CONTAINER}.Secrets`, "SecretName"],
    ["config", `${CONTAINER}.Configs`, "ConfigName"],
  ] as const) {
    const requested = parseFlagValues(flags, `${kind}-add`, parseFileReference);
    const edit: SpecListEditOptions<Partial<SecretReference & ConfigReference>> = {
      path,
      keyOf: ({ File }) => File?.Name ?? "",
      removes: (text) => (item) => item[name] === text,
    };
    spec = editSpecList(spec, edit, {
      add: await resolveFileReferences(api, kind, requested),
      remove: flags.strings(`${kind}-rm`),
    });
  }
  const requested = parseFlagValues(flags, "network-add", parseNetworkFlag);
  const removed = await resolveNetworkAttachments(
    api,
    flags.strings("network-rm").map((target) => ({ target, aliases: [], options: {} })),
  );
  const networks: SpecListEditOptions<NetworkAttachmentConfig> = {
    path: "TaskTemplate.Networks",
    keyOf: ({ Target = "" }) => Target,
    sorted: true,
  };
  spec = editSpecList(spec, networks, {
    add: await resolveNetworkAttachments(api, requested),
    remove: removed.map((network) => network.Target),
  });
  return withCapabilities(spec, flags);
}

/** Applies `--cap-add` and `--cap-drop`, removing each capability from the opposite list. */
function withCapabilities(before: ServiceSpec, flags: FlagSet): ServiceSpec {
  const [add, drop] = [
    normalizeCapabilities(flags.strings("cap-add")),
    normalizeCapabilities(flags.strings("cap-drop")),
  ];
  const edit = (path: SpecPath) => ({ path, keyOf: String, sorted: true });
  const spec = editSpecList(before, edit(`${CONTAINER}.CapabilityAdd`), {
    add: add.filter((name) => !drop.includes(name)),
    remove: drop,
  });
  return editSpecList(spec, edit(`${CONTAINER}.CapabilityDrop`), {
    add: drop,
    remove: add.filter((name) => !drop.includes(name)),
  });
}
