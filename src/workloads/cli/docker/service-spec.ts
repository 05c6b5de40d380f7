import type { Environment } from "../../../api/client/index.ts";
import type { EngineApiClient } from "../../../cli/docker/engine-api.ts";
import { createInvalidFlagError } from "../../../cli/docker/flags.ts";
import type { FlagSet } from "../../../cli/flags.ts";
import { parseByteSize } from "../../../lib/util/byte-size.ts";
import { normalizeCapabilities } from "../../../lib/util/capabilities.ts";
import { BadRequestError, getErrorMessage } from "../../../lib/util/errors.ts";
import { withDefaultTag } from "../../../lib/util/image-reference.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import { omitEmpty } from "../../../lib/util/objects.ts";
import { splitShellWords } from "../../../lib/util/shell.ts";
import { SERVICE_CREATE_FLAGS } from "./service-flags.ts";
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
import { parseKeyValuePairs, parseNanoCpus, splitAtFirstSeparator } from "./spec/values.ts";

/** Parses a flag's value, and converts any error to Docker's invalid argument error. */
export function parseFlagValue<T>(flag: string, text: string, read: (text: string) => T): T {
  try {
    return read(text);
  } catch (error) {
    const spec = SERVICE_CREATE_FLAGS.find(({ name }) => name === flag) ?? {
      name: flag,
      kind: "string",
      help: "",
    };
    throw createInvalidFlagError(spec, text, getErrorMessage(error));
  }
}

export function parseFlagValues<T>(flags: FlagSet, flag: string, read: (text: string) => T): T[] {
  return flags.strings(flag).map((text) => parseFlagValue(flag, text, read));
}

interface ServiceSpecInput {
  readonly flags: FlagSet;
  readonly args: readonly string[];
  readonly api: EngineApiClient;
  readonly env: Environment;
}

/** Builds the Engine API spec of a new service from the command line. */
export async function buildServiceSpec({
  flags,
  args,
  api,
  env,
}: ServiceSpecInput): Promise<JsonObject> {
  const job = flags.string("mode").endsWith("-job");
  const constraints = flags.strings("constraint");
  const preferences = parseFlagValues(flags, "placement-pref", parsePlacementPreference);
  const networks = await resolveNetworkAttachments(
    api,
    parseFlagValues(flags, "network", parseNetworkFlag),
  );
  const maxReplicas = flags.number("replicas-max-per-node") ?? 0;
  const ports = parseFlagValues(flags, "publish", parsePublishFlag).flat();
  const update = buildUpdateConfig(flags, "update");
  const rollback = buildUpdateConfig(flags, "rollback");
  if (job && (update !== undefined || rollback !== undefined))
    throw new BadRequestError("update and rollback configuration is not supported for jobs");
  return {
    ...omitEmpty({ Name: flags.string("name") }),
    Labels: parseKeyValuePairs(flags.strings("label")),
    TaskTemplate: {
      ContainerSpec: await buildContainerSpec({ flags, args, api, env }),
      ...omitEmpty({
        Networks: networks,
        RestartPolicy: buildRestartPolicy(flags),
        LogDriver: buildLogDriver(flags),
      }),
      Resources: buildResourceRequirements(flags),
      Placement: omitEmpty({
        Constraints: [...constraints],
        Preferences: preferences,
        MaxReplicas: maxReplicas === 0 ? undefined : maxReplicas,
      }),
      ForceUpdate: 0,
    },
    Mode: buildMode(flags),
    ...(update === undefined ? {} : { UpdateConfig: update }),
    ...(rollback === undefined ? {} : { RollbackConfig: rollback }),
    EndpointSpec: {
      Mode: flags.string("endpoint-mode", "vip").toLowerCase(),
      ...(ports.length === 0 ? {} : { Ports: ports.map((port) => ({ ...port })) }),
    },
  };
}

async function buildContainerSpec({
  flags,
  args: [image = "", ...args],
  api,
  env,
}: ServiceSpecInput): Promise<JsonObject> {
  const resolveReferences = (kind: "secret" | "config"): ReturnType<typeof resolveFileReferences> =>
    resolveFileReferences(api, kind, parseFlagValues(flags, kind, parseFileReference));
  return {
    Image: withDefaultTag(image),
    Init: flags.bool("init"),
    ...omitEmpty({
      Labels: parseKeyValuePairs(flags.strings("container-label")),
      Command: flags.has("entrypoint")
        ? parseFlagValue("entrypoint", flags.string("entrypoint"), splitShellWords)
        : undefined,
      Args: args,
      Env: [
        ...(await loadEnvironmentVariables(flags.strings("env-file"), flags.strings("env"), env)),
      ],
      Hostname: flags.string("hostname"),
      Dir: flags.string("workdir"),
      User: flags.string("user"),
      Groups: [...flags.strings("group")],
      StopSignal: flags.string("stop-signal"),
      TTY: flags.bool("tty"),
      ReadOnly: flags.bool("read-only"),
      Mounts: parseFlagValues(flags, "mount", parseMountFlag),
      Hosts: parseFlagValues(flags, "host", parseHostEntry),
      Healthcheck: buildHealthcheck(flags),
      Secrets: await resolveReferences("secret"),
      Configs: await resolveReferences("config"),
      Isolation: flags.string("isolation"),
      Sysctls: parseKeyValuePairs(flags.strings("sysctl")),
      CapabilityAdd: normalizeCapabilities(flags.strings("cap-add")),
      CapabilityDrop: normalizeCapabilities(flags.strings("cap-drop")),
      Ulimits: parseFlagValues(flags, "ulimit", parseUlimit),
    }),
    DNSConfig: omitEmpty({
      Nameservers: [...flags.strings("dns")],
      Search: [...flags.strings("dns-search")],
      Options: [...flags.strings("dns-option")],
    }),
    ...(flags.has("stop-grace-period")
      ? { StopGracePeriod: flags.number("stop-grace-period") ?? 0 }
      : {}),
  };
}

