import type { Histogram, Logger, MonotonicMs, Platform } from "../../lib/platform/index.ts";
import { SaturationLog } from "../../lib/platform/index.ts";
import { markActivity } from "../../lib/util/activity.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import { resolveDomainQuery, resolveReverseQuery } from "./answer.ts";
import {
  type AuthoritativeZone,
  buildPerClientDnsReply,
  buildZoneReply,
  type PerClientNameResolver,
} from "./client-zone.ts";
import { RCODE } from "./codes.ts";
import { type EncodedReply, encodeCacheableReply, encodeReply } from "./encode.ts";
import {
  HEADER_BYTES,
  LAST_ANSWER_TTL_S,
  LONG_CACHE_TTL_MS,
  SHORT_CACHE_TTL_MS,
  UDP_DEFAULT_BYTES,
} from "./limits.ts";
import type { LookupResolver } from "./lookup-resolver.ts";
import type { LookupResult } from "./lookups.ts";
import type { DnsMetrics } from "./metrics.ts";
import { getSubdomainLabels } from "./names.ts";
import { type DnsQuestion, decodeQuestion } from "./question.ts";
import type { UpstreamDnsForwarder } from "./recursors.ts";
import { buildEdnsReply, createEmptyReply, type DnsReply } from "./reply.ts";
import { buildResponseCacheKey, ResponseCache } from "./response-cache.ts";
import type { DnsLookupGenerator, DnsResponseContext } from "./response-context.ts";
import { ResponseDependencyTracker } from "./response-dependencies.ts";
import type { DnsIdentity, DnsSettings } from "./settings.ts";

export interface DnsResponderOptions {
  readonly identity: DnsIdentity;
  readonly settings: DnsSettings;
  readonly resolver: LookupResolver;
  readonly recursors: UpstreamDnsForwarder;
  readonly clientNames: PerClientNameResolver | undefined;
  readonly clientZone?: AuthoritativeZone | undefined;
  readonly platform: Pick<Platform, "clock" | "random">;
  readonly metrics: DnsMetrics;
  readonly logger: Logger;
}

/** The transport and address of a DNS client. */
export interface DnsClientInfo {
  readonly transport: "udp" | "tcp";
  readonly ip: string;
}

/** Identifies a slot in the response cache. */
interface CacheSlot {
  /** `undefined` if the query is not cacheable. */
  readonly key: string | undefined;
  /** Random number that selects one of the cached variants. */
  readonly chance: number;
}

/** The message to send, or `undefined` to send nothing. */
export type DnsResponseMessage = Buffer | undefined;

/** Handles DNS queries, synchronously when possible. */
export class DnsResponder {
  readonly #options: DnsResponderOptions;
  readonly #cache = new ResponseCache();
  readonly #saturation: SaturationLog;
  #settings: DnsSettings;

  constructor(options: DnsResponderOptions) {
    this.#options = options;
    this.#settings = options.settings;
    this.#saturation = new SaturationLog(options.logger, options.platform.clock);
  }

  /** Applies new settings and clears the cache. */
  configure(settings: DnsSettings): void {
    this.#settings = settings;
    this.#cache.clear();
  }

  clearCache(): void {
    this.#cache.clear();
  }

  /** Returns the response to a query. An error fails only that query, with SERVFAIL. */
  respond(bytes: Buffer, client: DnsClientInfo): DnsResponseMessage | Promise<DnsResponseMessage> {
    markActivity("dns", "query");
    if (this.#saturation.count()) this.#sample(bytes, client);
    try {
      const response = this.#respond(bytes, client);
      return response instanceof Promise
        ? response.catch((error: unknown) => this.#handleError(error, bytes))
        : response;
    } catch (error) {
      return this.#handleError(error, bytes);
    }
  }

  #sample(bytes: Buffer, { ip }: DnsClientInfo): void {
    const decoded = decodeQuestion(bytes);
    this.#saturation.sample(ip, decoded.kind === "question" ? decoded.question.name : "");
  }

  #logFailure(message: string, { name }: DnsQuestion, { ip }: DnsClientInfo): void {
    this.#options.logger.debug(message, { name, from: ip }, { isEvidence: true, subject: "" });
  }

