import { BadRequestError } from "../../../lib/util/errors.ts";
import {
  MAX_REPORTED_VOLUMES,
  type NodeAdmissionRequest,
  type NodeReport,
} from "../../../model/workload/index.ts";

// Validates input from nodes. This matters because a node's address and tunnel key are written to
// the WireGuard configuration of its peers.

/** 32 bytes in canonical base64, as wg(8) requires. */
const TUNNEL_KEY = /^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/;
/**
 * Matches the characters that are valid in an IP address or host name, including an IPv6 zone and a
 * port.
 */
const ADDRESS = /^[\w.:%[\]-]{0,300}$/;

/**
 * Returns the report, or throws an error with code `bad-request` if its tunnel key is malformed
 * or it lists too many volumes.
 */
export function validateNodeReport(report: NodeReport): NodeReport {
  const { nodeId, tunnelKey = "", inventory, volumeSizes = [] } = report;
  if (Math.max(inventory?.volumes.length ?? 0, volumeSizes.length) > MAX_REPORTED_VOLUMES)
    throw new BadRequestError(`Node ${nodeId} reported more than ${MAX_REPORTED_VOLUMES} volumes`);
  if (tunnelKey === "" || TUNNEL_KEY.test(tunnelKey)) return report;
  throw new BadRequestError(`Invalid tunnel key for node ${nodeId}: expected 32 bytes in base64`);
}

/**
 * Returns the join request, or throws an error with code `bad-request` if one of its addresses is
 * malformed.
 */
export function validateAdmission(admission: NodeAdmissionRequest): NodeAdmissionRequest {
  const invalid = [admission.address, admission.managerAddress].find(
    (address) => !ADDRESS.test(address),
  );
  if (invalid === undefined) return admission;
  throw new BadRequestError(
    `Invalid node address ${JSON.stringify(invalid.slice(0, 100))}: expected an IP address or host name`,
  );
}
