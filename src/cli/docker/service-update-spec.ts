import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import type { Flags } from "../flags.ts";
import type { EngineApi } from "./engine-api.ts";
import { at, numberIn, objectIn, textIn } from "./json.ts";
import { capabilities, hostOf, logDriverOf, preferenceOf, readWith, resourcesOf, taggedImage, ulimitOf } from "./service-spec.ts";
import { edited, editedList, editedPairs, type ListEdit } from "./spec/edit.ts";
import { environmentOf } from "./spec/environment.ts";
import { mountOf } from "./spec/mounts.ts";
import { healthcheckOf, nanoseconds, restartPolicyOf, updateConfigOf } from "./spec/policies.ts";
import { portsOf } from "./spec/ports.ts";
import { fileReferences, genericResourcesOf, networkAttachments, networkWishOf, parseFileReference } from "./spec/references.ts";
import { pairsOf, wordsOf } from "./spec/values.ts";

const CONTAINER = "TaskTemplate.ContainerSpec";

interface Change {
  readonly flags: Flags;
  readonly api: EngineApi;
  readonly env: Environment;
}

/** What the flags of `service update` make of a specification. */
export async function updatedSpec(before: JsonObject, change: Change): Promise<JsonObject> {
  const { flags } = change;
  let spec = withTexts(before, flags);
  spec = withPolicies(spec, flags);
  spec = withMode(spec, flags);
  for (const [name, path] of PAIRS) spec = editedPairs(spec, path, { add: pairsOf(flags.strings(`${name}-add`)), remove: flags.strings(`${name}-rm`) });
  for (const [name, { read, ...edit }] of Object.entries(LISTS)) {
    const add = flags.strings(`${name}-add`).flatMap((text) => readWith(`${name}-add`, text, read));
    spec = editedList(spec, edit, { add, remove: flags.strings(`${name}-rm`) });
  }
  spec = await withReferences(spec, change);
  return flags.bool("force") ? edited(spec, "TaskTemplate.ForceUpdate", numberIn(spec, "TaskTemplate.ForceUpdate") + 1) : spec;
}

/** Flags whose text stands in the specification as it is. */
const TEXTS: Readonly<Record<string, string>> = {
  hostname: `${CONTAINER}.Hostname`,
  isolation: `${CONTAINER}.Isolation`,
  "stop-signal": `${CONTAINER}.StopSignal`,
  user: `${CONTAINER}.User`,
  workdir: `${CONTAINER}.Dir`,
  "endpoint-mode": "EndpointSpec.Mode",
};
const SWITCHES: Readonly<Record<string, string>> = { init: `${CONTAINER}.Init`, "read-only": `${CONTAINER}.ReadOnly`, tty: `${CONTAINER}.TTY` };
const WORDS: Readonly<Record<string, string>> = { args: `${CONTAINER}.Args`, entrypoint: `${CONTAINER}.Command` };

function withTexts(before: JsonObject, flags: Flags): JsonObject {
  let spec = before;
  for (const [name, path] of Object.entries(TEXTS)) if (flags.has(name)) spec = edited(spec, path, flags.string(name));
  for (const [name, path] of Object.entries(SWITCHES)) if (flags.has(name)) spec = edited(spec, path, flags.bool(name));
  for (const [name, path] of Object.entries(WORDS)) if (flags.has(name)) spec = edited(spec, path, readWith(name, flags.string(name), wordsOf));
  if (flags.has("image")) spec = edited(spec, `${CONTAINER}.Image`, taggedImage(flags.string("image")));
  if (flags.has("stop-grace-period")) spec = edited(spec, `${CONTAINER}.StopGracePeriod`, nanoseconds(flags, "stop-grace-period"));
  return spec;
}

function withPolicies(before: JsonObject, flags: Flags): JsonObject {
  const own = (path: string): JsonObject | undefined => (at(before, path) === undefined ? undefined : objectIn(before, path));
  let spec = before;
  const put = (path: string, value: JsonObject | undefined): void => {
    if (value !== undefined && value !== at(before, path)) spec = edited(spec, path, value);
  };
  put("UpdateConfig", updateConfigOf(flags, "update", own("UpdateConfig")));
  put("RollbackConfig", updateConfigOf(flags, "rollback", own("RollbackConfig")));
  put("TaskTemplate.RestartPolicy", restartPolicyOf(flags, own("TaskTemplate.RestartPolicy")));
  put(`${CONTAINER}.Healthcheck`, healthcheckOf(flags, own(`${CONTAINER}.Healthcheck`)));
  if (["limit-cpu", "limit-memory", "limit-pids", "reserve-cpu", "reserve-memory"].some((name) => flags.has(name)))
    put("TaskTemplate.Resources", resourcesOf(flags, objectIn(before, "TaskTemplate.Resources")));
  put("TaskTemplate.LogDriver", logDriverOf(flags));
  return spec;
}

function withMode(before: JsonObject, flags: Flags): JsonObject {
  let spec = before;
  const replicas = flags.big("replicas");
  const [mode = ""] = Object.keys(objectIn(before, "Mode"));
  if (replicas !== undefined) {
    if (mode !== "Replicated" && mode !== "ReplicatedJob") throw new BadRequestError("replicas can only be used with replicated or replicated-job mode");
    spec = edited(spec, mode === "Replicated" ? "Mode.Replicated.Replicas" : "Mode.ReplicatedJob.TotalCompletions", Number(replicas));
  }
  const concurrent = flags.big("max-concurrent");
  if (concurrent !== undefined && mode === "ReplicatedJob") spec = edited(spec, "Mode.ReplicatedJob.MaxConcurrent", Number(concurrent));
  const most = flags.big("replicas-max-per-node");
  return most === undefined ? spec : edited(spec, "TaskTemplate.Placement.MaxReplicas", Number(most));
}

