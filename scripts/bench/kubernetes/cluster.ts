import type { Host } from "../../../test/e2e/docker/host.ts";

/** The hosts of one cluster: a control plane that runs no pods, and the nodes. */
export interface ClusterHosts {
  readonly control: Host;
  readonly nodes: readonly Host[];
  /** A directory that all hosts can read. */
  readonly directory: string;
  /** The path to which `start` writes the administrator's kubeconfig. */
  readonly kubeconfig: string;
}

/** A program that serves the Kubernetes API. */
export interface Distribution {
  /** Column in the results table. */
  readonly at: number;
  /**
   * Names of the control plane processes that are included in the memory measurement.
   * `nodeProcesses` is the equivalent list for a node.
   */
  readonly controlProcesses: readonly string[];
  readonly nodeProcesses: readonly string[];
  /**
   * Starts each node's container runtime and imports the root file system in `archive` as
   * `busybox:latest`. This step is not timed.
   */
  prepare(hosts: ClusterHosts, archive: string): Promise<void>;
  /** Starts the control plane and the node agents. The nodes need not be ready when it returns. */
  start(hosts: ClusterHosts): Promise<void>;
}
