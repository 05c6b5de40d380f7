import type {
  FileSystem,
  GrpcClient,
  Logger,
  OutboundHttpClient,
  Platform,
  ProcessRunner,
  TlsIdentity,
} from "../../lib/platform/index.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import type { RpcBackend } from "../../model/index.ts";
import type { LocalNodeInfo } from "./catalog-diff.ts";

/** The local agent's settings. Durations are in milliseconds, and 0 selects the default. */
export interface LocalAgentSettings {
  readonly checkUpdateIntervalMs: number;
  readonly checkOutputMaxBytes: number;
  readonly discardCheckOutput: boolean;
  readonly deregisterMinMs: number;
  readonly reapIntervalMs: number;
  readonly fullSyncIntervalMs: number;
  /** Whether clients may register script checks (`enable_script_checks`). */
  readonly remotePrograms: boolean;
  /**
   * Whether the configuration may define script checks (`enable_local_script_checks` or
   * `enable_script_checks`).
   */
  readonly localPrograms: boolean;
  readonly sidecarPorts: { readonly min: number; readonly max: number };
}

/** Raw service and check definitions from the configuration, with configuration-style keys. */
export interface ServiceAndCheckDefinitions {
  readonly services: readonly JsonValue[];
  readonly checks: readonly JsonValue[];
}

export interface LocalAgentOptions {
  readonly node: LocalNodeInfo;
  readonly settings: LocalAgentSettings;
  readonly definitions: ServiceAndCheckDefinitions;
  /** TLS identity for checks (`enable_agent_tls_for_checks`). */
  readonly identity?: TlsIdentity | undefined;
  /** The data directory, or empty to disable persistence. */
  readonly directory: string;
  /** Whether the agent replaces Consul's. TTL checks then keep the catalog's status too. */
  readonly isTakeover?: boolean;
  /** Resolves when the agent's listeners are open. Checks wait for it, as they may target one. */
  readonly listening?: Promise<void>;
  readonly backend: Pick<RpcBackend, "call">;
  /** Returns the token that `backend` uses for the agent's own requests. */
  readonly nodeToken?: () => string;
  /**
   * Returns `acl.tokens.default`, for services and checks registered without a token. If it is
   * empty, the backend uses the agent token.
   */
  readonly serviceToken?: () => string;
  /**
   * Returns the token for services and checks that are defined in configuration files. If the
   * result is empty, `serviceToken` is used.
   */
  readonly configFileToken?: () => string;
  readonly platform: Pick<Platform, "clock" | "random" | "network" | "jobs"> & {
    readonly files: FileSystem;
    readonly web?: OutboundHttpClient;
    readonly processes?: ProcessRunner;
    readonly grpc?: GrpcClient;
  };
  readonly logger: Logger;
  readonly members: () => number;
  /** The Docker Engine address for Docker checks, in `DOCKER_HOST` format. */
  readonly dockerHost?: string | undefined;
}
