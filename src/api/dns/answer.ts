import { assertNever } from "../../lib/util/assert.ts";
import { durationToMs, parseDuration } from "../../lib/util/duration.ts";
import { formatIpBytes } from "../../lib/util/net/ip.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import type { InstanceWithChecks } from "../../model/index.ts";
import { RCODE, RECORD_TYPE } from "./codes.ts";
import type { CatalogLookup, LookupResult } from "./lookups.ts";
import { getSubdomainLabels, type ParsedQueryName, parseQueryName } from "./names.ts";
import { buildNodeMetaRecords, buildNodeRecords } from "./node-records.ts";
import { buildCnameTargetQuestion, type DnsQuestion } from "./question.ts";
import type { DnsRecord } from "./records.ts";
import { buildEdnsReply, createEmptyReply, type DnsReply } from "./reply.ts";
import type {
  CnameResolveContext,
  DnsLookupGenerator,
  DnsResponseContext,
} from "./response-context.ts";
import { buildServiceRecords, selectInstances } from "./service-records.ts";
import { getServiceTtlSeconds } from "./settings.ts";
import { truncateReply } from "./truncate.ts";

/** Maximum length of a CNAME chain followed within the domain. Matches Consul. */
const MAX_CNAME_DEPTH = 3;
/** Maximum NS records in a response. Matches Consul. */
const MAX_NS_RECORDS = 3;
/**
 * Record types that can be queried for a node. As in Consul, a query for any other type gets an
 * empty response, whether or not the node exists.
 */
const NODE_TYPES: ReadonlySet<number> = new Set([
  RECORD_TYPE.A,
  RECORD_TYPE.AAAA,
  RECORD_TYPE.TXT,
  RECORD_TYPE.ANY,
]);

/** Builds the response to a query for a name in one of our domains. */
export function* resolveDomainQuery(
  question: DnsQuestion,
  context: DnsResponseContext,
): DnsLookupGenerator<DnsReply> {
  const reply = createEmptyReply(question);
  reply.authoritative = true;
  reply.recursionAvailable = context.settings.recursors.length > 0;
  const answering = createResolveContext(context, MAX_CNAME_DEPTH);
  if (question.type === RECORD_TYPE.AXFR) reply.code = RCODE.notImplemented;
  else if (question.type === RECORD_TYPE.SOA) {
    reply.answers = [soaRecord(context)];
    [reply.authorities, reply.additionals] = yield* nameServers(answering);
    reply.shuffledCount = reply.authorities.length;
  } else if (question.type === RECORD_TYPE.NS) {
    [reply.answers, reply.additionals] = yield* nameServers(answering);
    reply.shuffledCount = reply.answers.length;
  } else yield* fillReply(reply, question, answering);
  reply.edns = buildEdnsReply(question, reply);
  return reply;
}

/**
 * Builds the response to a reverse lookup. Returns `undefined` if no node or service has the
 * address.
 */
export function* resolveReverseQuery(
  question: DnsQuestion,
  context: DnsResponseContext,
): DnsLookupGenerator<DnsReply | undefined> {
  const found = yield { kind: "reverse", name: question.name.toLowerCase() };
  if (found.kind !== "reverse" || found.target === undefined) return undefined;
  const reply = createEmptyReply(question);
  reply.authoritative = true;
  reply.recursionAvailable = context.settings.recursors.length > 0;
  reply.answers = [
    {
      name: question.name,
      type: RECORD_TYPE.PTR,
      ttl: 0,
      data: { kind: "name", target: found.target },
    },
  ];
  if (question.type === RECORD_TYPE.SOA) reply.authorities = [soaRecord(context)];
  reply.edns = buildEdnsReply(question, reply);
  return reply;
}

function createResolveContext(context: DnsResponseContext, depth: number): CnameResolveContext {
  return {
    ...V8_SPREAD_WORKAROUND,
    ...context,
    *follow(name): DnsLookupGenerator<readonly DnsRecord[]> {
      const { domain, altDomain } = context.identity;
      if (getSubdomainLabels(name, [domain, altDomain])?.length) {
        if (depth === 0) return [];
        const question = buildCnameTargetQuestion(name, RECORD_TYPE.ANY);
        const reply = createEmptyReply(question);
        yield* fillReply(reply, question, {
          ...createResolveContext(context, depth - 1),
          transport: "udp",
        });
        return reply.answers;
      }
      if (context.settings.recursors.length === 0) return [];
      const found = yield { kind: "elsewhere", name };
      return found.kind === "elsewhere" ? found.records : [];
    },
  };
}

