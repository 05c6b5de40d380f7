import type { Environment } from "../../api/client/index.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { JsonObject, JsonValue } from "../../lib/util/json.ts";
import type { Flags } from "../flags.ts";
import type { EngineApi } from "./engine-api.ts";
import { invalid } from "./flags.ts";
import { CREATE_FLAGS } from "./service-flags.ts";
import { environmentOf } from "./spec/environment.ts";
import { mountOf } from "./spec/mounts.ts";
import { healthcheckOf, nanoseconds, restartPolicyOf, updateConfigOf } from "./spec/policies.ts";
import { portsOf } from "./spec/ports.ts";
import { fileReferences, genericResourcesOf, networkAttachments, networkWishOf, parseFileReference } from "./spec/references.ts";
import { bytesOf, nanoCpusOf, pairsOf, splitAt, wordsOf } from "./spec/values.ts";

/** Reads the value of a flag; what is wrong with it is told as docker tells it. */
export function readWith<T>(flag: string, text: string, read: (text: string) => T): T {
  try {
    return read(text);
  } catch (error) {
    const spec = CREATE_FLAGS.find(({ name }) => name === flag) ?? { name: flag, kind: "string", help: "" };
    throw invalid(spec, text, error instanceof Error ? error.message : String(error));
  }
}

/** Without members that say nothing. */
export function said(members: Readonly<Record<string, JsonValue | undefined>>): Record<string, JsonValue> {
  return Object.fromEntries(Object.entries(members).filter((entry): entry is [string, JsonValue] => entry[1] !== undefined && !isEmpty(entry[1])));
}

function isEmpty(value: JsonValue): boolean {
  return value === "" || value === false || (typeof value === "object" && value !== null && Object.keys(value).length === 0);
}

interface Given {
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly api: EngineApi;
  readonly env: Environment;
}

/** The specification of a new service, as Docker's Engine API has it. */
export async function serviceSpecOf({ flags, args, api, env }: Given): Promise<JsonObject> {
  const job = flags.string("mode").endsWith("-job");
  const constraints = flags.strings("constraint");
  const preferences = flags.strings("placement-pref").map((text) => readWith("placement-pref", text, preferenceOf));
  const networks = await networkAttachments(
    api,
    flags.strings("network").map((text) => readWith("network", text, networkWishOf)),
  );
  const maxReplicas = Number(flags.big("replicas-max-per-node") ?? 0n);
  const ports = flags.strings("publish").flatMap((text) => readWith("publish", text, portsOf));
  const update = updateConfigOf(flags, "update");
  const rollback = updateConfigOf(flags, "rollback");
  if (job && (update !== undefined || rollback !== undefined)) throw new BadRequestError("update and rollback configuration is not supported for jobs");
  return {
    ...said({ Name: flags.string("name") }),
    Labels: pairsOf(flags.strings("label")),
    TaskTemplate: {
      ContainerSpec: await containerSpecOf({ flags, args, api, env }),
      ...said({ Networks: networks, RestartPolicy: restartPolicyOf(flags), LogDriver: logDriverOf(flags) }),
      Resources: resourcesOf(flags),
      Placement: said({ Constraints: [...constraints], Preferences: preferences, MaxReplicas: maxReplicas === 0 ? undefined : maxReplicas }),
      ForceUpdate: 0,
    },
    Mode: modeOf(flags),
    ...(update === undefined ? {} : { UpdateConfig: update }),
    ...(rollback === undefined ? {} : { RollbackConfig: rollback }),
    EndpointSpec: { Mode: flags.string("endpoint-mode", "vip").toLowerCase(), ...(ports.length === 0 ? {} : { Ports: ports.map((port) => ({ ...port })) }) },
  };
}

async function containerSpecOf({ flags, args: [image = "", ...args], api, env }: Given): Promise<JsonObject> {
  const wishes = (kind: "secret" | "config"): ReturnType<typeof fileReferences> =>
    fileReferences(
      api,
      kind,
      flags.strings(kind).map((text) => readWith(kind, text, parseFileReference)),
    );
  return {
    Image: taggedImage(image),
    Init: flags.bool("init"),
    ...said({
      Labels: pairsOf(flags.strings("container-label")),
      Command: flags.has("entrypoint") ? readWith("entrypoint", flags.string("entrypoint"), wordsOf) : undefined,
      Args: args,
      Env: [...(await environmentOf(flags.strings("env-file"), flags.strings("env"), env))],
      Hostname: flags.string("hostname"),
      Dir: flags.string("workdir"),
      User: flags.string("user"),
      Groups: [...flags.strings("group")],
      StopSignal: flags.string("stop-signal"),
      TTY: flags.bool("tty"),
      ReadOnly: flags.bool("read-only"),
      Mounts: flags.strings("mount").map((text) => readWith("mount", text, mountOf)),
      Hosts: flags.strings("host").map((text) => readWith("host", text, hostOf)),
      Healthcheck: healthcheckOf(flags),
      Secrets: await wishes("secret"),
      Configs: await wishes("config"),
      Isolation: flags.string("isolation"),
      Sysctls: pairsOf(flags.strings("sysctl")),
      CapabilityAdd: capabilities(flags.strings("cap-add")),
      CapabilityDrop: capabilities(flags.strings("cap-drop")),
      Ulimits: flags.strings("ulimit").map((text) => readWith("ulimit", text, ulimitOf)),
    }),
    DNSConfig: said({ Nameservers: [...flags.strings("dns")], Search: [...flags.strings("dns-search")], Options: [...flags.strings("dns-option")] }),
    ...(flags.has("stop-grace-period") ? { StopGracePeriod: nanoseconds(flags, "stop-grace-period") ?? 0 } : {}),
  };
}

