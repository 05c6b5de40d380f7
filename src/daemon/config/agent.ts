import type { ConfigReader } from "./reader.ts";
import { readSettings, type SettingValues } from "./table/entry.ts";
import { AGENT_SETTINGS } from "./table/node.ts";

/** Settings for the agent's local services and checks. Durations are in milliseconds. */
export interface AgentSettings extends SettingValues<typeof AGENT_SETTINGS> {
  /** True if `enable_local_script_checks` or `enable_script_checks` is set. */
  readonly localPrograms: boolean;
  /** True only if `disable_remote_exec` is explicitly set to false. */
  readonly remoteExec: boolean;
  /** The range from `ports.sidecar_min_port` to `ports.sidecar_max_port`. */
  readonly sidecarPorts: { readonly min: number; readonly max: number };
}

export function readAgentSettings(reader: ConfigReader): AgentSettings {
  const values = readSettings(reader, AGENT_SETTINGS);
  return {
    ...values,
    localPrograms: values.remotePrograms || reader.bool("enable_local_script_checks"),
    remoteExec: !reader.bool("disable_remote_exec", true),
    sidecarPorts: {
      min: reader.number("ports.sidecar_min_port", 0),
      max: reader.number("ports.sidecar_max_port", 0),
    },
  };
}
