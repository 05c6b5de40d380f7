import { JsonDecodeError } from "../../lib/util/encoding/go-json.ts";
import { type JsonValue, quoteJson } from "../../lib/util/json.ts";
import type { Coordinate } from "../../lib/util/net/network-coordinate.ts";
import type { DatacenterCoordinates, NodeCoordinate } from "../coordinate.ts";
import { decodeJson, goFloat64, goSlice, goString, goStruct, optional } from "./go-struct.ts";
import { unsupportedEnterpriseField } from "./unsupported.ts";
import { writeJsonList } from "./write.ts";

/** Encodes the `coordinate/nodes` and `coordinate/node` responses. */
export function writeCoordinates(coordinates: readonly NodeCoordinate[]): string {
  return writeJsonList(coordinates, writeNodeCoordinate);
}

export function writeNodeCoordinate({ node, segment, coord }: NodeCoordinate): string {
  return `{"Node":${quoteJson(node)},"Segment":${quoteJson(segment)},"Coord":${writeCoordinate(coord)}}`;
}

/** Encodes the `coordinate/datacenters` response. */
export function writeDatacenterCoordinates(datacenters: readonly DatacenterCoordinates[]): string {
  return writeJsonList(
    datacenters,
    ({ datacenter, areaId, coordinates }) =>
      `{"Datacenter":${quoteJson(datacenter)},"AreaID":${quoteJson(areaId)},"Coordinates":${coordinates.length === 0 ? "null" : writeCoordinates(coordinates)}}`,
  );
}

function writeCoordinate({ vec, error, adjustment, height }: Coordinate): string {
  return `{"Vec":[${vec.join(",")}],"Error":${error},"Adjustment":${adjustment},"Height":${height}}`;
}

const coordinate = goStruct("coordinate.Coordinate", {
  Vec: goSlice(goFloat64, "float64"),
  Error: goFloat64,
  Adjustment: goFloat64,
  Height: goFloat64,
});
const body = goStruct("structs.CoordinateUpdateRequest", {
  Partition: unsupportedEnterpriseField,
  Datacenter: goString,
  Node: goString,
  Segment: goString,
  Coord: optional(coordinate),
  Token: goString,
});

export interface CoordinateUpdate {
  readonly datacenter: string;
  readonly token: string;
  readonly update: NodeCoordinate;
}

/**
 * Decodes a `coordinate/update` body. Throws `JsonDecodeError` if the body is invalid or has no
 * coordinate. (A missing coordinate crashes Consul 1.8.7.)
 */
export function decodeCoordinateUpdate(value: JsonValue): CoordinateUpdate {
  const { Datacenter, Node, Segment, Coord, Token } = decodeJson(body, value);
  if (Coord === undefined) throw new JsonDecodeError("Coord is missing");
  const coord = {
    vec: Coord.Vec ?? [],
    error: Coord.Error,
    adjustment: Coord.Adjustment,
    height: Coord.Height,
  };
  return { datacenter: Datacenter, token: Token, update: { node: Node, segment: Segment, coord } };
}
