/** The cluster that wrote a snapshot, and the index at which it did. */
export interface SnapshotOrigin {
  readonly clusterId: string;
  readonly index: number;
}

/** The states from which a cluster's ACLs descend, after a restore has replaced them. */
export interface AclHistory {
  /** The index of that restore. All of the cluster's own later states are ancestors too. */
  readonly since: number;
  /** Ranges of indexes, with both ends included. The ID is empty for Consul's format. */
  readonly ancestors: readonly {
    readonly clusterId: string;
    readonly from: number;
    readonly to: number;
  }[];
}

/** Where the leader has saved the state that a restore replaces. */
export interface RestoreUndo {
  readonly node: string;
  readonly path: string;
  readonly hasReplacedAcls: boolean;
}

export interface RestoreReport {
  /** What the restore has stopped, forgotten or skipped. */
  readonly warnings: readonly string[];
  /** What the restore has kept of the replaced state, and where. */
  readonly notes?: readonly string[] | undefined;
}
