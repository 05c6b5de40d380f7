import type { Coordinate } from "../lib/util/net/network-coordinate.ts";

/** A node's self-reported network coordinate. */
export interface NodeCoordinate {
  readonly node: string;
  /** Empty for the default segment, which contains all nodes. */
  readonly segment: string;
  readonly coord: Coordinate;
}

/** A datacenter's servers and their coordinates in the WAN pool. */
export interface DatacenterCoordinates {
  readonly datacenter: string;
  /** `wan`, or the ID of a network area (Consul Enterprise only). */
  readonly areaId: string;
  readonly coordinates: readonly NodeCoordinate[];
}
