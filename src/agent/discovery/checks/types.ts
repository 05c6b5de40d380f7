import type {
  Clock,
  GrpcClient,
  Logger,
  Network,
  OutboundHttpClient,
  ProcessPauseTracker,
  ProcessRunner,
  RandomSource,
  TlsIdentity,
} from "../../../lib/platform/index.ts";
import type { ConcurrencyLimiter } from "../../../lib/util/async/concurrency-limiter.ts";
import type { CheckDefinition, RpcBackend } from "../../../model/index.ts";
import type { LocalState } from "../local-state.ts";
import type { FirstRunPacer } from "./first-run-pacer.ts";

/** The result of one check run. */
export interface CheckResult {
  readonly status: "passing" | "warning" | "critical";
  readonly output: string;
}

/** Performs one run of a periodic check. A rejection makes the check critical. */
export type CheckProbe = (
  job: CheckJob,
  dependencies: CheckDependencies,
  signal: AbortSignal,
) => Promise<CheckResult>;

/** A check that runs until it is disposed. */
export type CheckRunner = Disposable;

/**
 * The dependencies of checks. Capabilities that the platform lacks are `undefined`, and checks that
 * need them fail with an explanation.
 */
export interface CheckDependencies {
  readonly clock: Clock;
  readonly lost: ProcessPauseTracker;
  readonly random: RandomSource;
  readonly network: Network;
  readonly web?: OutboundHttpClient | undefined;
  readonly processes?: ProcessRunner | undefined;
  readonly grpc?: GrpcClient | undefined;
  /**
   * TLS identity for HTTPS and gRPC checks (`enable_agent_tls_for_checks`). If `undefined`, checks
   * trust the system CAs and present no client certificate.
   */
  readonly identity: TlsIdentity | undefined;
  readonly logger: Logger;
  readonly local: LocalState;
  readonly backend: Pick<RpcBackend, "call">;
  readonly nodeName: string;
  /** See `LocalAgentOptions.listening`. */
  readonly listening?: Promise<void> | undefined;
  readonly firstRuns: FirstRunPacer;
  readonly networkSlots: ConcurrencyLimiter;
  readonly programSlots: ConcurrencyLimiter;
  /** The Docker Engine address in `DOCKER_HOST` format, or empty for the default socket. */
  readonly dockerHost: string;
}

/** A check to run, with its resolved ID and output size limit. */
export interface CheckJob {
  readonly id: string;
  /** ID of the check's service, or empty for a node check. */
  readonly serviceId: string;
  readonly definition: CheckDefinition;
  readonly outputMaxBytes: number;
  /** Whether the same check was passing when it was registered again, so its next run can wait. */
  readonly isRenewal?: boolean;
  /** Receives the result of each run. */
  readonly report: (result: CheckResult) => void;
}
