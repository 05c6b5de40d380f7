import { parseUnmappedIp } from "../../lib/util/net/ip.ts";
import { V8_SPREAD_WORKAROUND } from "../../lib/util/stable-shape.ts";
import {
  type InstanceWithChecks,
  isMaintenanceCheck,
  MAX_SMALL_LOOKUP_ROWS,
} from "../../model/index.ts";
import { selectNodeAddress, selectServiceAddress, selectServicePort } from "./addresses.ts";
import { RECORD_TYPE } from "./codes.ts";
import { buildNodeMetaRecords, matchesQueryType, stripTrailingDot } from "./node-records.ts";
import type { DnsQuestion } from "./question.ts";
import { buildAddressRecord, buildCnameRecord, type DnsRecord } from "./records.ts";
import type { CnameResolveContext, DnsLookupGenerator } from "./response-context.ts";
import type { DnsSettings } from "./settings.ts";
import { computeRecordLimit } from "./truncate.ts";

/**
 * Maximum records included for a CNAME target if the client does not support EDNS. Matches Consul.
 */
const MAX_CNAME_TARGET_RECORDS = 5;

/** The records for a list of instances: answers and, for SRV, the targets' addresses. */
export interface ServiceDnsRecords {
  readonly answers: readonly DnsRecord[];
  readonly additionals: readonly DnsRecord[];
}

const NO_RECORDS: ServiceDnsRecords = { answers: [], additionals: [] };

/** The selected instances of large lists, which many queries share. */
const selections = new WeakMap<
  readonly InstanceWithChecks[],
  { readonly settings: DnsSettings; readonly selected: readonly InstanceWithChecks[] }
>();

/**
 * Returns the instances without critical checks. With `onlyPassing`, all checks must be passing. If
 * there are none, `failOpen` selects the instances that are not in maintenance mode.
 */
export function selectInstances(
  instances: readonly InstanceWithChecks[],
  settings: DnsSettings,
): readonly InstanceWithChecks[] {
  const known = selections.get(instances);
  if (known?.settings === settings) return known.selected;
  const { onlyPassing, failOpen } = settings;
  const healthy = instances.filter(({ checks }) =>
    checks.every(({ status }) => status !== "critical" && (!onlyPassing || status === "passing")),
  );
  const selected =
    failOpen && healthy.length === 0
      ? instances.filter(({ checks }) => !checks.some(({ checkId }) => isMaintenanceCheck(checkId)))
      : healthy;
  if (instances.length > MAX_SMALL_LOOKUP_ROWS) selections.set(instances, { settings, selected });
  return selected;
}

/**
 * Converts instances to deduplicated records, preserving order. Uses a CNAME only if no instance
 * has an IP address.
 */
export function* buildServiceRecords(
  instances: Iterable<InstanceWithChecks>,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
): DnsLookupGenerator<ServiceDnsRecords> {
  return yield* question.type === RECORD_TYPE.SRV
    ? buildSrvRecords(instances, question, ttl, context)
    : buildAddressRecords(instances, question, ttl, context);
}

function* buildAddressRecords(
  instances: Iterable<InstanceWithChecks>,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
): DnsLookupGenerator<ServiceDnsRecords> {
  const limit = context.settings.aRecordLimit;
  const maxRecords = computeRecordLimit(question, context.transport);
  const seen = new Set<string | number>();
  const found: DnsRecord[] = [];
  let alias: readonly DnsRecord[] = [];
  let count = 0;
  for (const instance of instances) {
    const { answers: records } =
      buildDirectRecords(instance, question, ttl, context) ??
      (yield* buildAliasedRecords(instance, question, ttl, context));
    const [first] = records;
    if (first === undefined) continue;
    if (first.type === RECORD_TYPE.CNAME) {
      if (alias.length === 0) alias = records;
      continue;
    }
    const place = getAddressKey(first);
    if (seen.has(place)) continue;
    seen.add(place);
    found.push(...records);
    if (++count === limit || found.length >= maxRecords) break;
  }
  return { answers: found.length > 0 ? found : alias, additionals: [] };
}

/** Returns a deduplication key for an address record. */
function getAddressKey({ data }: DnsRecord): string | number {
  if (data.kind !== "bytes") return "";
  const bytes = Buffer.from(data.bytes.buffer, data.bytes.byteOffset, data.bytes.length);
  return bytes.length === 4 ? bytes.readUInt32BE(0) : bytes.toString("latin1");
}

function* buildSrvRecords(
  instances: Iterable<InstanceWithChecks>,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
): DnsLookupGenerator<ServiceDnsRecords> {
  const seen = new Set<string>();
  const found: DnsRecord[] = [];
  const additionals: DnsRecord[] = [];
  const maxRecords = computeRecordLimit(question, context.transport);
  for (const instance of instances) {
    if (found.length >= maxRecords) break;
    const { node, service } = instance;
    const place = `${node.node}:${service.address}:${service.port}`;
    if (seen.has(place)) continue;
    seen.add(place);
    const part =
      buildDirectRecords(instance, question, ttl, context) ??
      (yield* buildAliasedRecords(instance, question, ttl, context));
    found.push(...part.answers);
    additionals.push(...part.additionals);
    if (context.settings.nodeMetaTxt)
      additionals.push(...buildNodeMetaRecords(node, nodeName(instance, context), ttl));
  }
  return { answers: found, additionals };
}