/** Adds the records for the queried name to the reply. */
function* fillReply(
  reply: DnsReply,
  question: DnsQuestion,
  context: CnameResolveContext,
): DnsLookupGenerator<void> {
  const { domain, altDomain, datacenter } = context.identity;
  const labels = getSubdomainLabels(question.name, [domain, altDomain]) ?? [];
  const parsed = parseQueryName(labels, question.type, datacenter);
  switch (parsed.kind) {
    case "node":
      return yield* fillNode(reply, question, parsed, context);
    case "service":
      return yield* fillService(reply, question, parsed, context);
    case "query":
      return yield* fillQuery(reply, question, parsed, context);
    case "address":
      return fillAddress(reply, labels, parsed.hex, context);
    case "invalid":
      return setNegativeResponse(reply, RCODE.nameError, context);
    default:
      return assertNever(parsed);
  }
}

function* fillNode(
  reply: DnsReply,
  question: DnsQuestion,
  parsed: Extract<ParsedQueryName, { kind: "node" }>,
  context: CnameResolveContext,
): DnsLookupGenerator<void> {
  const { type, name } = question;
  if (!NODE_TYPES.has(type)) return;
  const found: LookupResult = yield parsed;
  if (found.kind !== "node") return setServerFailure(reply);
  const { node } = found;
  if (node === undefined) return setNegativeResponse(reply, RCODE.nameError, context);
  const { nodeTtlS: ttl, nodeMetaTxt } = context.settings;
  const addresses =
    type === RECORD_TYPE.TXT ? [] : yield* buildNodeRecords(node, { name, type, ttl }, context);
  const texts = buildNodeMetaRecords(node, name, ttl);
  const asAnswers = type === RECORD_TYPE.TXT || type === RECORD_TYPE.ANY;
  reply.answers = asAnswers ? [...addresses, ...texts] : addresses;
  if (!asAnswers && nodeMetaTxt) reply.additionals = texts;
}

function* fillService(
  reply: DnsReply,
  question: DnsQuestion,
  parsed: Extract<ParsedQueryName, { kind: "service" }>,
  context: CnameResolveContext,
): DnsLookupGenerator<void> {
  const { service, tag, variant, datacenter } = parsed;
  // Return NXDOMAIN for ingress lookups. They depend on ingress gateway config entries, which are
  // not supported yet.
  if (variant === "ingress") return setNegativeResponse(reply, RCODE.nameError, context);
  const found: LookupResult = yield {
    kind: "instances",
    service,
    tag,
    connect: variant === "connect",
    datacenter,
  };
  if (found.kind !== "instances") return setServerFailure(reply);
  const instances = selectInstances(found.instances, context.settings);
  yield* fillInstances(
    reply,
    question,
    {
      instances,
      needsShuffle: true,
      ttl: getServiceTtlSeconds(context.settings, service),
    },
    context,
  );
}

function* fillQuery(
  reply: DnsReply,
  question: DnsQuestion,
  parsed: Extract<ParsedQueryName, { kind: "query" }>,
  context: CnameResolveContext,
): DnsLookupGenerator<void> {
  const subnet = question.edns?.subnet;
  reply.isShareable = false;
  const found: LookupResult = yield {
    ...V8_SPREAD_WORKAROUND,
    ...parsed,
    clientIp: subnet === undefined ? context.clientIp : (formatIpBytes(subnet.address) ?? ""),
  };
  if (found.kind !== "query") return setServerFailure(reply);
  if (found.found === undefined) return setNegativeResponse(reply, RCODE.nameError, context);
  const { instances, ttl, service } = found.found;
  const seconds =
    ttl === ""
      ? getServiceTtlSeconds(context.settings, service)
      : Math.floor(durationToMs(parseDuration(ttl)) / 1000);
  yield* fillInstances(
    reply,
    question,
    {
      instances,
      needsShuffle: found.needsShuffle,
      ttl: seconds,
    },
    context,
  );
}

interface Instances {
  readonly instances: readonly InstanceWithChecks[];
  /** False if the instances are already in the order in which they appear in the response. */
  readonly needsShuffle: boolean;
  readonly ttl: number;
}