  #handleError(error: unknown, bytes: Buffer): DnsResponseMessage {
    crashOnBug(error);
    this.#options.logger.error("Failed to handle DNS query", { error });
    const decoded = decodeQuestion(bytes);
    return decoded.kind === "question"
      ? encodeReply(createEmptyReply(decoded.question, RCODE.serverFailure), true)
      : undefined;
  }

  #respond(bytes: Buffer, client: DnsClientInfo): DnsResponseMessage | Promise<DnsResponseMessage> {
    const { clock, random } = this.#options.platform;
    const startedAt = clock.now();
    // The cache does not know who has asked.
    const isShared = this.#options.clientNames === undefined;
    const cacheKey = isShared ? buildResponseCacheKey(bytes, client.transport) : undefined;
    const place = { key: cacheKey?.key, chance: random.int(CHANCE_RANGE) };
    const cached =
      cacheKey === undefined ? undefined : this.#cache.get(cacheKey.key, startedAt, place.chance);
    if (cached && (!cached.usesAnswers || this.#options.resolver.canUseCache(this.#settings))) {
      const copy = Buffer.allocUnsafe(cached.message.length);
      cached.message.copy(copy);
      copy[0] = bytes[0] ?? 0;
      copy[1] = bytes[1] ?? 0;
      for (const at of cached.serials) copy.writeUInt32BE(this.#nowS(), at);
      bytes.copy(copy, HEADER_BYTES, HEADER_BYTES, cacheKey?.nameEnd);
      this.#options.metrics.cacheHits.add(1);
      this.#getLatencyHistogram(cached.reverse).observe(clock.now() - startedAt);
      return copy;
    }
    const decoded = decodeQuestion(bytes);
    if (decoded.kind !== "question") {
      this.#options.metrics.malformed.add(1);
      return decoded.kind === "ignore"
        ? undefined
        : encodeReply(createEmptyReply(decoded.head, decoded.code), true);
    }
    return this.#answer(decoded.question, bytes, client, place);
  }

  #answer(
    question: DnsQuestion,
    bytes: Buffer,
    client: DnsClientInfo,
    place: CacheSlot,
  ): DnsResponseMessage | Promise<DnsResponseMessage> {
    const { domain, altDomain } = this.#options.identity;
    const context =
      this.#options.clientNames === undefined ? undefined : this.#createContext(client);
    const addresses = context && this.#options.clientNames?.find(question.name, context.clientIp);
    if (context !== undefined && addresses !== undefined)
      return encodeReply(buildPerClientDnsReply(question, addresses, context), true);
    const { clientZone } = this.#options;
    if (clientZone?.find(question.name) !== undefined)
      return buildZoneReply(question, clientZone, this.#createContext(client)).then((reply) =>
        encodeReply(reply, true),
      );
    if (getSubdomainLabels(question.name, [domain, altDomain]) !== undefined)
      return this.#answerDomainQuery(question, client, place);
    if (getSubdomainLabels(question.name, ["arpa"]) !== undefined)
      return this.#reverse(question, bytes, client, place);
    if (this.#settings.recursors.length > 0) return this.#recurse(question, bytes, client);
    const refusal = "Refused a name outside the agent's domain, because no recursors are set";
    this.#logFailure(refusal, question, client);
    return encodeReply(createEmptyReply(question, RCODE.refused), true);
  }

  #answerDomainQuery(
    question: DnsQuestion,
    client: DnsClientInfo,
    place: CacheSlot,
  ): DnsResponseMessage | Promise<DnsResponseMessage> {
    const startedAt = this.#options.platform.clock.now();
    const sources = new ResponseDependencyTracker();
    const lookup = resolveDomainQuery(question, this.#createContext(client, place.chance));
    const result = this.#run(lookup, this.#settings, sources);
    if (result instanceof Promise)
      return result.then((reply) => this.#encodeMessage(reply, startedAt, false));
    return this.#encodeAndCache(result, { sources, startedAt, reverse: false }, place);
  }

  #reverse(
    question: DnsQuestion,
    bytes: Buffer,
    client: DnsClientInfo,
    place: CacheSlot,
  ): DnsResponseMessage | Promise<DnsResponseMessage> {
    const startedAt = this.#options.platform.clock.now();
    const sources = new ResponseDependencyTracker();
    const lookup = resolveReverseQuery(question, this.#createContext(client));
    const result = this.#run(lookup, this.#settings, sources);
    if (result instanceof Promise)
      return result.then((reply) =>
        reply === undefined
          ? this.#recurse(question, bytes, client)
          : this.#encodeMessage(reply, startedAt, true),
      );
    return result === undefined
      ? this.#recurse(question, bytes, client)
      : this.#encodeAndCache(result, { sources, startedAt, reverse: true }, place);
  }

  /** Encodes the reply and caches it if it is cacheable. */
  #encodeAndCache(
    reply: DnsReply,
    {
      sources,
      startedAt,
      reverse,
    }: {
      readonly sources: ResponseDependencyTracker;
      readonly startedAt: MonotonicMs;
      readonly reverse: boolean;
    },
    { key, chance }: CacheSlot,
  ): DnsResponseMessage {
    const written = this.#encode(reply, startedAt, reverse);
    if (written !== undefined && key !== undefined && sources.cacheable) {
      this.#cache.put(
        key,
        { ...V8_SPREAD_WORKAROUND, ...written, reverse, usesAnswers: sources.hasWatches },
        {
          sources,
          shuffledCount: reply.shuffledCount,
          now: startedAt,
          chance,
          ttlMs: reply.shuffledCount > 1 ? SHORT_CACHE_TTL_MS : LONG_CACHE_TTL_MS,
        },
      );
    }
    return written?.message;
  }

  #encodeMessage(reply: DnsReply, startedAt: MonotonicMs, reverse: boolean): DnsResponseMessage {
    return this.#encode(reply, startedAt, reverse)?.message;
  }

  #encode(reply: DnsReply, startedAt: MonotonicMs, reverse: boolean): EncodedReply | undefined {
    const encoded = encodeCacheableReply(reply, !this.#settings.disableCompression);
    this.#getLatencyHistogram(reverse).observe(this.#options.platform.clock.now() - startedAt);
    return encoded;
  }

  #getLatencyHistogram(reverse: boolean): Histogram {
    const { domainQuery, ptrQuery } = this.#options.metrics;
    return reverse ? ptrQuery : domainQuery;
  }

  /** Forwards the query to the recursors. Returns SERVFAIL if all of them fail. */
  async #recurse(
    question: DnsQuestion,
    bytes: Buffer,
    client: DnsClientInfo,
  ): Promise<DnsResponseMessage> {
    // If the query's question section is cut short, pad it before forwarding the query.
    const end = HEADER_BYTES + question.questionBytes.length;
    const whole =
      bytes.length >= end
        ? bytes
        : Buffer.concat([bytes.subarray(0, HEADER_BYTES), question.questionBytes]);
    const answer = await this.#options.recursors.forward(whole, client.transport, this.#settings);
    if (answer !== undefined)
      return client.transport === "udp" ? fitToUdp(answer, question) : answer;
    if (this.#settings.recursors.length > 0)
      this.#logFailure("Answered SERVFAIL, because every recursor failed", question, client);
    const reply = createEmptyReply(question, RCODE.serverFailure);
    reply.recursionAvailable = true;
    reply.edns = buildEdnsReply(question, reply);
    return encodeReply(reply, true);
  }

  #nowS(): number {
    return Math.floor(this.#options.platform.clock.wall() / 1000);
  }

  #createContext(client: DnsClientInfo, chance?: number): DnsResponseContext {
    const { identity: place, platform } = this.#options;
    return {
      identity: place,
      settings: this.#settings,
      transport: client.transport,
      clientIp: client.ip.replace(MAPPED, ""),
      nowS: this.#nowS(),
      chance: chance ?? platform.random.int(CHANCE_RANGE),
      randomInt: (below) => platform.random.int(below),
    };
  }

  /** Runs a response generator, staying synchronous until a lookup returns a promise. */
  #run<T extends DnsReply | undefined>(
    steps: DnsLookupGenerator<T>,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): T | Promise<T> {
    const { resolver } = this.#options;
    let step = steps.next();
    while (step.done !== true) {
      const found = resolver.find(step.value, settings, sources);
      if (found instanceof Promise) return this.#wait(steps, found, settings, sources);
      step = steps.next(found);
    }
    return step.value;
  }

  async #wait<T extends DnsReply | undefined>(
    steps: DnsLookupGenerator<T>,
    first: Promise<LookupResult>,
    settings: DnsSettings,
    sources: ResponseDependencyTracker,
  ): Promise<T> {
    let step = steps.next(await first);
    while (step.done !== true)
      step = steps.next(await this.#options.resolver.find(step.value, settings, sources));
    if (sources.usesLastAnswer && step.value !== undefined) setLastAnswerTtl(step.value);
    return step.value;
  }
}

function setLastAnswerTtl(reply: DnsReply): void {
  for (const section of ["answers", "authorities", "additionals"] as const)
    reply[section] = reply[section].map((record) => ({ ...record, ttl: LAST_ANSWER_TTL_S }));
}

/**
 * Returns a recursor's response if it fits the client's buffer. Otherwise returns only the header
 * and question with the TC bit set, so that the client retries over TCP.
 */
function fitToUdp(answer: Buffer, { edns, questionBytes }: DnsQuestion): Buffer {
  if (answer.length <= Math.max(UDP_DEFAULT_BYTES, edns?.size ?? 0)) return answer;
  const short = Buffer.from(answer.subarray(0, HEADER_BYTES + questionBytes.length));
  short.writeUInt16BE(short.readUInt16BE(2) | 0x0200, 2);
  short.fill(0, 6, HEADER_BYTES);
  return short;
}

/** Far above any number of instances, so that the remainder has no noticeable bias. */
const CHANCE_RANGE = 2 ** 30;
/** Prefix of an IPv4-mapped address, as reported by a dual-stack socket. */
const MAPPED = /^::ffff:(?=\d+\.\d+\.\d+\.\d+$)/i;
