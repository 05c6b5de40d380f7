import { isIP } from "node:net";
import type { Overlay } from "../../agent/network/overlay/index.ts";
import type { ServiceNames } from "../../agent/network/proxy/index.ts";
import { startDns } from "../../api/dns/index.ts";
import type { Files, Logger, Platform } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { Scope } from "../../lib/util/scope.ts";
import type { RunningClient, RunningNode } from "../roles/index.ts";
import { CONTAINER_ANSWERS } from "./limits.ts";

/** Where systems tell of their name servers. With the first one of systemd, the second has the servers behind it. */
const RESOLVER_FILES = ["/etc/resolv.conf", "/run/systemd/resolve/resolv.conf"];

export interface ContainerNamesOptions {
  readonly agent: RunningNode | RunningClient;
  readonly overlay: Overlay;
  readonly names: ServiceNames;
  readonly platform: Platform;
  readonly logger: Logger;
}

/**
 * Answers containers on overlay networks, which ask at the gateway: for names of services, and those of the catalog. Other questions are refused, and go on to the
 * servers that this gives: those of this machine. `undefined`: nobody can be answered.
 */
export async function openContainerNames(
  scope: Scope,
  { agent, overlay, names, platform, logger }: ContainerNamesOptions,
): Promise<readonly string[] | undefined> {
  const { config, ownBackend: backend } = agent;
  const { domain, altDomain, translateWanAddrs } = config.dns;
  const servers = await nameServers(platform.files);
  const reached = servers.filter((server) => !isLoopback(server));
  // Containers cannot reach those of this machine alone, but the agent can.
  const recursors = reached.length > 0 ? [] : servers.map((server) => (server.includes(":") ? `[${server}]:53` : `${server}:53`));
  try {
    scope.use(
      await startDns({
        identity: { domain, altDomain, translateWanAddrs, datacenter: config.datacenter, nodeName: config.nodeName },
        settings: { ...config.dns, recursors, udpAnswerLimit: CONTAINER_ANSWERS },
        listenAddresses: ["0.0.0.0:53"],
        listenOn: overlay.network,
        clientNames: names,
        local: undefined,
        cache: undefined,
        backend,
        platform,
      }),
    );
    return reached;
  } catch (error) {
    if (!(error instanceof KvorumError)) throw error;
    logger.warn("Containers find only the services of their own node by name", { error: error.message });
    return undefined;
  }
}

async function nameServers(files: Files): Promise<readonly string[]> {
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
