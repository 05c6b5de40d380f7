/** Tasks kept in each slot, the one that runs among them, when the cluster's specification does not say. Swarm's number. */
export const defaultTaskHistory = 5;
/** The most that are kept in a slot, whatever is asked for: each is a row that every server holds in memory. */
export const maxTaskHistory = 1_000;
/** Pause before the next task when two in a row have ended within this time, milliseconds, when the user gave none. Swarm's number. */
export const defaultRestartDelayMs = 5_000;
/** So many in a row are started anew after that pause. Then it doubles each time up to the longest one, milliseconds: a task that never works must not keep a node busy. */
export const patientRestarts = 5;
export const maxRestartDelayMs = 60_000;
/** Tasks of lost nodes that are replaced at once, for each node that is left. Others follow when these run: what is left must not break down under them. */
export const maxRecoveringPerNode = 20;
/** Pause before the next of them are looked at, milliseconds. */
export const recoveryPauseMs = 250;
/** How long tasks of lost nodes whose replacements run are gathered before they are told to stop, milliseconds: nobody hears it yet. */
export const lostSuccessionPauseMs = 500;
/** While so many replacements are on their way that waits longer, up to this time after the replacement was made, milliseconds: it would double the writes. */
export const busyRecovering = 100;
export const maxLostSuccessionMs = 10_000;
/** How long a replacement waits for a stopped task that its ready node never began to start. */
export const UNSTARTED_STOP_WAIT_MS = 10_000;
/** How long an update watches a new task for a failure when the service does not say, milliseconds. Swarm's number. */
export const defaultMonitorMs = 5_000;
/** Restarts whose times are kept to judge a policy with a window: a policy that allows more is judged by a part of its window. */
export const maxRestartTimes = 32;
/** A node where so many tasks of a service failed within this time, milliseconds, gets new ones of it last. Swarm's numbers. */
export const troubleFailures = 5;
export const troubleWindowMs = 300_000;
/** New tasks of a service in one plan: a turn of the event loop has room for them. More come in the next one. */
export const maxNewTasks = 500;
/** Tasks of a node that is down for longer are given up, and what they hold is free again, milliseconds. Swarm's number. */
export const orphanAfterMs = 24 * 3_600_000;
/** How long a task may take to come up in an update before it counts as failed, milliseconds, when the service does not say: an image may have to be fetched. */
export const defaultUpdateDeadlineMs = 600_000;
/** Earlier specifications kept of a service, each up to a megabyte. Kubernetes keeps as many. */
export const maxVersions = 10;
/** Runs of a scheduled job that may go on beside each other where its overlap policy allows it: one that never ends must not fill the cluster. */
export const maxOverlappingRuns = 10;
/** Numbers of overlay networks begin here. Swarm's number: those below are left to what is set by hand. */
export const firstVxlanId = 4_096;
/** Published ports that are chosen for services. Swarm's and Kubernetes' range. */
export const firstAutomaticPort = 30_000;
export const lastAutomaticPort = 32_767;
/** Nodes that an explanation names before it counts the others. */
export const maxNamedNodes = 3;
/** Tasks in one explanation. */
export const maxExplainedTasks = 200;
/** Nodes for each task that rebalancing moves at a time, one at least. */
export const nodesPerMove = 10;
/** Moves that a plan of rebalancing shows. */
export const maxPreviewedMoves = 1_000;
/** How long a node keeps its tasks after an orderly stop of its agent: enough for an upgrade. */
export const DEFAULT_RESTART_GRACE_MS = 30_000;
/** Swarm's default heartbeat period, and the number of periods after which a node is down. */
export const DEFAULT_HEARTBEAT_MS = 5_000;
export const MISSED_HEARTBEATS = 3;
