export type { AclConfig, AgentTokens } from "./acl.ts";
export { LAST_ADVERTISE_ADDRESS_FILE } from "./addresses.ts";

export type { BackupSettings } from "./backup.ts";
export { parseBackupLocation, type S3Location } from "./backup-location.ts";
export { listComparedSettings } from "./compared-settings.ts";
export { buildDebugConfig } from "./debug-config.ts";
export { ConfigError } from "./decode.ts";
export { getKeysRequiringRestart } from "./effects.ts";
export {
  AGENT_FLAGS,
  type FlagValues,
  KVORUM_AGENT_FLAGS,
} from "./flags.ts";
export type { NetInterface } from "./interfaces.ts";
export { getIpFamily, isInNetwork } from "./ip.ts";
export type { AwsLookup, JoinLookup, KubernetesLookup } from "./join-lookup.ts";
export {
  type ConfigFileSystem,
  type ConfigOverride,
  loadConfig,
  loadServiceAndCheckDefinitions,
  parseConfigSource,
} from "./load.ts";
export { localConfigFileSystem, localHostInfo } from "./local-host.ts";
export { isRelaying } from "./migration.ts";
export type * from "./runtime.ts";
export { getSetting, type SettingsTree, type SettingValue } from "./settings.ts";
export { expandAddressTemplate } from "./sockaddr/template.ts";
export type { ProtocolTlsSettings } from "./tls.ts";
