import type { Reader } from "./reader.ts";
import { type ValuesOf, valuesOf } from "./table/entry.ts";
import { AGENT } from "./table/node.ts";

/** What an agent does about its own services and checks. Durations in milliseconds. */
export interface AgentSettings extends ValuesOf<typeof AGENT> {
  /** `enable_local_script_checks`, or `enable_script_checks`. */
  readonly localPrograms: boolean;
  /** `disable_remote_exec` is false: it is not so unless said. */
  readonly remoteExec: boolean;
  /** `ports.sidecar_min_port`, `ports.sidecar_max_port`. */
  readonly sidecarPorts: { readonly min: number; readonly max: number };
}

export function agentSettings(from: Reader): AgentSettings {
  const values = valuesOf(from, AGENT);
  return {
    ...values,
    localPrograms: values.remotePrograms || from.bool("enable_local_script_checks"),
    remoteExec: !from.bool("disable_remote_exec", true),
    sidecarPorts: { min: from.number("ports.sidecar_min_port", 0), max: from.number("ports.sidecar_max_port", 0) },
  };
}
