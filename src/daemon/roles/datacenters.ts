import {
  estimateRttSeconds,
  parseServerTags,
  type ServerInfo,
} from "../../cluster/gossip/index.ts";
import { formatAddress } from "../../lib/platform/index.ts";
import { appendToGroup } from "../../lib/util/collections/maps.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { DatacenterCoordinates, RpcBackend } from "../../model/index.ts";
import type { DatacenterRouter } from "../../server/index.ts";
import type { GossipPools } from "./options.ts";
import { RemoteBackend, type RemoteBackendOptions } from "./remote-backend.ts";
import { ServerList } from "./server-list.ts";

type DatacentersDeps = Pick<
  RemoteBackendOptions,
  "rpc" | "platform" | "holdMs" | "defaultWaitMs"
> & { readonly pools: GossipPools; readonly datacenter: string };

/** Tracks the datacenters in the WAN pool and their servers. */
export class WanDatacenterRouter implements DatacenterRouter {
  readonly #deps: DatacentersDeps;
  readonly #backends = new Map<
    string,
    { readonly servers: ServerList; readonly backend: RpcBackend }
  >();

  constructor(deps: DatacentersDeps) {
    this.#deps = deps;
  }

  of(datacenter: string): RpcBackend {
    const servers = this.#servers().filter(
      (server) => server.datacenter === datacenter && server.status === "alive",
    );
    if (servers.length === 0) throw noPathError();
    const known = this.#backends.get(datacenter) ?? this.#newBackend(datacenter);
    this.#backends.set(datacenter, known);
    known.servers.update(
      servers.map(({ name, ip, port }) => ({ name, address: formatAddress(ip, port) })),
    );
    return known.backend;
  }

  /**
   * Returns the datacenter names, nearest first. Those without coordinates come last, sorted by
   * name.
   */
  names(): readonly string[] {
    const { pools, datacenter } = this.#deps;
    const own = pools.wan?.coordinate();
    const distances = new Map<string, number[]>([[datacenter, [0]]]);
    for (const server of this.#servers()) {
      if (server.status === "left") continue;
      const there = pools.wan?.coordinate(server.name);
      const distance =
        own === undefined || there === undefined
          ? Number.POSITIVE_INFINITY
          : estimateRttSeconds(own, there);
      if (server.datacenter !== datacenter) appendToGroup(distances, server.datacenter, distance);
    }
    const ordered = [...distances].map(([name, all]) => ({ name, distance: median(all) }));
    return ordered
      .sort((a, b) =>
        a.distance === b.distance ? (a.name < b.name ? -1 : 1) : a.distance - b.distance,
      )
      .map(({ name }) => name);
  }

  /** Returns the servers' WAN coordinates, grouped by datacenter. */
  coordinates(): readonly DatacenterCoordinates[] {
    const found = new Map<string, DatacenterCoordinates["coordinates"][number][]>();
    for (const { name, datacenter } of this.#servers()) {
      const coord = this.#deps.pools.wan?.coordinate(name);
      const there = found.get(datacenter) ?? [];
      if (coord !== undefined)
        there.push({
          node: name.endsWith(`.${datacenter}`) ? name.slice(0, -datacenter.length - 1) : name,
          segment: "",
          coord,
        });
      found.set(datacenter, there);
    }
    return [...found].map(([datacenter, coordinates]) => ({
      datacenter,
      areaId: "wan",
      coordinates,
    }));
  }

  #servers(): readonly ServerInfo[] {
    return (this.#deps.pools.wan?.members() ?? []).flatMap(
      (member) => parseServerTags(member) ?? [],
    );
  }

  #newBackend(datacenter: string): { readonly servers: ServerList; readonly backend: RpcBackend } {
    const servers = new ServerList(this.#deps.platform);
    return {
      servers,
      backend: new RemoteBackend({
        ...this.#deps,
        datacenter,
        servers,
        noServersError: noPathError,
      }),
    };
  }
}

function median(numbers: readonly number[]): number {
  const sorted = [...numbers].sort((a, b) => a - b);
  return sorted[Math.floor(sorted.length / 2)] ?? Number.POSITIVE_INFINITY;
}

function noPathError(): KvorumError {
  return new KvorumError("unknown-datacenter", "No path to datacenter");
}
