import { decodeCoordinateUpdate, decodeRegistration } from "../../model/index.ts";
import { type RecordConverter, readIndexes } from "./target.ts";

/**
 * Converts a registration record, which holds a node, a service or a check. In a snapshot, a node's
 * record precedes those of its services and checks.
 */
export const convertRegistration: RecordConverter = (record, target) => {
  if (record.text("PeerName") !== "") return target.skip("of peer clusters");
  const { node, service, checks } = decodeRegistration(record.toJson(), {
    loose: true,
  }).registration;
  const { rows } = target;
  if (record.struct("Service").structs("Ports").length > 0)
    target.warn(`Service "${service?.id}" on node "${node.node}" keeps only its default port`);
  if (service !== undefined)
    rows.addRow("services", { ...service, ...readIndexes(record.struct("Service")) });
  for (const check of checks)
    rows.addRow("checks", { ...check, ...readIndexes(record.struct("Check")) });
  if (service === undefined && checks.length === 0)
    rows.addRow("nodes", { ...node, ...readIndexes(record) });
};

export const convertCoordinate: RecordConverter = (record, { rows }) => {
  const { update } = decodeCoordinateUpdate({
    Node: record.text("Node"),
    Segment: record.text("Segment"),
    Coord: record.struct("Coord").toJson(),
  });
  rows.addRow("coordinates", update);
};
