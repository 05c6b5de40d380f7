import type { ZoneRecords } from "../../model/index.ts";
import { RCODE, RECORD_TYPE } from "./codes.ts";
import type { DnsQuestion } from "./question.ts";
import { buildAddressRecord, buildCnameRecord, type DnsRecord } from "./records.ts";
import { buildEdnsReply, createEmptyReply, type DnsReply } from "./reply.ts";
import type { DnsResponseContext } from "./response-context.ts";
import { truncateWorkloadReply } from "./truncate.ts";

/**
 * Maximum number of CNAME records to follow. The limit also prevents an endless loop on a CNAME
 * cycle.
 */
const MAX_ALIASES = 8;
const SRV_WEIGHT = 100;

/** An additional zone for which the server is authoritative, such as `cluster.local`. */
export interface AuthoritativeZone {
  /** Returns a name's records, or `undefined` if the name is outside the zone. */
  find(name: string): ZoneRecords | undefined;
  /**
   * Resolves a CNAME target that is outside the zone. Returns an empty list if the lookup fails.
   */
  resolveExternal(name: string, version: 4 | 6): Promise<readonly string[]>;
}

/**
 * Builds the response for a name in the zone. The response is marked authoritative, because Docker
 * Engine would otherwise retry a failed query on the container's other name servers.
 */
export async function buildZoneReply(
  question: DnsQuestion,
  zone: AuthoritativeZone,
  context: DnsResponseContext,
): Promise<DnsReply> {
  const aliases: DnsRecord[] = [];
  let name = question.name;
  let found = zone.find(name);
  // Follow the alias here, because stub resolvers do not follow CNAME records themselves.
  while (found?.kind === "alias" && aliases.length < MAX_ALIASES) {
    aliases.push(buildCnameRecord(name, found.target, 0));
    name = found.target;
    found = zone.find(name);
  }
  found ??= await resolveExternal(zone, name, question);
  const records = listRecords(name, found).filter(
    ({ type }) => question.type === type || question.type === RECORD_TYPE.ANY,
  );
  for (let left = records.length; left > 1; left--)
    records.push(...records.splice(context.randomInt(left), 1));
  const rcode = found.kind === "missing" ? RCODE.nameError : RCODE.noError;
  const reply = createEmptyReply(question, rcode);
  reply.authoritative = true;
  // Set the RA flag, because without it some resolvers treat an empty response as a referral.
  reply.recursionAvailable = true;
  reply.answers = [...aliases, ...records];
  truncateWorkloadReply(reply, question, context);
  reply.edns = buildEdnsReply(question, reply);
  return reply;
}

async function resolveExternal(
  zone: AuthoritativeZone,
  name: string,
  { type }: DnsQuestion,
): Promise<ZoneRecords> {
  const wantsAddress = type === RECORD_TYPE.A || type === RECORD_TYPE.AAAA;
  const version = type === RECORD_TYPE.A ? 4 : 6;
  const addresses = wantsAddress ? await zone.resolveExternal(name, version) : [];
  return { kind: "records", addresses, services: [] };
}

function listRecords(name: string, found: ZoneRecords): readonly DnsRecord[] {
  if (found.kind === "pointer")
    return [{ name, type: RECORD_TYPE.PTR, ttl: 0, data: { kind: "name", target: found.target } }];
  if (found.kind !== "records") return [];
  return [
    ...found.addresses.flatMap((address) => buildAddressRecord(name, address, 0) ?? []),
    ...found.services.map(
      ({ target, port }): DnsRecord => ({
        name,
        type: RECORD_TYPE.SRV,
        ttl: 0,
        data: { kind: "srv", priority: 0, weight: SRV_WEIGHT, port, target },
      }),
    ),
  ];
}

/**
 * Names that resolve only for certain clients, such as service names for containers. They take
 * precedence over all other names.
 */
export interface PerClientNameResolver {
  /**
   * Returns the addresses that a name resolves to for the client at `ip`, or `undefined` if that
   * client cannot see the name.
   */
  find(name: string, ip: string): readonly string[] | undefined;
}

/**
 * Builds a response with the addresses in random order. The TTL is 0 because tasks are short-lived.
 * As in Docker, the response is not authoritative.
 */
export function buildPerClientDnsReply(
  question: DnsQuestion,
  addresses: readonly string[],
  context: DnsResponseContext,
): DnsReply {
  const reply = createEmptyReply(question);
  const records = addresses.flatMap(
    (address) => buildAddressRecord(question.name, address, 0) ?? [],
  );
  const answers = records.filter(
    ({ type }) => question.type === type || question.type === RECORD_TYPE.ANY,
  );
  for (let left = answers.length; left > 1; left--)
    answers.push(...answers.splice(context.randomInt(left), 1));
  reply.answers = answers;
  reply.recursionAvailable = context.settings.recursors.length > 0;
  truncateWorkloadReply(reply, question, context);
  reply.edns = buildEdnsReply(question, reply);
  return reply;
}
