/**
 * Initial delay before retrying a step after a transient error. Doubles up to `RETRY_MAX_MS`, since
 * an engine restart takes a few seconds.
 */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 5_000;
/**
 * Maximum time that a stopping task waits for deregistration. The limit is needed because
 * deregistration cannot finish while there is no leader.
 */
export const DEREGISTER_TIMEOUT_MS = 1_000;
/** Delay before reporting an intermediate task state, which a later state usually supersedes. */
export const STATUS_REPORT_DEBOUNCE_MS = 100;
/** Maximum statuses per report, at a few hundred bytes each. */
export const MAX_STATUSES_PER_REPORT = 500;
/**
 * Extra time that the engine gets to stop a container after the grace period. The engine needs it
 * to wait for its own helper processes.
 */
export const CONTAINER_STOP_TIMEOUT_MARGIN_MS = 30_000;
/** Delay before retrying the creation of an attachable network. */
export const ATTACHABLE_NETWORK_RETRY_MS = 500;
/** Interval at which the agent checks that the engine still has the attachable networks. */
export const ATTACHABLE_NETWORK_CHECK_INTERVAL_MS = 30_000;
/** Debounce interval for containers that join networks. */
export const ATTACH_DEBOUNCE_MS = 50;
/** Interval at which the node description is refreshed. */
export const NODE_DESCRIPTION_REFRESH_MS = 20_000;
/** Interval between probes of the engine. A probe costs the engine less than a millisecond. */
export const ENGINE_PROBE_INTERVAL_MS = 2_000;
/**
 * Timeout for a Docker Engine ping. It is generous so that a busy engine is not mistaken for a hung
 * one.
 */
export const ENGINE_PROBE_TIMEOUT_MS = 10_000;
/**
 * How long a starting node waits for Docker Engine before reporting that no engine is available.
 */
export const ENGINE_STARTUP_WAIT_MS = 3_000;
/**
 * Duration of a Docker Engine outage after which running containers are considered lost. A normal
 * dockerd restart takes less time.
 */
export const ENGINE_OUTAGE_THRESHOLD_MS = 20_000;
/** How long a step may fail before it is reported. An engine's outage is recognized earlier. */
export const STEP_FAILURE_THRESHOLD_MS = ENGINE_OUTAGE_THRESHOLD_MS + 10_000;
/** Exit code of a killed process: 128 plus SIGKILL. */
export const KILLED_EXIT_CODE = 137;
/**
 * How long a task waits for the registry before it falls back to the local image. Registries
 * usually respond in 1 to 2 s.
 */
export const REGISTRY_TIMEOUT_MS = 5_000;
/**
 * After a registry timeout, tasks use their local images for this long, so that a rollout waits
 * only once.
 */
export const REGISTRY_BACKOFF_MS = 60_000;
/**
 * Interval at which a node reconciles its containers and processes with its assigned tasks. Each
 * run makes one list request.
 */
export const RECONCILE_INTERVAL_MS = 15_000;
/**
 * Port range for process tasks. The range is below the ephemeral ports, so that an outgoing
 * connection cannot take a port before the process binds it. It is also below the automatically
 * assigned ingress ports.
 */
export const PROCESS_PORT_RANGE_START = 20_000;
export const PROCESS_PORT_RANGE_END = 29_999;
/** Maximum interval between health checks while a process is starting. */
export const HEALTH_START_INTERVAL_MS = 500;
/** Amount of health check output to retain, enough for a short error message. */
export const HEALTH_CHECK_OUTPUT_MAX_BYTES = 4096;
/**
 * Maximum size of a process log file. Stdout and stderr each keep the current file and one rotated
 * file.
 */
export const PROCESS_LOG_MAX_BYTES = 4 * 1024 * 1024;
/** Minimum interval between recorded log timestamps. */
export const LOG_TIMESTAMP_INTERVAL_MS = 100;
/** Number of recorded timestamps after which a log file is rotated. */
export const MAX_TIMESTAMPS_PER_LOG_FILE = 100_000;
/** Polling interval for new output if file watching is unavailable. */
export const LOG_POLL_INTERVAL_MS = 1_000;
/** Fallback polling interval for new output if file watching is available. */
export const LOG_WATCH_RESYNC_INTERVAL_MS = 60_000;
/** Maximum number of DNS servers that the engine uses for a container. */
export const MAX_NAME_SERVERS = 3;
/**
 * Initial backoff for container restarts. The first restart is immediate, and the delay then
 * doubles from this value up to the maximum, as in Kubernetes.
 */
export const RESTART_BACKOFF_MIN_MS = 10_000;
export const RESTART_BACKOFF_MAX_MS = 300_000;
/** A container that has run for this long restarts immediately. */
export const RESTART_BACKOFF_RESET_MS = 600_000;
/**
 * Initial delay before retrying the creation of a container. Doubles up to
 * `CONTAINER_CREATE_RETRY_MAX_MS` or, after a failed pull, up to `RESTART_BACKOFF_MAX_MS`.
 */
export const CONTAINER_CREATE_RETRY_MIN_MS = 1_000;
export const CONTAINER_CREATE_RETRY_MAX_MS = 10_000;
/**
 * Minimum time that a container gets to handle the stop signal, even if hooks or other containers
 * have used up the grace period.
 */
