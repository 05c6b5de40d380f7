import type { PortConfig, ServiceRow } from "../../model/workload/index.ts";
import { DYNAMIC_PORT_RANGE_END, DYNAMIC_PORT_RANGE_START } from "./limits.ts";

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

/** Tracks which service owns each ingress port, including plans that are not written yet. */
export class IngressPortRegistry {
  readonly #owners = new Map<string, string>();

  change(id: string, before: ServiceRow | undefined, after: ServiceRow | undefined): void {
    for (const port of before?.endpoint.ports ?? [])
      if (isIngressPort(port) && this.#owners.get(getPublishedPortKey(port)) === id)
        this.#owners.delete(getPublishedPortKey(port));
    for (const port of after?.endpoint.ports ?? [])
      if (isIngressPort(port)) this.#owners.set(getPublishedPortKey(port), id);
  }

  /** Returns an unused port number, or `undefined` if the automatic range is exhausted. */
  findFree(port: PortConfig, taken: ReadonlySet<string>): number | undefined {
    for (let number = DYNAMIC_PORT_RANGE_START; number <= DYNAMIC_PORT_RANGE_END; number++) {
      const key = getPublishedPortKey({ ...port, PublishedPort: number });
      if (!this.#owners.has(key) && !taken.has(key)) return number;
    }
    return undefined;
  }
}

/** Returns whether a port is published on all nodes (ingress mode). */
function isIngressPort({ PublishMode = "ingress", PublishedPort = 0 }: PortConfig): boolean {
  return PublishMode === "ingress" && PublishedPort !== 0;
}
