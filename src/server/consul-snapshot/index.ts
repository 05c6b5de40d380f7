export { ConsulStateConverter } from "./convert.ts";
export { formatConsulRecord, getConsulRecordKey } from "./display.ts";
export { type ConsulRecord, HEADER_TYPE, readConsulRecords } from "./records.ts";
