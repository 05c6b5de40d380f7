import type { Files, GrpcClient, Logger, Platform, Processes, TlsIdentity, WebClient } from "../../lib/platform/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { Backend } from "../../model/index.ts";
import type { OwnNode } from "./difference.ts";

/** The agent's part of the configuration. Durations in milliseconds; 0: the usual one. */
export interface LocalAgentSettings {
  readonly checkUpdateIntervalMs: number;
  readonly checkOutputMaxBytes: number;
  readonly discardCheckOutput: boolean;
  readonly deregisterMinMs: number;
  readonly reapIntervalMs: number;
  readonly fullSyncIntervalMs: number;
  /** Checks that clients register may run programs (`enable_script_checks`). */
  readonly remotePrograms: boolean;
  /** Those of the configuration may (`enable_local_script_checks`, or the former). */
  readonly localPrograms: boolean;
  readonly sidecarPorts: { readonly min: number; readonly max: number };
}

/** Services and checks as the configuration has them, keys in its spelling. */
export interface Definitions {
  readonly services: readonly JsonValue[];
  readonly checks: readonly JsonValue[];
}

export interface LocalAgentOptions {
  readonly node: OwnNode;
  readonly settings: LocalAgentSettings;
  readonly definitions: Definitions;
  /** For checks by TLS. `enable_agent_tls_for_checks`. */
  readonly identity?: TlsIdentity | undefined;
  /** The data directory; empty: nothing is kept. */
  readonly folder: string;
  readonly backend: Pick<Backend, "call">;
  /** `acl.tokens.default`, for services and checks that were registered without a token; the backend adds the agent's where this is empty. */
  readonly serviceToken?: () => string;
  readonly platform: Pick<Platform, "clock" | "random" | "network"> & {
    readonly files: Files;
    readonly web?: WebClient;
    readonly processes?: Processes;
    readonly grpc?: GrpcClient;
  };
  readonly logger: Logger;
  readonly members: () => number;
  /** Where checks find the Docker Engine, as `DOCKER_HOST` has it. */
  readonly dockerHost?: string | undefined;
}
