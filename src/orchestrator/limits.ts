/** How long one turn of the event loop may plan, milliseconds: requests and heartbeats wait meanwhile. */
export const planSliceMs = 5;
/** How many steps are made between looks at the clock. */
export const planLook = 16;
/** Changes in one entry of the log: enough to spread the cost of a write, few enough to be applied in a turn. */
export const maxPlanChanges = 500;
/** So many tasks of a batch get ids that are random throughout, which people tell apart at a glance. The others share so many characters, and keep 113 random bits. */
export const scatteredTaskIds = 20;
export const sharedIdCharacters = 3;
/** Pause after a plan that could not be written, milliseconds. */
export const planRetryMs = 500;
/** How long agents that come and go are gathered before all nodes are looked at again, milliseconds. The first one is heeded at once. */
export const memberPauseMs = 100;
/**
 * The next look at all nodes waits at least this many times as long as the list of agents took, since in a pool of thousands agents come and go all the time. It
 * waits no longer than the second number of milliseconds: the list may have taken long because the machine was busy.
 */
export const memberRest = 20;
export const maxMemberPauseMs = 500;
/** How often the report of a node is merged with rows that have changed meanwhile, before it is told to come again. */
export const maxReportTries = 8;
/** Statuses in one entry of the log, a few hundred bytes each. A single report may have more. */
export const maxReportedStatuses = 1_000;
/** Reports that may wait to be written. A node sends one at a time, so this is the number of nodes, and room. */
export const maxWaitingReports = 16_384;
/** Agents that may wait to become nodes, which ask again when there are more, and how many do so in one entry of the log. */
export const maxWaitingAdmissions = 16_384;
export const maxAdmissionsAtOnce = 200;
/** Requests of the Engine API that may wait for their turn: each takes a write or less, so this many are answered within seconds. */
export const maxWaitingRequests = 5_000;
/** Who reads the output of tasks asks every second or so; one that has not for so long has gone. */
export const LOG_SESSION_MS = 20_000;
/** How many may read the output of tasks at a time. */
export const maxLogSessions = 100;
/** What nodes may hand in for one reader before they have to wait. A node hands in a piece of at most 64 KiB at a time. */
export const maxLogBytes = 1024 * 1024;
/** A node that has not asked for changes of traffic for so long sends none: it asks again at once after each answer. */
export const TRAFFIC_GONE_MS = 1_000;
/** How long a task that is to stop waits for nodes that have not said that they know. They answer within milliseconds unless they hang. */
export const TRAFFIC_TAKEN_MS = 2_000;
/** Changes of traffic that a node may have missed: some hundred bytes each. A node that has missed more is told everything. */
export const maxTrafficHistory = 20_000;
