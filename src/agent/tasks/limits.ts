/** A step that nobody knows the outcome of is taken again so soon, doubling up to the second figure: an engine needs some seconds for a restart. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/** How long a task that is to stop waits until the catalog has taken it out. Without a leader it would wait for ever. */
export const DEREGISTER_PATIENCE_MS = 1_000;
/** States that a task only passes through are told when nothing more important has come within this. */
export const PASSING_STATE_MS = 100;
/** At most so many statuses a report: some hundred bytes each. */
export const REPORT_MAX_STATUSES = 500;
/** How long a task's own stop may take when its specification says nothing. Docker docs, service create. */
export const STOP_GRACE_MS = 10_000;
/** What the engine needs beside the grace period for ending a container: it waits some seconds for its own helpers. */
export const STOP_EXTRA_MS = 30_000;
/** How soon a network for containers that are no tasks is made again when the engine was away or refused it. */
export const OFFER_AGAIN_MS = 500;
/** Interval at which the agent checks that the engine still has the attachable networks. */
export const OFFER_CHECK_MS = 30_000;
/** Containers that join their networks within so long are looked for together. */
export const ATTACHED_TOGETHER_MS = 50;
/** The node's description is read again so often. */
export const DESCRIPTION_INTERVAL_MS = 20_000;
/** Pause between probes of the engine. A probe costs the engine less than a millisecond. */
export const ENGINE_PROBE_INTERVAL_MS = 2_000;
/** An engine that needs longer for a ping is hung. Generous, as a busy host must not fail it. */
export const ENGINE_PROBE_TIMEOUT_MS = 10_000;
/** How long a starting node waits for its engine before it reports itself without one. */
export const ENGINE_FIRST_PROBE_MS = 3_000;
/** After an outage this long, running containers count as lost. A restart of dockerd is shorter. */
export const ENGINE_LOST_MS = 20_000;
/** Exit code of what was ended by force: 128 and the number of SIGKILL. */
export const KILLED = 137;
/** How long a task with a local image waits for its registry, which usually needs 1 to 2 s. */
export const REGISTRY_TIMEOUT_MS = 5_000;
/** After such a timeout, tasks use their local images for this long, so a rollout waits only once. */
export const REGISTRY_BACKOFF_MS = 60_000;
/** How often a node compares its containers and processes with its tasks: one list request. */
export const RECONCILE_INTERVAL_MS = 15_000;
/** A pull of some gigabytes over a slow line. */
export const PULL_TIMEOUT_MS = 3_600_000;
/**
 * Ports for processes: below those that systems give to outgoing connections, so that none is taken between choice and use, and below those that services publish
 * on all nodes.
 */
export const PROCESS_PORT_FIRST = 20_000;
export const PROCESS_PORT_LAST = 29_999;
/** Health checks that do not say otherwise. Docker docs, HEALTHCHECK. */
export const HEALTH_INTERVAL_MS = 30_000;
export const HEALTH_TIMEOUT_MS = 30_000;
export const HEALTH_RETRIES = 3;
/** A process that starts is asked so often at least. */
export const HEALTH_START_INTERVAL_MS = 500;
/** Of a health check's output so much is kept: a line or two say why. */
export const HEALTH_OUTPUT_BYTES = 4096;
/** A process's output and its errors are kept in two files each of this size: as much as a screen can show in hours. */
export const OUTPUT_MAX_BYTES = 4 * 1024 * 1024;
/** The time of output is noted so often at most. */
export const OUTPUT_NOTE_MS = 100;
/** A file of times that is longer begins anew with its output. */
export const OUTPUT_MAX_NOTES = 100_000;
/** Output is looked for so often where the system does not tell of it. */
export const OUTPUT_POLL_MS = 1_000;
/** And so often where it does. */
export const OUTPUT_LOOK_MS = 60_000;
/** Name servers that an engine asks for a container. */
export const maxNameServers = 3;
/** Sandboxes are made and removed when no task has come or gone for so long: they would slow its start. */
export const SANDBOX_CALM_MS = 1_000;
/** Pause after the engine has refused one. */
export const SANDBOX_RETRY_MS = 60_000;
