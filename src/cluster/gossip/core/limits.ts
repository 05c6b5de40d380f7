/** Maximum known members. Far above any real pool; bounds memory under a flood of forged names. */
export const MEMBERS_MAX = 65_536;
/**
 * The longest member list that a lone node passes on. Lone nodes that find each other through it
 * need that, but the members of a large pool already know each other.
 */
export const MAX_REBROADCAST_LIST_LENGTH = 64;
/** Incarnations are uint32 on the wire. */
export const INCARNATION_MAX = 0xffff_ffff;
/**
 * Highest accepted Lamport time. The wire format allows any uint64, but times above this limit
 * never occur legitimately and are ignored to prevent overflow.
 */
export const MAX_LAMPORT_TIME = 1n << 62n;
/** Maximum number of buffered join and leave intents for members that are not known yet. */
export const MAX_BUFFERED_INTENTS = 4096;
/** Maximum distinct events or queries per Lamport time. Real pools have only a few. */
export const MAX_EVENTS_PER_LAMPORT_TIME = 256;
/** Maximum size of a relayed message, which must fit in one datagram. */
export const MAX_RELAY_MESSAGE_BYTES = 1400;
/**
 * Maximum number of parts in a compound message. Memberlist computes the header length modulo 256,
 * so it misparses messages with more parts.
 */
export const MAX_COMPOUND_PARTS = 127;
/** Framing overhead of each part of a compound message. */
export const PART_OVERHEAD_BYTES = 2;
