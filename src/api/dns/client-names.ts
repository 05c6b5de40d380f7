import { RECORD_TYPE } from "./codes.ts";
import type { DnsQuestion } from "./question.ts";
import { buildAddressRecord } from "./records.ts";
import { buildEdnsReply, createEmptyReply, type DnsReply } from "./reply.ts";
import type { DnsResponseContext } from "./response-context.ts";
import { truncateReply } from "./truncate.ts";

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
  truncateReply(reply, question, context);
  reply.edns = buildEdnsReply(question, reply);
  return reply;
}