function* fillInstances(
  reply: DnsReply,
  question: DnsQuestion,
  { instances, needsShuffle, ttl }: Instances,
  context: CnameResolveContext,
): DnsLookupGenerator<void> {
  if (instances.length === 0) return setNegativeResponse(reply, RCODE.nameError, context);
  const ordered = needsShuffle ? shuffleOnDemand(instances, context) : instances;
  const records = yield* buildServiceRecords(ordered, question, ttl, context);
  reply.answers = records.answers;
  reply.additionals = records.additionals;
  reply.shuffledCount = instances.length;
  truncateReply(reply, question, context);
  if (reply.answers.length === 0 && !reply.truncated)
    setNegativeResponse(reply, RCODE.noError, context);
}

/** Yields the items in random order. It shuffles only as many as a response has room for. */
function* shuffleOnDemand<T>(
  list: readonly T[],
  { chance, randomInt }: DnsResponseContext,
): Generator<T> {
  const rest = list.slice();
  for (let size = rest.length; size > 0; size--) {
    const at = size === list.length ? chance % size : randomInt(size);
    yield rest[at] as T;
    rest[at] = rest[size - 1] as T;
  }
}

/** Answers with the address encoded in the name itself, regardless of the query type. */
function fillAddress(
  reply: DnsReply,
  labels: readonly string[],
  hex: string,
  context: CnameResolveContext,
): void {
  const name = `${labels.join(".")}.${context.identity.domain}`;
  const size = hex.length >> 1;
  if (size !== 4 && size !== 16) return;
  const bytes = /^([0-9a-f]{2})+$/.test(hex) ? Buffer.from(hex, "hex") : undefined;
  if (bytes === undefined) return setNegativeResponse(reply, RCODE.nameError, context);
  reply.answers = [
    {
      name,
      type: size === 4 ? RECORD_TYPE.A : RECORD_TYPE.AAAA,
      ttl: context.settings.nodeTtlS,
      data: { kind: "bytes", bytes },
    },
  ];
}

/** Makes the reply a negative response, with an SOA record for negative caching (RFC 2308). */
function setNegativeResponse(
  reply: DnsReply,
  code: DnsReply["code"],
  context: DnsResponseContext,
): void {
  reply.code = code;
  reply.authorities = [soaRecord(context)];
}

function setServerFailure(reply: DnsReply): void {
  reply.code = RCODE.serverFailure;
}

function soaRecord({ identity, settings, nowS }: DnsResponseContext): DnsRecord {
  const { domain } = identity;
  const { refresh, retry, expire, minTtl } = settings.soa;
  const numbers = [nowS, refresh, retry, expire, minTtl] as const;
  return {
    name: domain,
    type: RECORD_TYPE.SOA,
    ttl: minTtl,
    data: { kind: "soa", server: `ns.${domain}`, mailbox: `hostmaster.${domain}`, numbers },
  };
}

/** Returns NS records for a random sample of this datacenter's servers, with glue records. */
function* nameServers(
  context: CnameResolveContext,
): DnsLookupGenerator<readonly [servers: readonly DnsRecord[], glue: readonly DnsRecord[]]> {
  const { domain, datacenter } = context.identity;
  const ttl = context.settings.nodeTtlS;
  const lookup: CatalogLookup = {
    kind: "instances",
    service: "consul",
    tag: "",
    connect: false,
    datacenter,
  };
  const found: LookupResult = yield lookup;
  const servers: DnsRecord[] = [];
  const glue: DnsRecord[] = [];
  if (found.kind !== "instances") return [servers, glue];
  for (const { node } of shuffleOnDemand(
    selectInstances(found.instances, context.settings),
    context,
  )) {
    // Skip node names that are not valid host names, since clients could not query them.
    if (!/^[A-Za-z0-9-]+$/.test(node.node)) continue;
    const target = `${node.node}.node.${node.datacenter}.${domain}`.toLowerCase();
    servers.push({ name: domain, type: RECORD_TYPE.NS, ttl, data: { kind: "name", target } });
    glue.push(
      ...(yield* buildNodeRecords(node, { name: target, type: RECORD_TYPE.ANY, ttl }, context)),
    );
    if (servers.length === MAX_NS_RECORDS) break;
  }
  return [servers, glue];
}
