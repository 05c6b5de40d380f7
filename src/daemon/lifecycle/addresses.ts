import { createServer, isIP } from "node:net";
import { formatAddress, parseAddress } from "../../lib/platform/index.ts";
import type { NetInterface } from "../config/index.ts";
import { Refusal } from "./refusal.ts";

/** Where managers take newcomers in, unless told otherwise. */
export const MANAGER_PORT = "2377";

export interface ManagerAddresses {
  readonly listen: string;
  readonly advertise: string;
}

export interface AddressRequest {
  /** As `swarm init` and `swarm join` send them: an IP address or a network interface, with or without a port. */
  readonly listen: string;
  readonly advertise: string;
  /** IP address that others reach this agent by. */
  readonly own: string;
  readonly interfaces: readonly NetInterface[];
}

/** Settles the addresses of a manager. Throws `Refusal` in Docker's words. */
export function managerAddresses({ listen, advertise, own, interfaces }: AddressRequest): ManagerAddresses {
  if (listen === "") throw new Refusal(400, 'invalid ListenAddr "": invalid empty address');
  const [listenHost, listenPort] = split(listen, MANAGER_PORT);
  const listenIp = addressOf(listenHost, interfaces);
  if (listenIp === undefined) throw new Refusal(400, "listen address must be an IP address or network interface (with optional port number)");
  // The docker command sends 0.0.0.0 by default, which to Docker means all addresses of both versions of IP.
  const listenFor = (advertised: string): string => joined(isAny(listenIp) && isIP(advertised) === 6 ? "::" : listenIp, listenPort);
  if (advertise === "") return { listen: listenFor(own), advertise: joined(isAny(listenIp) ? own : listenIp, listenPort) };
  const [host, port] = split(advertise, listenPort);
  const ip = addressOf(host, interfaces);
  if (ip === undefined || isAny(ip)) throw new Refusal(400, "advertise address must be a non-zero IP address or network interface (with optional port number)");
  return { listen: listenFor(ip), advertise: joined(ip, port) };
}

const LISTEN_FAULTS: Readonly<Record<string, string>> = {
  EADDRINUSE: "address already in use",
  EADDRNOTAVAIL: "cannot assign requested address",
  EACCES: "permission denied",
};

/** Throws a `Refusal` where a manager could not take newcomers in: better before there is a cluster than after. */
export function checkFree(listen: string): Promise<void> {
  const { host, port } = parseAddress(listen);
  return new Promise((resolve, reject) => {
    const server = createServer();
    server.once("error", (error: NodeJS.ErrnoException) => {
      const why = LISTEN_FAULTS[error.code ?? ""] ?? error.message;
      reject(new Refusal(500, `manager stopped: failed to listen on remote API address: listen tcp ${listen}: bind: ${why}`));
    });
    server.listen({ host, port }, () => server.close(() => resolve()));
  });
}

/** Host and port of a text that may lack the port. */
export function split(address: string, otherwise: string): readonly [string, string] {
  const [, inner, plain, port] = /^(?:\[([^\]]+)\]|([^:]*))(?::([^:]*))?$/.exec(address) ?? [];
  return [inner ?? plain ?? address, port ?? otherwise];
}

function addressOf(host: string, interfaces: readonly NetInterface[]): string | undefined {
  if (isIP(host) !== 0) return host;
  const own = interfaces.filter(({ name }) => name === host);
  return (own.find(({ family }) => family === 4) ?? own[0])?.address;
}

function isAny(ip: string): boolean {
  return ip === "0.0.0.0" || ip === "::";
}

/** The port is not looked at: what is no number finds its fault where it is used. */
function joined(ip: string, port: string): string {
  return `${formatAddress(ip, 0).slice(0, -1)}${port}`;
}
