export type { AccessSettings } from "./access/tokens.ts";
export { DEAD_SERVER_TIMEOUT_MS, DEFAULT_QUERY_WAIT_MS, SERVER_FAILURE_TIMEOUT_MS, MAX_QUERY_WAIT_MS } from "./limits.ts";
export type { LocalRead, LocalReads } from "./local-reads.ts";
export type { LoginIdentity, AuthMethodService } from "./auth-method-service.ts";
export type { OrchestratorContext, OrchestratorFactory, OrchestratorService } from "./orchestrator-service.ts";
export type { DatacenterRouter, Member, MemberSource, PoolAgent, GossipPoolService, ServerOptions, ServerSettings, Suspicion } from "./interfaces.ts";
export { createServer, type Server } from "./server.ts";
export { StateHub } from "./state-hub.ts";
export { newUuid } from "./uuid.ts";
