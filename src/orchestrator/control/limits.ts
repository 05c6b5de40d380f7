/** A specification goes into each task that is made of it, and into the log: what people write has some kilobytes. */
export const MAX_SPEC_BYTES = 256 * 1024;
/**
 * More tasks of one service than this for each node are a slip of the finger: engines bear some hundred containers. It is the size of a request, not a promise
 * that so many fit.
 */
export const MAX_REPLICAS_PER_NODE = 1_000;
/** Times that a request is decided anew because somebody else changed what it was decided on. Planners write often, but not without end. */
export const MAX_ATTEMPTS = 20;
/** SwarmKit's: a secret is written to each node that needs it, and kept in memory. */
export const MAX_SECRET_BYTES = 500 * 1024;
export const MAX_CONFIG_BYTES = 1000 * 1024;
/** Unknown members of a body that are named one by one: more of them have one cause. */
export const MAX_WARNINGS = 10;
/** Agents whose nodes were removed and that have not joined again. Whoever is forgotten has long been switched off. */
export const MAX_REMOVED_AGENTS = 1_000;
/** Rows of a list that are written as JSON in one step, well within a millisecond. */
export const LIST_CHUNK_ROWS = 16;
/** Slot bindings of removed services that the cluster row holds, about 150 bytes each. */
export const MAX_RETAINED_BINDINGS = 1_000;
