import { isIP } from "node:net";
import { resolve } from "node:path";
import { type DnsOptions, type DnsServer, startDnsServer } from "../../../api/dns/index.ts";
import type { RunningClient, RunningServer } from "../../../daemon/roles/index.ts";
import type { FileSystem, Logger, Platform } from "../../../lib/platform/index.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { OverlayNetworkManager } from "../../agent/network/overlay/index.ts";
import { createEndpointZone, DnsProxySupervisor } from "../dns-proxy/index.ts";
import type { RunTasksOptions } from "./task-runner.ts";

/** The highest effective `udp_answer_limit`, for the catalog names that containers query. */
const CONTAINER_DNS_ANSWER_LIMIT = 8;
/**
 * Files that list the system's name servers. With systemd-resolved, the first has only the local
 * stub and the second has the upstream servers.
 */
const RESOLVER_FILES = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];
export const CONTAINER_DNS_ADDRESS = "0.0.0.0:53";

export interface ContainerDnsOptions extends Pick<RunTasksOptions, "traffic" | "environment"> {
  readonly agent: RunningServer | RunningClient;
  /** The node's data directory, which the configuration of a locked agent omits. */
  readonly dataDir: string;
  readonly overlay: OverlayNetworkManager;
  readonly platform: Platform;
  readonly logger: Logger;
}

/**
 * Starts a DNS server for containers on the overlay gateway. It resolves swarm service names and
 * catalog names. It refuses all other queries, so that containers fall back to the host's name
 * servers. Returns the host's name servers, or `undefined` if the DNS server cannot start.
 */
export async function startContainerDns(
  scope: Scope,
  { agent, overlay, traffic, environment, dataDir, platform, logger }: ContainerDnsOptions,
): Promise<readonly string[] | undefined> {
  const { config, tokens, backend } = agent;
  const { domain, altDomain, translateWanAddrs } = config.dns;
  const servers = await readNameServers(platform.files);
  const reachable = servers.filter((server) => !isLoopback(server));
  // Containers cannot reach name servers on the host's loopback interface. If the host has no other
  // name servers, the agent forwards the containers' queries to the loopback ones.
  const recursors =
    reachable.length > 0
      ? []
      : servers.map((server) => (server.includes(":") ? `[${server}]:53` : `${server}:53`));
  const { datacenter, nodeName } = config;
  const identity = { domain, altDomain, translateWanAddrs, datacenter, nodeName };
  const settings = { ...config.dns, recursors, udpAnswerLimit: CONTAINER_DNS_ANSWER_LIMIT };
  const options: DnsOptions = {
    identity,
    settings,
    listenAddresses: [CONTAINER_DNS_ADDRESS],
    listenOn: overlay.network,
    clientNames: traffic.names,
    clientZone: createEndpointZone(scope, traffic.endpointNames),
    answers: agent.answers,
    getToken: () => (config.access.enabled ? tokens.forDns : ""),
    members: agent.pools?.lan,
    registrations: agent.local,
    backend,
    platform,
  };
  let server: DnsServer | undefined;
  scope.use(tokens.onChange(() => server?.clearCache()));
  const supervisor =
    environment.isStandalone !== true || dataDir === ""
      ? undefined
      : new DnsProxySupervisor({
          clock: platform.clock,
          logger,
          traffic,
          isNeeded: () => overlay.hasContainers && !traffic.isLeaving,
          proxy: {
            identity,
            settings,
            namespace: overlay.namespace,
            address: CONTAINER_DNS_ADDRESS,
            socketPath: resolve(dataDir, "proxy", "dns.sock"),
            gracePeriodMs: config.engine.proxyGracePeriodMs,
          },
        });
  if (supervisor?.hasPredecessor === true) {
    // The takeover needs the node's assignments, which are read only after this function returns.
    scope.spawn("DNS for containers", async (signal) => {
      await supervisor.waitForTakeover(signal);
      await using started = signal.aborted ? undefined : await tryStartServer(options, logger);
      server = started;
      if (server !== undefined) await supervisor.run(server, signal);
    });
    return reachable;
  }
  const started = await tryStartServer(options, logger);
  if (started === undefined) return undefined;
  server = scope.use(started);
  if (supervisor !== undefined)
    scope.spawn("DNS for containers", (signal) => supervisor.run(started, signal));
  return reachable;
}

async function tryStartServer(options: DnsOptions, logger: Logger): Promise<DnsServer | undefined> {
  try {
    return await startDnsServer(options);
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.warn(
      "Failed to start DNS for containers; they can resolve only services on their own node",
      { error: error.message },
    );
    return undefined;
  }
}

async function readNameServers(files: FileSystem): Promise<readonly string[]> {
  const found: string[] = [];
  for (const path of RESOLVER_FILES) {
    const text = (await files.read(path))?.toString("utf8") ?? "";
    for (const [, address = ""] of text.matchAll(/^[ \t]*nameserver[ \t]+([^\s#;]+)/gm))
      if (isIP(address) !== 0 && !found.includes(address)) found.push(address);
    if (found.some((address) => !isLoopback(address))) break;
  }
  return found;
}

function isLoopback(address: string): boolean {
  return address.startsWith("127.") || address === "::1";
}
