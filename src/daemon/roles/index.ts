export type { PoolMember } from "../../cluster/gossip/index.ts";
export { withToken } from "./access/default-token.ts";
export { type AgentIdentity, SWARM_DOMAIN } from "./agent-security.ts";
export { type AutoConfigResult, runAutoConfig } from "./auto-config.ts";
export { certificateLifeMs } from "./certificate-expiry.ts";
export {
  buildIssueRequest,
  getIssuanceSettings,
  toSignedCertificate,
} from "./certificate-signer.ts";
export { startClient } from "./client.ts";
export { openNodeStorage } from "./disk.ts";
export { buildMetricsOptions } from "./metric-options.ts";
export type {
  NodeOptions,
  NodePlatform,
  OpenedStorage,
  OpenStorage,
  OpenStorageOptions,
  RunningAgent,
  RunningClient,
  RunningNode,
  StopReason,
} from "./options.ts";
export {
  planRecovery,
  type RecoveryOptions,
  type RecoveryPlan,
  recoverCluster,
} from "./recovery.ts";
export { runRenewalLoop } from "./renewal.ts";
export { StartupAbortedError } from "./shutdown.ts";
export { startAgent, startNode } from "./start.ts";
export { consulVersion, version } from "./version.ts";