export const MIN_STOP_GRACE_MS = 2_000;
/** Timeout for all post-start hooks of a container. */
export const POST_START_TIMEOUT_MS = 3_600_000;
/**
 * Until a readiness probe first succeeds, its interval is capped at this value to speed up
 * rollouts.
 */
export const INITIAL_READINESS_INTERVAL_MS = 1_000;
/** Maximum length of a DNS label. */
export const MAX_HOSTNAME_LENGTH = 63;
/**
 * Maximum length of a value after `$(NAME)` expansion. This is Linux's limit for a single argument.
 */
export const MAX_ENV_EXPANSION_LENGTH = 128 * 1024;
/** Limits on a container's expanded variables and arguments. Linux never accepts more bytes. */
export const ENVIRONMENT_LIMITS = { items: 50_000, mebibytes: 6 };
/** Limits on the files in a task's `Files` volumes, which use the node's memory. */
export const FILE_VOLUME_LIMITS = { items: 20_000, mebibytes: 64 };
/**
 * A task's files and variables must leave this many times their size free, but at most
 * `NODE_RESERVE_RATIO` of the resource. The largest consumers therefore wait first.
 */
export const NODE_RESERVE_FACTOR = 64;
export const NODE_RESERVE_RATIO = 0.1;
/** Files and variables that need more memory than this are queued apart from the smaller ones. */
export const LARGE_DEMAND_BYTES = 1024 * 1024;
/** Delay before repeating an update of a running task's files for which the node had no room. */
export const FILE_UPDATE_RETRY_MS = 45_000;
/**
 * How many ended tasks a node remembers. The file has about 50 bytes for each, and is rewritten
 * when tasks end. A forgotten task starts again if a restore assigns it.
 */
export const MAX_TASK_OUTCOMES = 2_000;
/**
 * How long systemd has to say whether the host shuts down. The report of a failure waits for it.
 */
export const HOST_STATE_TIMEOUT_MS = 1_000;
/** Tasks that exit within this time share one query. */
export const HOST_STATE_CACHE_MS = 100;

/** How often the agent measures the free space of the file systems that tasks fill. */
export const DISK_CHECK_INTERVAL_MS = 10_000;
/**
 * A node is under disk pressure while less than its reserve is free. The reserve is capped, because
 * a few percent of a large disk are still plenty.
 */
export const DISK_RESERVE_RATIO = 0.05;
export const DISK_RESERVE_MAX_BYTES = 5 * 2 ** 30;
/** Pressure ends once this many reserves are free, so that a node does not flap. */
export const PRESSURE_END_RESERVES = 1.5;
/** Unused images are removed while fewer than this many reserves are free. */
export const IMAGE_REMOVAL_RESERVES = 3;
/** Minimum pause between attempts to remove images, each of which asks the leader. */
export const IMAGE_REMOVAL_INTERVAL_MS = 60_000;
/** Maximum number of pulled images on record. The least recently used are forgotten, and stay. */
export const MAX_PULLED_IMAGES = 2000;

/** The default limits of a container's log, which are also those of a kubelet. */
export const LOG_ROTATION = { "max-size": "10m", "max-file": "5" } as const;
/** How long the agent trusts what it has found out about the engine's default log options. */
export const LOG_DEFAULTS_TTL_MS = 10 * 60_000;

/** The delay between a volume event and the next listing, which covers a burst of events. */
export const VOLUME_SCAN_DEBOUNCE_MS = 100;
/** How often volumes are listed and measured if no event arrives. */
export const VOLUME_SCAN_INTERVAL_MS = 60_000;
export const VOLUME_SCAN_RETRY_MS = 3_000;
/** The time that a new volume has to fill before it is first measured. */
export const VOLUME_SIZE_DELAY_MS = 3_000;
/** Measuring volumes takes at most one part in this many of the engine's time. */
export const VOLUME_SIZE_PAUSE_FACTOR = 50;
/** Enough for the engine to visit tens of millions of files. */
export const VOLUME_SIZE_TIMEOUT_MS = 600_000;

/** How much of a health check's output goes into a task's status, which every server stores. */
export const MAX_HEALTH_OUTPUT_LENGTH = 300;

/**
 * Maximum time between two refreshes of a task's service account tokens. It bounds the effect of an
 * account that was created again, or of a leader with a wrong clock.
 */
export const TOKEN_REFRESH_MAX_MS = 600_000;
export const TOKEN_RETRY_MIN_MS = 500;
export const TOKEN_RETRY_MAX_MS = 30_000;
/** How long a container may be paused before it is reported. The agent pauses some briefly. */
export const PAUSE_GRACE_PERIOD_MS = 2_000;
/** A working engine confirms an exit within this time, so the exit needs only one status report. */
export const EXIT_CONFIRMATION_TIMEOUT_MS = 250;
/** Interval at which the agent asks the leader whether to replace an unhealthy container. */
export const UNHEALTHY_REVIEW_INTERVAL_MS = 2_000;

/** Delay before idle volumes are protected, so that a quick restart needs no extra container. */
export const VOLUME_KEEPER_DELAY_MS = 1_000;
/** Retry delay after the container that protects volumes fails to start. */
export const VOLUME_KEEPER_RETRY_MS = 15_000;
