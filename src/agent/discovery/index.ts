export { LocalAgent } from "./agent.ts";

export { checkGrpcHealth } from "./checks/grpc.ts";
export { getCheckType } from "./checks/kind.ts";
export { CheckThresholds } from "./checks/schedule.ts";
export { checkConfiguredDefinitions } from "./configured-definitions.ts";
export { CoordinateReporter } from "./coordinate-reporter.ts";
export {
  type AgentService,
  broadcastUserEvent,
  UserEventManager,
  type UserEventManagerOptions,
} from "./events.ts";
export { queryKeyring } from "./keyring.ts";
export { toAgentMember } from "./members.ts";
export type {
  LocalAgentOptions,
  LocalAgentSettings,
  ServiceAndCheckDefinitions,
} from "./options.ts";
export {
  type PersistedCheck,
  type PersistedService,
  type PersistedTtlCheckState,
  RegistrationFileStore,
} from "./registration-files.ts";
export { RemoteExec } from "./remote-exec.ts";
export { toLocalService } from "./service-defaults.ts";
export { EMPTY_CHECK_DEFINITION } from "./sidecar.ts";
