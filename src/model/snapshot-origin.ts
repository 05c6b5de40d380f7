/** The cluster that wrote a snapshot, and the index at which it did. */
export interface SnapshotOrigin {
  readonly clusterId: string;
  readonly index: number;
}
