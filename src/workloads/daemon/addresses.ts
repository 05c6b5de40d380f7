import { createServer, isIP } from "node:net";
import type { NetInterface } from "../../daemon/config/index.ts";
import { formatAddress, parseAddress } from "../../lib/platform/index.ts";
import { SwarmRequestError } from "./errors.ts";

/** The default port on which managers accept join requests. */
export const DEFAULT_MANAGER_PORT = "2377";

export interface ManagerAddresses {
  readonly listen: string;
  readonly advertise: string;
  /** The agent's own IP address, from which the other two may be derived. */
  readonly agentAddress: string;
}

export interface ManagerAddressOptions {
  /**
   * An IP address or network interface with an optional port, as sent by `swarm init` and `swarm
   * join`.
   */
  readonly listen: string;
  readonly advertise: string;
  /** This agent's advertised IP address. */
  readonly own: string;
  readonly interfaces: readonly NetInterface[];
}

/**
 * Resolves a manager's listen and advertise addresses. Throws Docker's error if they are invalid.
 */
export function resolveManagerAddresses({
  listen,
  advertise,
  own,
  interfaces,
}: ManagerAddressOptions): ManagerAddresses {
  if (listen === "")
    throw new SwarmRequestError(400, 'invalid ListenAddr "": invalid empty address');
  const [listenHost, listenPort] = splitManagerAddress(listen, DEFAULT_MANAGER_PORT);
  const listenIp = resolveHostOrInterface(listenHost, interfaces);
  if (listenIp === undefined)
    throw new SwarmRequestError(
      400,
      "listen address must be an IP address or network interface (with optional port number)",
    );
  // The Docker CLI sends 0.0.0.0 by default, which Docker treats as all IPv4 and IPv6 addresses.
  const listenFor = (advertised: string): string =>
    formatAddress(isUnspecified(listenIp) && isIP(advertised) === 6 ? "::" : listenIp, listenPort);
  if (advertise === "")
    return {
      listen: listenFor(own),
      advertise: formatAddress(isUnspecified(listenIp) ? own : listenIp, listenPort),
      agentAddress: own,
    };
  const [host, port] = splitManagerAddress(advertise, listenPort);
  const ip = resolveHostOrInterface(host, interfaces);
  if (ip === undefined || isUnspecified(ip))
    throw new SwarmRequestError(
      400,
      "advertise address must be a non-zero IP address or network interface (with optional port number)",
    );
  return { listen: listenFor(ip), advertise: formatAddress(ip, port), agentAddress: own };
}

/**
 * Returns stored addresses with the agent's previous IP address replaced by its current one. Any
 * other host was chosen by the operator, and stays.
 */
export function followAgentAddress(
  stored: Omit<ManagerAddresses, "agentAddress"> & Partial<ManagerAddresses>,
  { own, interfaces }: Pick<ManagerAddressOptions, "own" | "interfaces">,
): ManagerAddresses {
  const [listenHost, listenPort] = splitManagerAddress(stored.listen, DEFAULT_MANAGER_PORT);
  const [host, port] = splitManagerAddress(stored.advertise, listenPort);
  // Releases before 0.8.0 stored no agent address, so any move before the upgrade is unknown.
  const previous = stored.agentAddress ?? own;
  if (previous === own)
    return { listen: stored.listen, advertise: stored.advertise, agentAddress: own };
  const follow = (ip: string): string => (ip === previous ? own : ip);
  return resolveManagerAddresses({
    listen: formatAddress(follow(listenHost), listenPort),
    advertise: formatAddress(follow(host), port),
    own,
    interfaces,
  });
}

/**
 * Returns the address that the join listener binds. Every client sends a wildcard by default, so that
 * stands for `bind_addr`, or for another local address that the operator has chosen to advertise.
 */
export function chooseListenAddress(
  { listen, advertise }: Pick<ManagerAddresses, "listen" | "advertise">,
  bindAddr: string,
  interfaces: readonly NetInterface[],
): string {
  const [host, port] = splitManagerAddress(listen, DEFAULT_MANAGER_PORT);
  if (!isUnspecified(host) || isUnspecified(bindAddr)) return listen;
  const [advertised] = splitManagerAddress(advertise, "");
  const isLocal = interfaces.some(({ address }) => address === advertised);
  return formatAddress(isLocal ? advertised : bindAddr, port);
}

const LISTEN_ERROR_MESSAGES: Readonly<Record<string, string>> = {
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EACCES: "permission denied",
};

/**
 * Rejects with Docker's error if the listen address cannot be bound. Called before the cluster is
 * created.
 */
export function assertCanListen(listen: string): Promise<void> {
  const { host, port } = parseAddress(listen);
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", (error: NodeJS.ErrnoException) => {
      const reason = LISTEN_ERROR_MESSAGES[error.code ?? ""] ?? error.message;
      reject(
        new SwarmRequestError(
          500,
          `manager stopped: failed to listen on remote API address: listen tcp ${listen}: bind: ${reason}`,
        ),
      );
    });
    server.listen({ host, port }, () => server.close(() => resolve()));
  });
}

/** Splits an address into host and port, using `defaultPort` if it has none. */
export function splitManagerAddress(
  address: string,
  defaultPort: string,
): readonly [string, string] {
  const [, inner, plain, port] = /^(?:\[([^\]]+)\]|([^:]*))(?::([^:]*))?$/.exec(address) ?? [];
  return [inner ?? plain ?? address, port ?? defaultPort];
}

function resolveHostOrInterface(
  host: string,
  interfaces: readonly NetInterface[],
): string | undefined {
  if (isIP(host) !== 0) return host;
  const own = interfaces.filter(({ name }) => name === host);
  return (own.find(({ family }) => family === 4) ?? own[0])?.address;
}

function isUnspecified(ip: string): boolean {
  return ip === "0.0.0.0" || ip === "::";
}

/**
 * Throws `SwarmRequestError` unless `DataPathAddr` is empty or resolves to the advertised address,
 * which is the only one that carries overlay traffic.
 */
export function checkDataPathAddress(
  requested: string,
  advertise: string,
  interfaces: Parameters<typeof resolveHostOrInterface>[1],
): void {
  const [advertised] = splitManagerAddress(advertise, "");
  if (requested === "" || resolveHostOrInterface(requested, interfaces) === advertised) return;
  throw new SwarmRequestError(
    400,
    `DataPathAddr (--data-path-addr) ${requested} is not supported: overlay traffic uses the advertised address ${advertised}. Omit it, or advertise that address`,
  );
}
