import { RECORD_TYPE } from "./codes.ts";
import { computeEncodedReplySize, estimateMaxReplySize } from "./encode.ts";
import { TCP_MAX_BYTES, UDP_DEFAULT_BYTES, UDP_MAX_BYTES } from "./limits.ts";
import type { DnsQuestion } from "./question.ts";
import type { DnsRecord } from "./records.ts";
import { type DnsReply, getEdnsRecordSize } from "./reply.ts";
import type { DnsResponseContext } from "./response-context.ts";

/**
 * Maximum answers in a UDP response without EDNS, regardless of `udp_answer_limit`. Matches Consul.
 */
const UDP_ANSWERS_MAX = 8;
/** Bytes reserved at the end of a truncated response, as in Consul. */
const TRUNCATION_RESERVE_BYTES = 7;

type TruncationContext = Pick<DnsResponseContext, "settings" | "transport">;

/**
 * Truncates a reply from the catalog as Consul does. Over UDP without EDNS, it has at most
 * `udp_answer_limit` records. Sets the TC bit only if `enable_truncate` is on.
 */
export function truncateReply(
  reply: DnsReply,
  question: DnsQuestion,
  { settings, transport }: TruncationContext,
): void {
  const before = reply.answers.length;
  const maxPlainAnswers = Math.min(UDP_ANSWERS_MAX, settings.udpAnswerLimit);
  fitReply(reply, question, { transport, maxPlainAnswers, compress: !settings.disableCompression });
  if (reply.answers.length < before && settings.enableTruncate) reply.truncated = true;
}

/**
 * Truncates a reply for a workload's name. It keeps all records that fit, and sets the TC bit if
 * any do not, so that the client retries over TCP (RFC 2181 §9).
 */
export function truncateWorkloadReply(
  reply: DnsReply,
  question: DnsQuestion,
  { settings, transport }: TruncationContext,
): void {
  const before = reply.answers.length;
  fitReply(reply, question, { transport, maxPlainAnswers: before, compress: true });
  if (reply.answers.length < before && !settings.isUdpOnly) reply.truncated = true;
}

interface FitOptions {
  readonly transport: "udp" | "tcp";
  /** Maximum number of answers over UDP without EDNS. */
  readonly maxPlainAnswers: number;
  readonly compress: boolean;
}

/**
 * Drops the records that exceed the transport's limits. The records are already shuffled, so the
 * retained records are a random sample. Additional records are retained only for retained answers.
 */
function fitReply(reply: DnsReply, question: DnsQuestion, options: FitOptions): void {
  const { transport, maxPlainAnswers } = options;
  const byName = additionalsByName(reply.additionals);
  const keep = (count: number): void => {
    reply.answers = reply.answers.slice(0, count);
    if (byName !== undefined) reply.additionals = selectAdditionals(reply.answers, byName);
  };
  let { compress } = options;
  const limit = getSizeLimit(question, transport);
  if (limit.offered === UDP_DEFAULT_BYTES && reply.answers.length > maxPlainAnswers) {
    keep(Math.max(0, maxPlainAnswers));
    // As in Consul, measure the uncompressed size, so that the response still fits if a forwarder
    // expands the names.
    compress = false;
  }
  const min = transport === "udp" ? 1 : 0;
  const length =
    reply.answers.length > min && estimateMaxReplySize(reply) > limit.bytes
      ? computeEncodedReplySize(reply, compress)
      : 0;
  if (length > limit.bytes) {
    reply.authorities = [];
    const all = reply.answers;
    const sizeOf = (count: number): number => {
      reply.answers = all;
      keep(count);
      return computeEncodedReplySize(reply, compress);
    };
    // Match Consul: a response that slightly exceeds the limit always loses at least one answer. A
    // response that far exceeds the limit may keep all answers, if dropping authority and
    // additional records makes it fit.
    const max = length - limit.offered > LARGE_OVERFLOW_BYTES ? all.length + 1 : all.length;
    const fitting = findMaxFittingCount({
      max,
      min,
      availableBytes: limit.bytes,
      sizeOf,
    });
    reply.answers = all;
    keep(fitting);
  }
}

