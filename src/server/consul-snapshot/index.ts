export { ConsulStateConverter } from "./convert.ts";
export { formatConsulRecord, getConsulRecordKey } from "./display.ts";
export { exportConsulSnapshot } from "./export.ts";
export { SNAPSHOT_HEADER_RECORD_TYPE } from "./records.ts";
export { surveyConsulSnapshot } from "./survey.ts";
