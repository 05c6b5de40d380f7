import {
  getServiceOptions,
  type IngressRoute,
  type PortConfig,
  restrictsAccess,
  type ServiceRoutingInfo,
} from "../../../../model/workload/index.ts";

const LOOPBACK_ADDRESS = /^((::ffff:)?127\.|\[?[0:]+:0*1\]?$)/i;

/** Identifies a port that the tasks of a service listen on. */
export function getTargetKey(
  serviceId: string,
  { Protocol = "tcp", TargetPort }: PortConfig,
): string {
  return `${serviceId}/${Protocol}/${TargetPort}`;
}

/**
 * Returns the keys of the target ports that any client can reach, so that a direct connection to a
 * task bypasses no loopback address or route restriction, and cannot forge a PROXY header.
 */
export function listUnrestrictedTargets(
  services: readonly ServiceRoutingInfo[],
  routes: readonly IngressRoute[],
): ReadonlySet<string> {
  const published = new Set<string>();
  const routed = new Set<string>();
  const restricted = new Set<string>();
  for (const { id, labels, ports } of services)
    for (const port of ports) {
      const isRestricted =
        LOOPBACK_ADDRESS.test(port.HostIp ?? "") ||
        getServiceOptions(labels).proxyProtocol !== undefined;
      (isRestricted ? restricted : published).add(getTargetKey(id, port));
    }
  for (const { backend, options } of routes) {
    if (backend === undefined) continue;
    const key = getTargetKey(backend.id, { TargetPort: backend.port });
    (restrictsAccess(options) ? restricted : routed).add(key);
  }
  // A published port exposes all of its target, but a route may expose only one path.
  return new Set([...published, ...[...routed].filter((key) => !restricted.has(key))]);
}
