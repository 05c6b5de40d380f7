import { Resolver } from "node:dns/promises";
import { isIP } from "node:net";
import type { OverlayNetworkManager } from "../../agent/network/overlay/index.ts";
import type { EndpointDnsResolver, ServiceNameResolver } from "../../agent/network/proxy/index.ts";
import { type AuthoritativeZone, startDnsServer } from "../../api/dns/index.ts";
import type { FileSystem, Logger, Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RunningClient, RunningServer } from "../roles/index.ts";
import { CONTAINER_DNS_ANSWER_LIMIT, EXTERNAL_NAME_LOOKUP_TIMEOUT_MS } from "./limits.ts";

/**
 * Files that list the system's name servers. With systemd-resolved, the first has only the local
 * stub and the second has the upstream servers.
 */
const RESOLVER_FILES = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

export interface ContainerDnsOptions {
  readonly agent: RunningServer | RunningClient;
  readonly overlay: OverlayNetworkManager;
  readonly names: ServiceNameResolver;
  readonly endpointNames: EndpointDnsResolver;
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
  { agent, overlay, names, endpointNames, platform, logger }: ContainerDnsOptions,
): Promise<readonly string[] | undefined> {
  const { config, ownBackend: backend } = agent;
  const { domain, altDomain, translateWanAddrs } = config.dns;
  const servers = await readNameServers(platform.files);
  const reachable = servers.filter((server) => !isLoopback(server));
  // Containers cannot reach name servers on the host's loopback interface. If the host has no other
  // name servers, the agent forwards the containers' queries to the loopback ones.
  const recursors =
    reachable.length > 0
      ? []
      : servers.map((server) => (server.includes(":") ? `[${server}]:53` : `${server}:53`));
  try {
    scope.use(
      await startDnsServer({
        identity: {
          domain,
          altDomain,
          translateWanAddrs,
          datacenter: config.datacenter,
          nodeName: config.nodeName,
        },
        settings: { ...config.dns, recursors, udpAnswerLimit: CONTAINER_DNS_ANSWER_LIMIT },
        listenAddresses: ["0.0.0.0:53"],
        listenOn: overlay.network,
        clientNames: names,
        clientZone: createEndpointZone(scope, endpointNames),
        local: undefined,
        cache: undefined,
        backend,
        platform,
      }),
    );
    return reachable;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.warn(
      "Failed to start DNS for containers; they can resolve only services on their own node",
      { error: error.message },
    );
    return undefined;
  }
}

function createEndpointZone(scope: Scope, names: EndpointDnsResolver): AuthoritativeZone {
  const resolver = new Resolver({ timeout: EXTERNAL_NAME_LOOKUP_TIMEOUT_MS, tries: 1 });
  scope.defer(() => resolver.cancel());
  return {
    find: (name) => names.find(name),
    resolveExternal: (name, version) =>
      (version === 4 ? resolver.resolve4(name) : resolver.resolve6(name)).catch(() => []),
  };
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
