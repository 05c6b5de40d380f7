import { KvorumError } from "../../lib/util/errors.ts";
import { type ConfigFiles, diskFiles, type Override, type RuntimeConfig, loadConfig as readConfig, thisHost } from "../config/index.ts";
import { freePorts } from "./free-ports.ts";
import type { AgentConfig, ConfigRequest, Settings } from "./types.ts";

/** A configuration in full, and what it was made of. */
export interface LoadedConfig {
  readonly request: ConfigRequest;
  /** Ports that were chosen because any would do. */
  readonly free: Ports;
  readonly runtime: RuntimeConfig;
}

type Ports = Readonly<Record<string, unknown>>;

/** Ports that a development agent opens. */
const DEV_PORTS = ["server", "http", "dns", "serf_lan", "serf_wan"];
/** Stand for files in the order of sources, and name the source in messages. */
const DEV_PORTS_FILE = "<free ports>.json";
const DEFAULTS_FILE = "<defaults>.json";
const SETTINGS_FILE = "<settings>.json";

const loaded = new WeakMap<AgentConfig, LoadedConfig>();

/** Reads a configuration and checks it. Rejects with a `KvorumError` of code `config` that names source and setting. */
export async function loadConfig(request: ConfigRequest = {}): Promise<AgentConfig> {
  const all = await withFreePorts(request);
  const { nodeName, datacenter, server, dataDir, warnings } = all.runtime;
  const config = Object.freeze({ nodeName, datacenter, server, dataDir, warnings });
  loaded.set(config, all);
  return config;
}

/** Throws `KvorumError` for an object that `loadConfig` did not make. */
export function loadedOf(config: AgentConfig): LoadedConfig {
  const found = loaded.get(config);
  if (found === undefined) throw new KvorumError("config", "The configuration of startAgent must come from loadConfig");
  return found;
}

/** Chooses free ports and reads the configuration with them. */
export async function withFreePorts(request: ConfigRequest): Promise<LoadedConfig> {
  const asked = Object.entries(portsOf(request.settings)).flatMap(([name, port]) => (port === 0 ? [name] : []));
  const names = [...new Set([...(request.dev === true ? DEV_PORTS : []), ...asked])];
  const numbers = await freePorts(names.length);
  const free = Object.fromEntries(names.map((name, at) => [name, numbers[at]]));
  return { request, free, runtime: await readAgain({ request, free }) };
}

/** Reads the configuration anew, with the free ports it had. */
export function readAgain(
  { request: { dev = false, files = [], settings = {} }, free }: Pick<LoadedConfig, "request" | "free">,
  override?: Override,
): Promise<RuntimeConfig> {
  const ports = Object.fromEntries(Object.entries(portsOf(settings)).map(([name, port]) => [name, port === 0 ? free[name] : port]));
  const own = new Map<string, Settings>([
    // A library must not take over the host's Docker Engine unless it is configured to.
    [DEFAULTS_FILE, { engine: "none" }],
    [DEV_PORTS_FILE, { ports: Object.fromEntries(DEV_PORTS.map((name) => [name, free[name]])) }],
    [SETTINGS_FILE, Object.keys(ports).length === 0 ? settings : { ...settings, ports }],
  ]);
  const sources = [DEFAULTS_FILE, ...(dev ? [DEV_PORTS_FILE] : []), ...files, SETTINGS_FILE];
  return readConfig({
    flags: new Map<string, boolean | readonly string[]>([
      ["dev", dev],
      ["config-file", sources],
    ]),
    files: filesWith(own),
    host: thisHost,
    override,
  });
}

function portsOf({ ports }: Settings = {}): Ports {
  return typeof ports === "object" && ports !== null ? { ...ports } : {};
}

/** The files of this machine, and some that exist here alone. */
function filesWith(own: ReadonlyMap<string, Settings>): ConfigFiles {
  return {
    kind: async (path) => (own.has(path) ? "file" : diskFiles.kind(path)),
    read: async (path) => {
      const settings = own.get(path);
      return settings === undefined ? diskFiles.read(path) : Buffer.from(JSON.stringify(settings));
    },
    list: diskFiles.list,
  };
}
