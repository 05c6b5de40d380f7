export { LocalAgent } from "./agent.ts";

export { checkGrpcHealth } from "./checks/grpc.ts";
export { CheckThresholds } from "./checks/thresholds.ts";
export { CoordinateReporter } from "./coordinate-reporter.ts";
export { broadcastUserEvent } from "./event-broadcast.ts";
export { type AgentService, UserEventManager, type UserEventManagerOptions } from "./events.ts";
export { queryKeyring } from "./keyring.ts";
export { toAgentMember } from "./members.ts";
export type {
  LocalAgentOptions,
  LocalAgentSettings,
  ServiceAndCheckDefinitions,
} from "./options.ts";
export { ReadCache } from "./read-cache.ts";
export { RemoteExec } from "./remote-exec.ts";
export { EMPTY_CHECK_DEFINITION } from "./sidecar.ts";