/**
 * Returns the records for the IP address of an instance or of its node. Returns `undefined` if the
 * address is a host name that must be resolved.
 */
function buildDirectRecords(
  instance: InstanceWithChecks,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
): ServiceDnsRecords | undefined {
  const { node, service } = instance;
  const own = selectServiceAddress(service, question.type, node.datacenter, context.identity);
  const outer = selectNodeAddress(node, question.type, node.datacenter, context.identity);
  if (own === "" && outer === "") return NO_RECORDS;
  if (own !== "" && parseUnmappedIp(own) !== undefined)
    return recordsForIp(own, instance, question, ttl, context);
  if (parseUnmappedIp(outer) === undefined) return undefined;
  if (own === "")
    return recordsForIp(outer, instance, question, ttl, context, outer === node.address);
  // If the service's address is the queried name itself, a CNAME would loop, so use the node's
  // address.
  return stripTrailingDot(own).toLowerCase() === question.name.toLowerCase()
    ? recordsForIp(outer, instance, question, ttl, context, true)
    : undefined;
}

/** Returns the records for an IP. With `targetsNode`, the SRV target is the node's DNS name. */
function recordsForIp(
  ip: string,
  instance: InstanceWithChecks,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
  targetsNode = false,
): ServiceDnsRecords {
  const { type, name } = question;
  if (type !== RECORD_TYPE.SRV) {
    const record = buildAddressRecord(name, ip, ttl);
    return record === undefined || !matchesQueryType(record, type)
      ? NO_RECORDS
      : { answers: [record], additionals: [] };
  }
  const target = targetsNode
    ? nodeName(instance, context)
    : `${parseUnmappedIp(ip)?.toString("hex") ?? ""}.addr.${instance.node.datacenter}.${context.identity.domain}`;
  const record = buildAddressRecord(target, ip, ttl);
  return record === undefined
    ? NO_RECORDS
    : { answers: [srv(instance, question, target, ttl, context)], additionals: [record] };
}

/** Returns the records for an instance whose address is a host name. */
function* buildAliasedRecords(
  instance: InstanceWithChecks,
  question: DnsQuestion,
  ttl: number,
  context: CnameResolveContext,
): DnsLookupGenerator<ServiceDnsRecords> {
  const { node, service } = instance;
  const { datacenter } = node;
  const target = stripTrailingDot(
    selectServiceAddress(service, question.type, datacenter, context.identity) ||
      selectNodeAddress(node, question.type, datacenter, context.identity),
  );
  const followed = (yield* context.follow(target)).filter(
    ({ type }) => type === RECORD_TYPE.CNAME || type === RECORD_TYPE.A || type === RECORD_TYPE.AAAA,
  );
  const taken = followed
    .slice(0, question.edns === undefined ? MAX_CNAME_TARGET_RECORDS : followed.length)
    .map((record) => ({ ...V8_SPREAD_WORKAROUND, ...record, ttl }));
  if (question.type === RECORD_TYPE.SRV)
    return { answers: [srv(instance, question, target, ttl, context)], additionals: taken };
  return { answers: [buildCnameRecord(question.name, target, ttl), ...taken], additionals: [] };
}

function srv(
  instance: InstanceWithChecks,
  { name }: DnsQuestion,
  target: string,
  ttl: number,
  context: CnameResolveContext,
): DnsRecord {
  const { node, service } = instance;
  const port = selectServicePort(service, node.datacenter, context.identity) & 0xffff;
  return {
    name,
    type: RECORD_TYPE.SRV,
    ttl,
    data: {
      kind: "srv",
      priority: 1,
      weight: getSrvWeight(instance, context.settings),
      port,
      target,
    },
  };
}

/**
 * Returns the SRV weight for the instance's health status, or 0 if it is critical or in
 * maintenance. With `failOpen` it keeps its weight, because load balancers skip a weight of 0.
 */
function getSrvWeight({ service, checks }: InstanceWithChecks, { failOpen }: DnsSettings): number {
  const { passing, warning } = service.weights;
  const own = checks.filter(
    ({ serviceName }) => serviceName === "" || serviceName === service.service,
  );
  if (
    !failOpen &&
    own.some(({ status, checkId }) => status === "critical" || isMaintenanceCheck(checkId))
  )
    return 0;
  const weight = own.some(({ status }) => status === "warning") ? warning : passing;
  return Math.min(0xffff, Math.max(0, weight));
}

function nodeName({ node }: InstanceWithChecks, { identity: place }: CnameResolveContext): string {
  return `${node.node}.node.${node.datacenter}.${place.domain}`;
}
