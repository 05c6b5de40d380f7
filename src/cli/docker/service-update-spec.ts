import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import { withDefaultTag } from "../../lib/util/image-reference.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import { normalizeCapabilities } from "../../lib/util/linux-capabilities.ts";
import { splitShellWords } from "../../lib/util/shell-words.ts";
import type { FlagSet } from "../flags.ts";
import type { EngineApiClient } from "./engine-api.ts";
import { getNumberAtPath, getObjectAtPath, getStringAtPath, getValueAtPath } from "./json.ts";
import {
  buildLogDriver,
  buildResourceRequirements,
  parseFlagValue,
  parseHostEntry,
  parsePlacementPreference,
  parseUlimit,
} from "./service-spec.ts";
import {
  editSpecList,
  editSpecMap,
  type SpecListEditOptions,
  setValueAtPath,
} from "./spec/edit.ts";
import { loadEnvironmentVariables } from "./spec/environment.ts";
import { parseMountFlag } from "./spec/mounts.ts";
import {
  buildHealthcheck,
  buildRestartPolicy,
  buildUpdateConfig,
  getDurationFlagNs,
} from "./spec/policies.ts";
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

interface Change {
  readonly flags: FlagSet;
  readonly api: EngineApiClient;
  readonly env: Environment;
}

/** Applies the flags of `service update` to a service spec. */
export async function applyUpdateFlags(before: JsonObject, change: Change): Promise<JsonObject> {
  const { flags } = change;
  let spec = withSimpleFields(before, flags);
  spec = withPolicies(spec, flags);
  spec = withMode(spec, flags);
  for (const [name, path] of PAIRS)
    spec = editSpecMap(spec, path, {
      add: parseKeyValuePairs(flags.strings(`${name}-add`)),
      remove: flags.strings(`${name}-rm`),
    });
  for (const [name, { read, ...edit }] of Object.entries(LISTS)) {
    const add = flags
      .strings(`${name}-add`)
      .flatMap((text) => parseFlagValue(`${name}-add`, text, read));
    spec = editSpecList(spec, edit, { add, remove: flags.strings(`${name}-rm`) });
  }
  spec = await withReferences(spec, change);
  return flags.bool("force")
    ? setValueAtPath(
        spec,
        "TaskTemplate.ForceUpdate",
        getNumberAtPath(spec, "TaskTemplate.ForceUpdate") + 1,
      )
    : spec;
}

/** Flags whose value is copied into the spec unchanged. */
const STRING_FLAGS: Readonly<Record<string, string>> = {
  hostname: `${CONTAINER}.Hostname`,
  isolation: `${CONTAINER}.Isolation`,
  "stop-signal": `${CONTAINER}.StopSignal`,
  user: `${CONTAINER}.User`,
  workdir: `${CONTAINER}.Dir`,
  "endpoint-mode": "EndpointSpec.Mode",
};
const BOOLEAN_FLAGS: Readonly<Record<string, string>> = {
  init: `${CONTAINER}.Init`,
  "read-only": `${CONTAINER}.ReadOnly`,
  tty: `${CONTAINER}.TTY`,
};
const COMMAND_FLAGS: Readonly<Record<string, string>> = {
  args: `${CONTAINER}.Args`,
  entrypoint: `${CONTAINER}.Command`,
};

function withSimpleFields(before: JsonObject, flags: FlagSet): JsonObject {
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
    spec = setValueAtPath(
      spec,
      `${CONTAINER}.StopGracePeriod`,
      getDurationFlagNs(flags, "stop-grace-period"),
    );
  return spec;
}