function buildMode(flags: FlagSet): JsonObject {
  const mode = flags.string("mode", "replicated");
  const replicas = flags.number("replicas");
  const concurrent = flags.number("max-concurrent");
  const isGlobal = mode === "global" || mode === "global-job";
  if (isGlobal && replicas !== undefined)
    throw new BadRequestError("replicas can only be used with replicated or replicated-job mode");
  if (isGlobal && flags.has("replicas-max-per-node"))
    throw new BadRequestError(
      "replicas-max-per-node can only be used with replicated or replicated-job mode",
    );
  if (mode !== "replicated-job" && concurrent !== undefined)
    throw new BadRequestError("max-concurrent can only be used with replicated-job mode");
  switch (mode) {
    case "global":
      return { Global: {} };
    case "global-job":
      return { GlobalJob: {} };
    case "replicated":
      return { Replicated: replicas === undefined ? {} : { Replicas: replicas } };
    case "replicated-job":
      return {
        ReplicatedJob: omitEmpty({
          MaxConcurrent: concurrent ?? replicas,
          TotalCompletions: replicas,
        }),
      };
    default:
      throw new BadRequestError(`Unknown mode: ${mode}, only replicated and global supported`);
  }
}

/** Applies the limit and reservation flags to the existing resource requirements. */
export function buildResourceRequirements(flags: FlagSet, before: JsonObject = {}): JsonObject {
  const [limits, reservations] = [before["Limits"], before["Reservations"]] as readonly (
    | JsonObject
    | undefined
  )[];
  const amount = (flag: string, read: (text: string) => number): number | undefined =>
    flags.has(flag) ? parseFlagValue(flag, flags.string(flag), read) : undefined;
  const generic = flags.strings("generic-resource").flatMap(parseGenericResourceFlag);
  return {
    Limits: {
      ...limits,
      ...omitEmpty({
        NanoCPUs: amount("limit-cpu", parseNanoCpus),
        MemoryBytes: amount("limit-memory", parseByteSize),
        Pids: flags.number("limit-pids"),
      }),
    },
    Reservations: {
      ...reservations,
      ...omitEmpty({
        NanoCPUs: amount("reserve-cpu", parseNanoCpus),
        MemoryBytes: amount("reserve-memory", parseByteSize),
        GenericResources: generic,
      }),
    },
  };
}

export function buildLogDriver(flags: FlagSet): JsonObject | undefined {
  const name = flags.string("log-driver");
  if (name === "") return undefined;
  return { Name: name, ...omitEmpty({ Options: parseKeyValuePairs(flags.strings("log-opt")) }) };
}

export function parsePlacementPreference(text: string): JsonObject {
  const [strategy, value] = splitAtFirstSeparator(text);
  if (!text.includes("="))
    throw new Error('placement preference must be of the format "<strategy>=<arg>"');
  if (strategy !== "spread")
    throw new Error(`unsupported placement preference ${strategy} (only spread is supported)`);
  return { Spread: { SpreadDescriptor: value } };
}

/** Converts `name:address` to an `/etc/hosts` line. */
export function parseHostEntry(text: string): string {
  const [name, address] = splitAtFirstSeparator(text, ":");
  if (address === "" || name === "")
    throw new Error(`bad format for add-host: ${JSON.stringify(text)}`);
  return `${address} ${name}`;
}

const ULIMITS = new Set(
  "core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack".split(
    " ",
  ),
);

export function parseUlimit(text: string): JsonObject {
  const [name, value] = splitAtFirstSeparator(text);
  const [soft = "", hard = soft] = value.split(":");
  if (value === "") throw new Error(`invalid ulimit argument: ${text}`);
  if (!ULIMITS.has(name)) throw new Error(`invalid ulimit type: ${name}`);
  if (!/^-?\d+$/.test(soft) || !/^-?\d+$/.test(hard))
    throw new Error(
      `strconv.ParseInt: parsing ${JSON.stringify(/^-?\d+$/.test(soft) ? hard : soft)}: invalid syntax`,
    );
  if (Number(hard) !== -1 && Number(soft) > Number(hard))
    throw new Error(
      `ulimit soft limit must be less than or equal to hard limit: ${soft} > ${hard}`,
    );
  return { Name: name, Hard: Number(hard), Soft: Number(soft) };
}
