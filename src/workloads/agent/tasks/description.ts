import {
  type Clock,
  type HostInfoProvider,
  type JobSupervisor,
  type Logger,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asStrings,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { encodeReason } from "../../../model/index.ts";
import type {
  GenericResource,
  Labels,
  MissingCapabilities,
  NodeDescription,
} from "../../../model/workload/index.ts";
import { TASK_FEATURE_LEVEL } from "../../../model/workload/index.ts";
import { getObjectField } from "./docker/container-state.ts";
import type { EngineInfo, EngineMonitor } from "./docker/monitor.ts";
import { NODE_DESCRIPTION_REFRESH_MS, RETRY_MAX_MS } from "./limits.ts";

export interface NodeDescriberOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  readonly machine: HostInfoProvider;
  readonly monitor: EngineMonitor | undefined;
  /** Whether this node runs process tasks. */
  readonly processes: boolean;
  /**
   * Returns the capabilities that this node lacks. Docker Engine outages are not included, because
   * `monitor` reports them.
   */
  missingCapabilities(): Promise<MissingCapabilities>;
  /** Returns why the node has no room for new tasks, if it has none. */
  diskPressure(): string | undefined;
  /** Called with the first description and on every change. */
  onChange(description: NodeDescription): void;
}

/** Describes this node at startup, periodically, and when its engine fails or recovers. */
export class NodeDescriber {
  readonly #options: NodeDescriberOptions;
  #wake = new AbortController();
  #last: NodeDescription | undefined;
  #kubeletPort: number | undefined;
  #resolveFirst: () => void = () => undefined;
  readonly #first = new Promise<void>((resolve) => (this.#resolveFirst = resolve));

