/** Events kept of each lane: hours of a quiet cluster, and the last minute or so of one that is written to without pause. */
export const LANE_EVENTS = 4_000;
/** Bytes of keys, values and other text retained in each lane. Older events are dropped for newer ones. */
export const VALUE_BYTES = 16 * 1024 * 1024;
