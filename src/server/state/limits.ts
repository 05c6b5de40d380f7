/** A snapshot is handed on in pieces of this size: small against a network buffer, and made in about a millisecond. */
export const snapshotChunkBytes = 64 * 1024;
/** A record holds one row; a value comes through raft as one entry, whose own bound is far below this. Bounds what a garbled length can claim. */
export const maxSnapshotRecordBytes = 256 * 1024 * 1024;
/** Rows that a restore takes in before it lets the loop turn: some 3 microseconds each. */
export const restoreRowsPerTurn = 500;
/** Removals from the catalog that are kept in mind, some 300 bytes each; of more the oldest are forgotten until so many are left. */
export const REMOVALS_KEPT = 16_384;
export const REMOVALS_SPARED = 12_288;
/** Characters of a check's output that go with the news of its status. */
export const MAX_REASON = 300;
/** Changes of tasks remembered for a node, 16 bytes each. A node that has missed more gets a list of all its tasks. */
export const maxAssignmentHistory = 128;
/**
 * While thousands of tasks change, a node that has been told of some pauses before it asks again, so that each answer and each report carries several. Changes count
 * less with their age, by this time constant. Each one above the calm number adds a millisecond, up to so much for each node of the cluster, and to the longest pause.
 */
export const assignmentLoadMs = 3_000;
export const calmAssignmentLoad = 1_200;
export const assignmentPausePerNodeMs = 2;
export const maxAssignmentPauseMs = 5_000;
