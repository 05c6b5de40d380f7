/** Maximum number of tasks with their own columns in a service's history. */
export const MAX_CHARTED_TASKS = 50;

/** The ended tasks whose history the leader retains, divided evenly among nodes. About 30 MB. */
export const MAX_ENDED_TASKS = 10_000;
