/** How long a connection to a task may take to open before another task is tried. Within a datacenter it takes a millisecond; a lost packet costs one second. */
export const CONNECT_MS = 1_500;
/** How long a client is kept waiting while no task can be reached: an update that stops one task before it starts the next takes some seconds. */
export const PATIENCE_MS = 10_000;
/** Pause after all tasks have failed once, before they are tried anew. */
export const TRY_AGAIN_MS = 100;
/** A task that could not be reached is tried last for so long. */
export const AVOID_MS = 2_000;
/** Connections that one agent relays at a time: each takes two of the process's files and some 10 KB. */
export const maxRelays = 16_384;
/** Connections that may wait for being accepted, for each port. The kernel has a limit of its own. */
export const ACCEPT_BACKLOG = 4_096;
/** How often what was counted of bytes gets into the metrics: an entry for each piece costs as much as passing it on. */
export const COUNT_MS = 100;
/** A connection over which nothing has moved for so long, and whose client waits for nothing, is idle: its task may stop. */
export const QUIET_MS = 200;
/** How long a question for changes waits on the leader; shorter while the leader has to hear that tasks are idle, or that ports are open. */
export const FOLLOW_MS = 10_000;
export const FOLLOW_BUSY_MS = 50;
export const FOLLOW_CLOSED_MS = 1_000;
/**
 * After changes the next question waits this many times as long as it took to take them in, and no longer than the second number of milliseconds: while thousands of
 * tasks of a service come up, each set of changes costs as much as the service has tasks.
 */
export const FOLLOW_REST = 30;
export const FOLLOW_REST_MAX_MS = 100;
/** An agent that starts waits so long for a server before it goes by what it last knew: other tasks may have the ports by now. */
export const REMEMBER_MS = 2_000;
/** What is known is written down so long after a change, with what has changed meanwhile. */
export const SAVE_MS = 5_000;
/** Pause before the leader is asked again after a failure, doubling up to the second figure. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 2_000;
/** A port that another program has is tried again so often. */
export const LISTEN_AGAIN_MS = 5_000;
/** How long a task that is to stop may go on answering when its service says nothing. As long as it may take to stop afterwards. */
export const DRAIN_MS = 10_000;
/** A client of a UDP port that is silent for so long is forgotten: its next datagram may go to another task. */
export const UDP_IDLE_MS = 60_000;
/** Clients of one UDP port at a time: each takes one of the process's files. */
export const maxUdpClients = 4_096;
/** Datagrams of a new client that wait for its way to the task, which is open within a turn of the event loop. */
export const maxUdpWaiting = 16;
/** Pause between two looks at the kernel's connections while a task drains. */
export const FLOWS_AGAIN_MS = 200;
/** Without `conntrack` the kernel's connections cannot be seen. A task that gets no new ones may go on answering for so long before it is stopped. */
export const KERNEL_DRAIN_MS = 2_000;
/** A connection of this machine to itself, on trial. */
export const PROBE_MS = 2_000;
