export { JsonDecodeError } from "../../lib/util/encoding/go-json.ts";
export {
  type AclEncodeContext,
  writeAuthMethod,
  writeBindingRule,
  writeBootstrapToken,
  writeLegacyToken,
  writePolicy,
  writeRole,
  writeToken,
} from "./acl.ts";
export {
  decodeAgentToken,
  decodeAuthMethod,
  decodeAuthorizations,
  decodeBindingRule,
  decodeBootstrapSecret,
  decodeLegacyToken,
  decodeLoginRequest,
  decodePolicy,
  decodeRole,
  decodeTemplateVariable,
  decodeToken,
} from "./acl-body.ts";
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
export {
  decodeCheckDefinition,
  decodeCheckUpdate,
  decodeServiceDefinition,
  encodeCheckDefinition,
  encodeServiceDefinition,
} from "./definition.ts";
export {
  ServiceSummaries,
  writeNodeDetails,
  writeQueryExecutionFrame,
  writeQueryExplanation,
  writeQueryInstance,
} from "./discovery.ts";
export { convertDurationsToNs } from "./durations.ts";
export { UnknownFieldError } from "./go-struct.ts";
export { writeKeyringResponses } from "./gossip.ts";
export { writeKvEntry, writeKvKeyList, writeSingleKvEntryList } from "./kv.ts";
export { KvListCache } from "./kv-lists.ts";
export {
  type LocalServiceHealth,
  writeAgentChecks,
  writeAgentService,
  writeAgentServices,
  writeLocalServiceHealth,
  writeLocalServiceHealthList,
} from "./local.ts";
export {
  decodeAutopilotConfig,
  decodeKeyringKey,
  writeAutopilotConfig,
  writeOperatorHealth,
  writeRaftConfiguration,
} from "./operator.ts";
export { decodePreparedQuery, writePreparedQuery } from "./query.ts";
export { decodeDeregistration, decodeRegistration } from "./registration.ts";
export { decodeSessionBody, type SessionBody, writeSession, writeSessions } from "./session.ts";
export { decodeTxn, writeTxnErrors, writeTxnResult } from "./txn.ts";
export { writeJsonList, writeStringList } from "./write.ts";
