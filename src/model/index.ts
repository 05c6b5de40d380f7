export * from "./acl.ts";
export * from "./acl-calls.ts";
export * from "./advertised-addresses.ts";
export type * from "./agent.ts";
export * from "./backend.ts";
export { type CallerOptions, getCaller, HAS_OWN_CACHE, SENDING_AGENT } from "./caller.ts";
export type * from "./catalog.ts";
export type * from "./changes.ts";
export * from "./config-entries.ts";
export * from "./consul-json/index.ts";
export type * from "./coordinate.ts";
export type * from "./discovery.ts";
export * from "./event.ts";
export * from "./explanations.ts";
export * from "./features.ts";
export type * from "./gossip.ts";
export * from "./health/check-assessment.ts";
export * from "./health/check-output.ts";
export * from "./health/findings.ts";
export * from "./health/maintenance.ts";
export * from "./health/overdue-jobs.ts";
export * from "./health/overview.ts";
export * from "./health/problem-table.ts";
export * from "./health/problems.ts";
export * from "./health/serving.ts";
export * from "./health/warnings.ts";
export * from "./integrity/verification.ts";
export * from "./journal.ts";
export * from "./key-history.ts";
export type * from "./kubelet-methods.ts";
export type * from "./kv.ts";
export * from "./limits.ts";
export { RPC_TIMEOUT_MS, readOptionsSchema, writeOptionsSchema } from "./method.ts";
export * from "./methods.ts";
export * from "./migration/losses.ts";
export * from "./node-checks.ts";
export * from "./notifications.ts";
export * from "./operator.ts";
export * from "./options.ts";
export * from "./pages.ts";
export * from "./reads/answers.ts";
export {
  type AgentConsumer,
  CONSUMER_POLL_MS,
  type ConsumerTurn,
  consumerReportSchema,
  LOST_CONSUMER_RETENTION_MS,
  MAX_CONSUMERS_PER_AGENT,
} from "./reads/consumers.ts";
export * from "./reads/list-formats.ts";
export * from "./registration-ids.ts";
export * from "./removals.ts";
export * from "./resource-methods.ts";
export * from "./resources.ts";
export * from "./revived-tokens.ts";
export * from "./schemas.ts";
export {
  formatErrorList,
  getCatalogNodeError,
  getMeshServiceErrors,
  getServiceInstanceError,
  getServiceMetaError,
  getUuidError,
  getWeightsError,
  isWildcardAddress,
} from "./service-rules.ts";
export type * from "./session.ts";
export type * from "./snapshot-origin.ts";
export * from "./stored-explanations.ts";
export type * from "./txn.ts";
export * from "./usage/buffers.ts";
export * from "./usage/limits.ts";
export * from "./usage/methods.ts";
export * from "./usage/series.ts";
export * from "./usage/types.ts";
export { CONSUL_VERSION, KVORUM_VERSION } from "./version.ts";
export * from "./writes/classes.ts";
export { fetchWriteMark } from "./writes/fetch-mark.ts";
export * from "./writes/ids.ts";
export * from "./writes/origin.ts";