const PAIRS: readonly (readonly [flag: string, path: string])[] = [
  ["label", "Labels"],
  ["container-label", `${CONTAINER}.Labels`],
  ["sysctl", `${CONTAINER}.Sysctls`],
];

const asText = (member: JsonValue): string => String(member);
const plain = (path: string): ListEdit & { readonly read: (text: string) => readonly JsonValue[] } => ({
  path,
  keyOf: asText,
  sorted: true,
  read: (text) => [text],
});

const LISTS: Readonly<Record<string, ListEdit & { readonly read: (text: string) => readonly JsonValue[] }>> = {
  constraint: plain("TaskTemplate.Placement.Constraints"),
  group: plain(`${CONTAINER}.Groups`),
  dns: plain(`${CONTAINER}.DNSConfig.Nameservers`),
  "dns-option": plain(`${CONTAINER}.DNSConfig.Options`),
  "dns-search": plain(`${CONTAINER}.DNSConfig.Search`),
  "placement-pref": {
    path: "TaskTemplate.Placement.Preferences",
    keyOf: (member) => `spread=${textIn(member, "Spread.SpreadDescriptor")}`,
    read: (text) => [preferenceOf(text)],
  },
  host: {
    path: `${CONTAINER}.Hosts`,
    keyOf: asText,
    removes: (text) => (member) => (text.includes(":") ? member === hostOf(text) : asText(member).split(/\s+/).slice(1).includes(text)),
    read: (text) => [hostOf(text)],
  },
  mount: {
    path: `${CONTAINER}.Mounts`,
    keyOf: (member) => textIn(member, "Target"),
    read: (text) => [mountOf(text)],
  },
  publish: {
    path: "EndpointSpec.Ports",
    keyOf: (member) => `${numberIn(member, "PublishedPort")}:${numberIn(member, "TargetPort")}/${textIn(member, "Protocol")}/${textIn(member, "PublishMode")}`,
    removes: (text) => {
      const ports = portsOf(text);
      return (member) =>
        ports.some(({ TargetPort, Protocol }) => numberIn(member, "TargetPort") === TargetPort && (textIn(member, "Protocol") || "tcp") === Protocol);
    },
    read: (text) => portsOf(text).map((port) => ({ ...port })),
  },
  ulimit: {
    path: `${CONTAINER}.Ulimits`,
    keyOf: (member) => textIn(member, "Name"),
    sorted: true,
    read: (text) => [ulimitOf(text)],
  },
  "generic-resource": {
    path: "TaskTemplate.Resources.Reservations.GenericResources",
    keyOf: (member) => textIn(member, "DiscreteResourceSpec.Kind") || textIn(member, "NamedResourceSpec.Kind"),
    read: genericResourcesOf,
  },
};

/** What the cluster or this machine has to be asked about. */
async function withReferences(before: JsonObject, { flags, api, env }: Change): Promise<JsonObject> {
  let spec = before;
  const added = await environmentOf([], flags.strings("env-add"), env);
  spec = editedList(spec, { path: `${CONTAINER}.Env`, keyOf: (line) => asText(line).split("=")[0] ?? "" }, { add: added, remove: flags.strings("env-rm") });
  for (const [kind, path, name] of [
    ["secret", `${CONTAINER}.Secrets`, "SecretName"],
    ["config", `${CONTAINER}.Configs`, "ConfigName"],
  ] as const) {
    const wishes = flags.strings(`${kind}-add`).map((text) => readWith(`${kind}-add`, text, parseFileReference));
    const edit = {
      path,
      keyOf: (member: JsonValue) => textIn(member, "File.Name"),
      removes: (text: string) => (member: JsonValue) => textIn(member, name) === text,
    };
    spec = editedList(spec, edit, { add: await fileReferences(api, kind, wishes), remove: flags.strings(`${kind}-rm`) });
  }
  const wishes = flags.strings("network-add").map((text) => readWith("network-add", text, networkWishOf));
  const gone = await networkAttachments(
    api,
    flags.strings("network-rm").map((target) => ({ target, aliases: [], options: {} })),
  );
  const networks = { path: "TaskTemplate.Networks", keyOf: (member: JsonValue) => textIn(member, "Target"), sorted: true };
  spec = editedList(spec, networks, { add: await networkAttachments(api, wishes), remove: gone.map((network) => textIn(network, "Target")) });
  return withCapabilities(spec, flags);
}

/** What is added is dropped no more, and the other way round. */
function withCapabilities(before: JsonObject, flags: Flags): JsonObject {
  const [add, drop] = [capabilities(flags.strings("cap-add")), capabilities(flags.strings("cap-drop"))];
  const edit = (path: string): ListEdit => ({ path, keyOf: asText, sorted: true });
  const spec = editedList(before, edit(`${CONTAINER}.CapabilityAdd`), { add: add.filter((name) => !drop.includes(name)), remove: drop });
  return editedList(spec, edit(`${CONTAINER}.CapabilityDrop`), { add: drop, remove: add.filter((name) => !drop.includes(name)) });
}