/** With the tag that docker adds where there is neither tag nor digest. A plain process has none. */
export function taggedImage(image: string): string {
  return image === "process" || image.includes("@") || /:[^/]*$/.test(image) ? image : `${image}:latest`;
}

function modeOf(flags: Flags): JsonObject {
  const mode = flags.string("mode", "replicated");
  const replicas = flags.big("replicas");
  const concurrent = flags.big("max-concurrent");
  const isGlobal = mode === "global" || mode === "global-job";
  if (isGlobal && replicas !== undefined) throw new BadRequestError("replicas can only be used with replicated or replicated-job mode");
  if (isGlobal && flags.has("replicas-max-per-node"))
    throw new BadRequestError("replicas-max-per-node can only be used with replicated or replicated-job mode");
  if (mode !== "replicated-job" && concurrent !== undefined) throw new BadRequestError("max-concurrent can only be used with replicated-job mode");
  switch (mode) {
    case "global":
      return { Global: {} };
    case "global-job":
      return { GlobalJob: {} };
    case "replicated":
      return { Replicated: replicas === undefined ? {} : { Replicas: Number(replicas) } };
    case "replicated-job": {
      const most = concurrent ?? replicas;
      return {
        ReplicatedJob: said({
          MaxConcurrent: most === undefined ? undefined : Number(most),
          TotalCompletions: replicas === undefined ? undefined : Number(replicas),
        }),
      };
    }
    default:
      throw new BadRequestError(`Unknown mode: ${mode}, only replicated and global supported`);
  }
}

/** What flags say of limits and reservations, on top of what was there. */
export function resourcesOf(flags: Flags, before: JsonObject = {}): JsonObject {
  const [limits, reservations] = [before["Limits"], before["Reservations"]] as readonly (JsonObject | undefined)[];
  const amount = (flag: string, read: (text: string) => number): number | undefined => (flags.has(flag) ? readWith(flag, flags.string(flag), read) : undefined);
  const generic = flags.strings("generic-resource").flatMap(genericResourcesOf);
  const both = {
    Limits: {
      ...limits,
      ...said({
        NanoCPUs: amount("limit-cpu", nanoCpusOf),
        MemoryBytes: amount("limit-memory", bytesOf),
        Pids: flags.has("limit-pids") ? flags.int("limit-pids", 0) : undefined,
      }),
    },
    Reservations: {
      ...reservations,
      ...said({ NanoCPUs: amount("reserve-cpu", nanoCpusOf), MemoryBytes: amount("reserve-memory", bytesOf), GenericResources: generic }),
    },
  };
  return both;
}

export function logDriverOf(flags: Flags): JsonObject | undefined {
  const name = flags.string("log-driver");
  if (name === "") return undefined;
  return { Name: name, ...said({ Options: pairsOf(flags.strings("log-opt")) }) };
}

export function preferenceOf(text: string): JsonObject {
  const [strategy, value] = splitAt(text);
  if (!text.includes("=")) throw new Error('placement preference must be of the format "<strategy>=<arg>"');
  if (strategy !== "spread") throw new Error(`unsupported placement preference ${strategy} (only spread is supported)`);
  return { Spread: { SpreadDescriptor: value } };
}

/** `name:address` as a line of `/etc/hosts`. */
export function hostOf(text: string): string {
  const [name, address] = splitAt(text, ":");
  if (address === "" || name === "") throw new Error(`bad format for add-host: ${JSON.stringify(text)}`);
  return `${address} ${name}`;
}

const ULIMITS = new Set("core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack".split(" "));

export function ulimitOf(text: string): JsonObject {
  const [name, value] = splitAt(text);
  const [soft = "", hard = soft] = value.split(":");
  if (value === "") throw new Error(`invalid ulimit argument: ${text}`);
  if (!ULIMITS.has(name)) throw new Error(`invalid ulimit type: ${name}`);
  if (!/^-?\d+$/.test(soft) || !/^-?\d+$/.test(hard))
    throw new Error(`strconv.ParseInt: parsing ${JSON.stringify(/^-?\d+$/.test(soft) ? hard : soft)}: invalid syntax`);
  if (Number(hard) !== -1 && Number(soft) > Number(hard)) throw new Error(`ulimit soft limit must be less than or equal to hard limit: ${soft} > ${hard}`);
  return { Name: name, Hard: Number(hard), Soft: Number(soft) };
}

/** In capitals, with their prefix, sorted: `net_admin` is `CAP_NET_ADMIN`. */
export function capabilities(names: readonly string[]): string[] {
  const all = names.map((name) => name.trim().toUpperCase()).map((name) => (name === "ALL" || name.startsWith("CAP_") ? name : `CAP_${name}`));
  return [...new Set(all)].sort();
}
