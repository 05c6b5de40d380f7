export { JsonDecodeError } from "../../lib/util/encoding/go-json.ts";
export * from "./acl.ts";
export * from "./acl-body.ts";
export {
  writeInstancesWithChecks,
  writeInstanceWithChecks,
  writeNode,
  writeNodeServiceList,
  writeNodeServices,
  writeNodes,
  writeService,
  writeServiceNode,
  writeServiceNodes,
  writeServiceTags,
} from "./catalog.ts";
export { writeCheck, writeCheckList, writeChecks } from "./check.ts";
export { toApiDefinition, unwrapConfigDefinition } from "./config-definition.ts";
export { decodeConfigEntry, writeConfigEntry } from "./config-entry.ts";
export {
  decodeCoordinateUpdate,
  writeCoordinates,
  writeDatacenterCoordinates,
  writeNodeCoordinate,
} from "./coordinate.ts";
export * from "./definition.ts";
export * from "./discovery.ts";
export { convertDurationsToNs } from "./durations.ts";
export { type GoFieldDecoder, UnknownFieldError } from "./go-struct.ts";
export { writeKeyringResponses } from "./gossip.ts";
export { writeKvEntry, writeKvKeyList, writeSingleKvEntryList } from "./kv.ts";
export { KvListCache, writeKvPage } from "./kv-lists.ts";
export * from "./local.ts";
export * from "./operator.ts";
export { decodePreparedQuery, writePreparedQuery } from "./query.ts";
export {
  decodeDeregistration,
  decodeRegistration,
  deregistrationDecoder,
  registrationDecoder,
} from "./registration.ts";
export {
  decodeSessionBody,
  type SessionBody,
  sessionDecoder,
  writeSession,
  writeSessions,
} from "./session.ts";
export { decodeTxn, txnDecoder, writeTxnErrors, writeTxnResult } from "./txn.ts";
export { writeJsonList, writeStringList } from "./write.ts";
