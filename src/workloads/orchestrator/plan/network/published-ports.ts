import { SetMap } from "../../../../lib/util/collections/set-map.ts";
import type { PortConfig, ServiceRow } from "../../../../model/workload/index.ts";
import { DYNAMIC_PORT_RANGE_END, DYNAMIC_PORT_RANGE_START } from "../limits.ts";

/** Returns the key under which a published port must be unique, such as `8080/tcp`. */
export function getPublishedPortKey({ PublishedPort = 0, Protocol = "tcp" }: PortConfig): string {
  return `${PublishedPort}/${Protocol}`;
}

/**
 * Returns the lookup keys that mark a host-mode port as used on its node, such as `8080/tcp` and
 * `*:8080/tcp`.
 */
export function listHostPortClaims(port: PortConfig): readonly string[] {
  const key = getPublishedPortKey(port);
  return [key, `${getListenAddress(port)}:${key}`];
}

/**
 * Returns the lookup keys of the port reservations that would conflict with this host-mode port.
 */
export function listHostPortConflicts(port: PortConfig): readonly string[] {
  const [key, address] = [getPublishedPortKey(port), getListenAddress(port)];
  return address === "*" ? [key] : [`${address}:${key}`, `*:${key}`];
}

function getListenAddress({ HostIp = "" }: PortConfig): string {
  return ["", "0.0.0.0", "::"].includes(HostIp) ? "*" : HostIp.toLowerCase();
}

/** Tracks which services own each ingress port, including plans that are not written yet. */
export class IngressPortRegistry {
  /** Services can share a port number if they publish it on different addresses. */
  readonly #owners = new SetMap<string, string>();

  change(id: string, before: ServiceRow | undefined, after: ServiceRow | undefined): void {
    for (const key of listIngressPortKeys(before)) this.#owners.delete(key, id);
    for (const key of listIngressPortKeys(after)) this.#owners.add(key, id);
  }

  /** Returns an unused port number, or `undefined` if the automatic range is exhausted. */
  findFree(port: PortConfig, taken: ReadonlySet<string>): number | undefined {
    for (let number = DYNAMIC_PORT_RANGE_START; number <= DYNAMIC_PORT_RANGE_END; number++) {
      const key = getPublishedPortKey({ ...port, PublishedPort: number });
      if (this.#owners.get(key).size === 0 && !taken.has(key)) return number;
    }
    return undefined;
  }
}

function listIngressPortKeys(service: ServiceRow | undefined): readonly string[] {
  return (service?.endpoint.ports ?? []).filter(isIngressPort).map(getPublishedPortKey);
}

/** Returns whether a port is published on all nodes (ingress mode). */
function isIngressPort({ PublishMode = "ingress", PublishedPort = 0 }: PortConfig): boolean {
  return PublishMode === "ingress" && PublishedPort !== 0;
}
