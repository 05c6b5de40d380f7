import { KvorumError } from "../../lib/util/errors.ts";
import { isUsableCoordinate } from "../../lib/util/net/network-coordinate.ts";
import type { MethodRequest } from "../../model/index.ts";
import type { CoordinateUpdateBatcher } from "../leader/coordinate-batch.ts";

/**
 * Queues a coordinate update. Throws an error with code `internal` with Consul's messages if the
 * coordinate is invalid.
 */
export function updateCoordinate(
  batch: CoordinateUpdateBatcher,
  { update }: MethodRequest<"Coordinate.Update">,
): void {
  if (!isUsableCoordinate(update.coord))
    throw new KvorumError(
      "internal",
      update.coord.vec.every(Number.isFinite) ? "incompatible coordinate" : "invalid coordinate",
    );
  batch.add(update);
}
