import type { NodeId } from "../lib/util/ids.ts";
import type { JobReport, ServingFault } from "../model/index.ts";

/** A server or client agent in the cluster's member list. */
export interface Member {
  readonly id: NodeId;
  readonly name: string;
  /** The `ip:port` of a server's RPC port, or of a client's gossip port. */
  readonly address: string;
  readonly server: boolean;
  readonly status: "alive" | "leaving" | "failed" | "left";
  readonly voter: boolean;
  /** When the member failed, by this server's monotonic clock, or 0 if it has not. */
  readonly failedAtMs: number;
  /** Set for the orchestrator if the machine answered while the leader confirmed the failure. */
  readonly hasMachineAnswered?: true;
  /** The Consul version that the member advertises, or empty. */
  readonly version: string;
  /** The member's `-bootstrap-expect` value, or 0 if not set. */
  readonly expect: number;
  /** True if the member runs with `-bootstrap`. */
  readonly bootstrap: boolean;
  /** Set for Consul's own servers during a migration. */
  readonly isConsulServer?: true;
  /** Set while the member reports that its requests fail or are slow. */
  readonly servingFault?: ServingFault;
  readonly hasReloadFailed?: true;
  /** While its gossip key leaves the ACLs open, the last step that it has taken to turn that on. */
  readonly keyStep?: 1 | 2;
  /** The error of the member's calls, while no server accepts them. */
  readonly callFailure?: string | undefined;
  /** When the member's certificate expires, in Unix milliseconds, if that is soon or past. */
  readonly certificateExpiresAt?: number;
  /** Absent for the certificate that the member presents to other agents. */
  readonly certificateKind?: "https" | "ca";
  /** The part of a server's certificate for which other agents would refuse it. */
  readonly certificateFault?: "issuer" | "name";
  /** The overdue jobs that the agent reports through gossip. */
  readonly jobReport?: JobReport;
  /** Set while the member runs its share of the external checks. */
  readonly runsExternalChecks?: true;
  /** The token with which the member follows the external checks, if it does. */
  readonly checkAccessorId?: string | undefined;
}
