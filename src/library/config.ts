import { createSocket } from "node:dgram";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import {
  type ConfigFileSystem,
  type ConfigOverride,
  localConfigFileSystem,
  localHostInfo,
  type RuntimeConfig,
  loadConfig as readConfig,
} from "../daemon/config/index.ts";
import { KvorumError } from "../lib/util/errors.ts";
import { mapValues } from "../lib/util/objects.ts";
import { Scope } from "../lib/util/scope.ts";
import type { AgentConfig, ConfigRequest, Settings } from "./types.ts";

const LOOPBACK = "127.0.0.1";
/**
 * Maximum number of attempts to find each port. Retries are needed because a port that is free for
 * TCP may be in use for UDP.
 */
const TRIES_PER_PORT = 20;

/** A complete configuration and the request that it was loaded from. */
export interface LoadedConfig {
  readonly request: ConfigRequest;
  /** Ports that were selected automatically. */
  readonly free: Ports;
  readonly runtime: RuntimeConfig;
}

type Ports = Readonly<Record<string, unknown>>;

/** Ports that a development agent opens. */
const DEV_PORTS = ["server", "http", "dns", "serf_lan", "serf_wan"];
/**
 * Names of the in-memory files that hold programmatic settings. They are merged like other
 * configuration files, and the names appear in error messages.
 */
const DEV_PORTS_FILE = "<free ports>.json";
const DEFAULTS_FILE = "<defaults>.json";
const SETTINGS_FILE = "<settings>.json";

const loaded = new WeakMap<AgentConfig, LoadedConfig>();

/**
 * Loads and validates a configuration. Rejects with a `KvorumError` with code `config` that names
 * the source and setting.
 */
export async function loadConfig(request: ConfigRequest = {}): Promise<AgentConfig> {
  const all = await loadConfigWithFreePorts(request);
  const { nodeName, datacenter, server, dataDir, warnings } = all.runtime;
  const config = Object.freeze({ nodeName, datacenter, server, dataDir, warnings });
  loaded.set(config, all);
  return config;
}

/**
 * Returns the full configuration that corresponds to `config`. Throws `KvorumError` if `config` was
 * not returned by `loadConfig`.
 */
export function getLoadedConfig(config: AgentConfig): LoadedConfig {
  const found = loaded.get(config);
  if (found === undefined)
    throw new KvorumError("config", "The configuration of startAgent must come from loadConfig");
  return found;
}

/** Selects free ports and loads the configuration with them. */
export async function loadConfigWithFreePorts(request: ConfigRequest): Promise<LoadedConfig> {
  const requested = Object.entries(getPorts(request.settings)).flatMap(([name, port]) =>
    port === 0 ? [name] : [],
  );
  const names = [...new Set([...(request.dev === true ? DEV_PORTS : []), ...requested])];
  const numbers = await findFreePorts(names.length);
  const free = Object.fromEntries(names.map((name, at) => [name, numbers[at]]));
  return { request, free, runtime: await loadConfigWithPorts({ request, free }) };
}

/** Loads the configuration, reusing the ports that were already selected. */
export function loadConfigWithPorts(
  {
    request: { dev = false, files = [], settings = {} },
    free,
  }: Pick<LoadedConfig, "request" | "free">,
  override?: ConfigOverride,
): Promise<RuntimeConfig> {
  const ports = mapValues(getPorts(settings), (port, name) => (port === 0 ? free[name] : port));
  const virtualFiles = new Map<string, Settings>([
    // Disable containers by default, so that an embedded agent uses the host's Docker Engine only
    // if the caller configures it.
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
    files: withVirtualFiles(virtualFiles),
    host: localHostInfo,
    override,
  });
}

function getPorts({ ports }: Settings = {}): Ports {
  return typeof ports === "object" && ports !== null ? { ...ports } : {};
}

/** Overlays in-memory virtual files on the local file system. */
function withVirtualFiles(virtualFiles: ReadonlyMap<string, Settings>): ConfigFileSystem {
  return {
    kind: async (path) => (virtualFiles.has(path) ? "file" : localConfigFileSystem.kind(path)),
    read: async (path) => {
      const settings = virtualFiles.get(path);
      return settings === undefined
        ? localConfigFileSystem.read(path)
        : Buffer.from(JSON.stringify(settings));
    },
    list: localConfigFileSystem.list,
  };
}

/**
 * Finds distinct loopback ports that are free for both TCP and UDP. Another process may take one
 * before the caller binds it.
 */
async function findFreePorts(count: number): Promise<readonly number[]> {
  // Keep all ports bound until the last one is found, or the system could return the same port
  // twice.
  await using held = new Scope();
  const found: number[] = [];
  for (let tries = count * TRIES_PER_PORT; found.length < count && tries > 0; tries -= 1) {
    const port = await holdTcp(held);
    if (await holdUdp(held, port)) found.push(port);
  }
  return found;
}

async function holdTcp(held: Scope): Promise<number> {
  const server = createServer().listen(0, LOOPBACK);
  held.defer(() => new Promise((resolve) => server.close(() => resolve())));
  await once(server, "listening");
  return (server.address() as AddressInfo).port;
}

async function holdUdp(held: Scope, port: number): Promise<boolean> {
  const socket = createSocket("udp4");
  held.defer(() => new Promise((resolve) => socket.close(() => resolve())));
  socket.bind(port, LOOPBACK);
  try {
    await once(socket, "listening");
    return true;
  } catch {
    return false; // The port is in use; the caller tries another.
  }
}