/**
 * Returns the client's advertised buffer size and the bytes available before the EDNS record is
 * added.
 */
function getSizeLimit(
  question: DnsQuestion,
  transport: "udp" | "tcp",
): { readonly offered: number; readonly bytes: number } {
  const spare = Math.max(TRUNCATION_RESERVE_BYTES, getEdnsRecordSize(question));
  if (transport === "tcp")
    return { offered: TCP_MAX_BYTES, bytes: TCP_MAX_BYTES - Math.max(12, spare) };
  const offered = Math.min(UDP_MAX_BYTES, Math.max(UDP_DEFAULT_BYTES, question.edns?.size ?? 0));
  return { offered, bytes: offered - spare };
}

/**
 * Returns the maximum number of records to build for this query: the number that could fit in the
 * response, plus one to detect truncation.
 */
export function computeRecordLimit(question: DnsQuestion, transport: "udp" | "tcp"): number {
  return Math.ceil(getSizeLimit(question, transport).bytes / MIN_RECORD_BYTES) + 1;
}

interface FitSearch {
  readonly min: number;
  readonly max: number;
  readonly availableBytes: number;
  readonly sizeOf: (count: number) => number;
}

/**
 * Returns the largest record count in [least, most) that fits the size limit, or `least` if no
 * count fits. Uses interpolation search, because the size grows almost linearly with the count.
 * This takes three or four steps, compared with about twelve for binary search.
 */
function findMaxFittingCount({ min, max, availableBytes: limit, sizeOf }: FitSearch): number {
  const sample = Math.min(max - 1, SAMPLE_RECORDS);
  const each = Math.max(1, sizeOf(sample) / sample);
  let [low, high] = [min, max];
  let guess = Math.floor(limit / each);
  while (high - low > 1) {
    const count = Math.min(high - 1, Math.max(low + 1, guess));
    const size = sizeOf(count);
    if (size <= limit) low = count;
    else high = count;
    // sizes above the TCP limit are not exact
    const over = size > TCP_MAX_BYTES ? (high - low) * each * 0.5 : size - limit;
    guess =
      size <= limit
        ? count + Math.max(1, Math.floor((limit - size) / each))
        : count - Math.max(1, Math.ceil(over / each));
  }
  return low;
}

/**
 * If a response exceeds the size limit by more than this many bytes, truncation may keep all
 * answers and drop only the other sections. Matches Consul.
 */
const LARGE_OVERFLOW_BYTES = 100;
/** Size of an A record with a compressed name. */
const MIN_RECORD_BYTES = 16;
/** Number of records sampled to estimate the average record size. */
const SAMPLE_RECORDS = 16;

/** Builds a map from each lowercase name to the first record with that name. */
function additionalsByName(
  additionals: readonly DnsRecord[],
): ReadonlyMap<string, DnsRecord> | undefined {
  if (additionals.length === 0) return undefined;
  const index = new Map<string, DnsRecord>();
  for (const record of additionals) {
    const name = record.name.toLowerCase();
    if (!index.has(name)) index.set(name, record);
  }
  return index;
}

/** Returns the additional records for the SRV targets in `answers`, without duplicates. */
function selectAdditionals(
  answers: readonly DnsRecord[],
  byName: ReadonlyMap<string, DnsRecord>,
): readonly DnsRecord[] {
  const taken = new Map<string, DnsRecord>();
  for (const { type, data } of answers) {
    let next =
      type === RECORD_TYPE.SRV && data.kind === "srv" ? data.target.toLowerCase() : undefined;
    while (next !== undefined && !taken.has(next)) {
      const record = byName.get(next);
      if (record === undefined) break;
      taken.set(next, record);
      next =
        record.type === RECORD_TYPE.CNAME && record.data.kind === "name"
          ? record.data.target.toLowerCase()
          : undefined;
    }
  }
  return [...taken.values()];
}