function withPolicies(before: JsonObject, flags: FlagSet): JsonObject {
  const own = (path: string): JsonObject | undefined =>
    getValueAtPath(before, path) === undefined ? undefined : getObjectAtPath(before, path);
  let spec = before;
  const put = (path: string, value: JsonObject | undefined): void => {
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
    put(
      "TaskTemplate.Resources",
      buildResourceRequirements(flags, getObjectAtPath(before, "TaskTemplate.Resources")),
    );
  put("TaskTemplate.LogDriver", buildLogDriver(flags));
  return spec;
}

function withMode(before: JsonObject, flags: FlagSet): JsonObject {
  let spec = before;
  const replicas = flags.big("replicas");
  const [mode = ""] = Object.keys(getObjectAtPath(before, "Mode"));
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

const PAIRS: readonly (readonly [flag: string, path: string])[] = [
  ["label", "Labels"],
  ["container-label", `${CONTAINER}.Labels`],
  ["sysctl", `${CONTAINER}.Sysctls`],
];

const asText = (item: JsonValue): string => String(item);
const plain = (
  path: string,
): SpecListEditOptions & { readonly read: (text: string) => readonly JsonValue[] } => ({
  path,
  keyOf: asText,
  sorted: true,
  read: (text) => [text],
});

const LISTS: Readonly<
  Record<string, SpecListEditOptions & { readonly read: (text: string) => readonly JsonValue[] }>
> = {
  constraint: plain("TaskTemplate.Placement.Constraints"),
  group: plain(`${CONTAINER}.Groups`),
  dns: plain(`${CONTAINER}.DNSConfig.Nameservers`),
  "dns-option": plain(`${CONTAINER}.DNSConfig.Options`),
  "dns-search": plain(`${CONTAINER}.DNSConfig.Search`),
  "placement-pref": {
    path: "TaskTemplate.Placement.Preferences",
    keyOf: (item) => `spread=${getStringAtPath(item, "Spread.SpreadDescriptor")}`,
    read: (text) => [parsePlacementPreference(text)],
  },
  host: {
    path: `${CONTAINER}.Hosts`,
    keyOf: asText,
    removes: (text) => (item) =>
      text.includes(":")
        ? item === parseHostEntry(text)
        : asText(item).split(/\s+/).slice(1).includes(text),
    read: (text) => [parseHostEntry(text)],
  },
  mount: {
    path: `${CONTAINER}.Mounts`,
    keyOf: (item) => getStringAtPath(item, "Target"),
    read: (text) => [parseMountFlag(text)],
  },
  publish: {
    path: "EndpointSpec.Ports",
    keyOf: (item) =>
      `${getNumberAtPath(item, "PublishedPort")}:${getNumberAtPath(item, "TargetPort")}/${getStringAtPath(item, "Protocol")}/${getStringAtPath(item, "PublishMode")}`,
    removes: (text) => {
      const ports = parsePublishFlag(text);
      return (item) =>
        ports.some(
          ({ TargetPort, Protocol }) =>
            getNumberAtPath(item, "TargetPort") === TargetPort &&
            (getStringAtPath(item, "Protocol") || "tcp") === Protocol,
        );
    },
    read: (text) => parsePublishFlag(text).map((port) => ({ ...port })),
  },
  ulimit: {
    path: `${CONTAINER}.Ulimits`,
    keyOf: (item) => getStringAtPath(item, "Name"),
    sorted: true,
    read: (text) => [parseUlimit(text)],
  },
  "generic-resource": {
    path: "TaskTemplate.Resources.Reservations.GenericResources",
    keyOf: (item) =>
      getStringAtPath(item, "DiscreteResourceSpec.Kind") ||
      getStringAtPath(item, "NamedResourceSpec.Kind"),
    read: parseGenericResourceFlag,
  },
};

/** Applies the flags that require a lookup in the cluster or the local environment. */
async function withReferences(
  before: JsonObject,
  { flags, api, env }: Change,
): Promise<JsonObject> {
  let spec = before;
  const added = await loadEnvironmentVariables([], flags.strings("env-add"), env);
  spec = editSpecList(
    spec,
    { path: `${CONTAINER}.Env`, keyOf: (line) => asText(line).split("=")[0] ?? "" },
    { add: added, remove: flags.strings("env-rm") },
  );
  for (const [kind, path, name] of [
    ["secret", `${CONTAINER}.Secrets`, "SecretName"],
    ["config", `${CONTAINER}.Configs`, "ConfigName"],
  ] as const) {
    const requested = flags
      .strings(`${kind}-add`)
      .map((text) => parseFlagValue(`${kind}-add`, text, parseFileReference));
    const edit = {
      path,
      keyOf: (item: JsonValue) => getStringAtPath(item, "File.Name"),
      removes: (text: string) => (item: JsonValue) => getStringAtPath(item, name) === text,
    };
    spec = editSpecList(spec, edit, {
      add: await resolveFileReferences(api, kind, requested),
      remove: flags.strings(`${kind}-rm`),
    });
  }
  const requested = flags
    .strings("network-add")
    .map((text) => parseFlagValue("network-add", text, parseNetworkFlag));
  const removed = await resolveNetworkAttachments(
    api,
    flags.strings("network-rm").map((target) => ({ target, aliases: [], options: {} })),
  );
  const networks = {
    path: "TaskTemplate.Networks",
    keyOf: (item: JsonValue) => getStringAtPath(item, "Target"),
    sorted: true,
  };
  spec = editSpecList(spec, networks, {
    add: await resolveNetworkAttachments(api, requested),
    remove: removed.map((network) => getStringAtPath(network, "Target")),
  });
  return withCapabilities(spec, flags);
}

/** Applies `--cap-add` and `--cap-drop`, removing each capability from the opposite list. */
function withCapabilities(before: JsonObject, flags: FlagSet): JsonObject {
  const [add, drop] = [
    normalizeCapabilities(flags.strings("cap-add")),
    normalizeCapabilities(flags.strings("cap-drop")),
  ];
  const edit = (path: string): SpecListEditOptions => ({ path, keyOf: asText, sorted: true });
  const spec = editSpecList(before, edit(`${CONTAINER}.CapabilityAdd`), {
    add: add.filter((name) => !drop.includes(name)),
    remove: drop,
  });
  return editSpecList(spec, edit(`${CONTAINER}.CapabilityDrop`), {
    add: drop,
    remove: add.filter((name) => !drop.includes(name)),
  });
}