  constructor(scope: Scope, options: NodeDescriberOptions) {
    this.#options = options;
    options.monitor?.onChange(() => this.refresh());
    scope.signal.addEventListener("abort", () => this.refresh(), { once: true });
    scope.spawn("node description", async (signal) => {
      await options.monitor?.probed;
      const job = options.jobs.add({ name: "node description", signal });
      while (!signal.aborted) {
        this.#wake = new AbortController();
        const read = await job
          .run(() => this.#read())
          .then(
            () => true,
            (error: unknown) => {
              crashOnBug(error);
              options.logger.warn("Failed to describe this node; retrying", { error });
              return false;
            },
          );
        await sleepUnlessAborted(
          options.clock,
          read ? NODE_DESCRIPTION_REFRESH_MS : RETRY_MAX_MS,
          this.#wake.signal,
        );
      }
      // Release the tasks that are waiting for the description, so that they do not delay the
      // agent's shutdown.
      this.#resolveFirst();
    });
  }

  /** Describes the node again without waiting for the next period. */
  refresh(): void {
    this.#wake.abort();
  }

  setKubeletPort(port: number): void {
    this.#kubeletPort = port;
    this.refresh();
  }

  /** Resolves with the description. Rejects with code `unavailable` if the agent stops first. */
  async current(): Promise<NodeDescription> {
    await this.#first;
    if (this.#last === undefined) throw new KvorumError("unavailable", "The agent is stopping");
    return this.#last;
  }

  async #read(): Promise<void> {
    const description = await this.#describe();
    if (!deepEqual(description, this.#last)) {
      this.#last = description;
      this.#options.onChange(description);
    }
    this.#resolveFirst();
  }

  async #describe(): Promise<NodeDescription> {
    const { monitor, machine, processes, missingCapabilities } = this.#options;
    const [info, outage] = [monitor?.info, monitor?.outage];
    const base =
      info === undefined
        ? describeFromMachine(await machine.report(), machine.runtime())
        : describeFromEngine(info);
    const missing = {
      ...(await missingCapabilities()),
      ...(info?.unsupported.overlay && { overlay: { reason: info.unsupported.overlay } }),
      ...(outage && {
        containers: { reason: outage.reason.Text, reasonCode: encodeReason(outage.reason) },
      }),
    };
    const pressure = this.#options.diskPressure();
    return {
      ...base,
      FeatureLevel: TASK_FEATURE_LEVEL,
      ...((info !== undefined || outage?.isLost === false) && { ReportsVolumes: true }),
      Engine: {
        ...base.Engine,
        Plugins: [...(base.Engine.Plugins ?? []), ...(processes ? [PROCESS_RUNTIME] : [])],
      },
      ...(this.#kubeletPort && { KubeletPort: this.#kubeletPort }),
      ...(Object.keys(missing).length > 0 && { MissingCapabilities: missing }),
      ...(pressure !== undefined && { DiskPressure: pressure }),
      ...(outage && { EngineOutage: outage.isLost ? "lost" : "recent" }),
    };
  }
}

export const PROCESSES_OFF =
  "Process tasks are disabled; start the agent with -enable-process-tasks, or set enable_process_tasks";
export const NO_ENGINE =
  "The agent is configured without a container engine; set engine to the address of one";

/** The plugin entry that tells `node inspect` users that this node can run process tasks. */
const PROCESS_RUNTIME = { Type: "Runtime", Name: "process" } as const;

/**
 * Maps each capability that a managed plugin can declare to the plugin type shown in the node
 * description.
 */
const PLUGIN_TYPES: ReadonlyMap<string, string> = new Map([
  ["logdriver", "Log"],
  ["networkdriver", "Network"],
  ["volumedriver", "Volume"],
  ["authz", "Authorization"],
]);

/** Lists built-in, legacy and enabled managed plugins. `GET /info` omits some managed plugins. */
function listPlugins({
  info,
  plugins,
}: EngineInfo): NonNullable<NodeDescription["Engine"]["Plugins"]> {
  const enabled = plugins.filter(({ Enabled }) => Enabled === true);
  return [...PLUGIN_TYPES].flatMap(([capability, Type]) => {
    const managed = enabled.filter((plugin) => {
      const interfaces = asStrings(getObjectField(plugin, "Config", "Interface")["Types"]);
      return interfaces.some((name) => name.startsWith(`docker.${capability}/`));
    });
    const names = new Set([
      ...asStrings(getObjectField(info, "Plugins")[Type]),
      ...managed.map(({ Name }) => String(Name)),
    ]);
    return [...names].sort().map((Name) => ({ Type, Name }));
  });
}

function describeFromEngine(engine: EngineInfo): NodeDescription {
  const { info } = engine;
  const labels = asStrings(info["Labels"]);
  const generic = info["GenericResources"];
  return {
    Hostname: String(info["Name"] ?? ""),
    Platform: {
      Architecture: String(info["Architecture"] ?? ""),
      OS: String(info["OSType"] ?? ""),
    },
    Resources: {
      NanoCPUs: Number(info["NCPU"] ?? 0) * 1e9,
      MemoryBytes: Number(info["MemTotal"] ?? 0),
      ...(isJsonArray(generic) ? { GenericResources: generic.flatMap(parseGenericResource) } : {}),
    },
    Engine: {
      EngineVersion: String(info["ServerVersion"] ?? ""),
      ...(labels.length === 0 ? {} : { Labels: parseLabels(labels) }),
      Plugins: listPlugins(engine),
    },
  };
}

function describeFromMachine(
  report: JsonObject,
  runtime: Readonly<Record<string, string>>,
): NodeDescription {
  return {
    Hostname: String(getObjectField(report, "Host")["hostname"] ?? ""),
    Platform: { Architecture: runtime["arch"] ?? "", OS: runtime["os"] ?? "" },
    Resources: {
      NanoCPUs: Number(runtime["cpu_count"] ?? 0) * 1e9,
      MemoryBytes: Number(getObjectField(report, "Memory")["total"] ?? 0),
    },
    Engine: { EngineVersion: "" },
  };
}

function parseGenericResource(value: JsonValue): readonly GenericResource[] {
  if (!isJsonObject(value)) return [];
  const { NamedResourceSpec: named, DiscreteResourceSpec: amount } = value;
  if (isJsonObject(named))
    return [{ NamedResourceSpec: { Kind: String(named["Kind"]), Value: String(named["Value"]) } }];
  return isJsonObject(amount)
    ? [{ DiscreteResourceSpec: { Kind: String(amount["Kind"]), Value: Number(amount["Value"]) } }]
    : [];
}

function parseLabels(lines: readonly string[]): Labels {
  return Object.fromEntries(
    lines
      .map((line) => line.split(/=(.*)/s).slice(0, 2))
      .map(([name = "", value = ""]) => [name, value]),
  );
}
