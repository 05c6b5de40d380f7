import type { AnswerContext } from "./answer-steps.ts";
import { TYPE } from "./codes.ts";
import { cut } from "./cut.ts";
import type { Question } from "./question.ts";
import { addressRecord } from "./records.ts";
import { ednsReply, emptyReply, type Reply } from "./reply.ts";

/** Names that have a meaning for some clients alone, such as those of services for containers. They come before all others. */
export interface ClientNames {
  /** Addresses of a name for the client at `ip`; `undefined`: it has no such name. */
  find(name: string, ip: string): readonly string[] | undefined;
}

/** The answer with these addresses, in an order of chance. Nobody keeps it: tasks come and go. Nor has anybody authority for it, as in Docker. */
export function clientReply(question: Question, addresses: readonly string[], how: AnswerContext): Reply {
  const reply = emptyReply(question);
  const records = addresses.flatMap((address) => addressRecord(question.name, address, 0) ?? []);
  const answers = records.filter(({ type }) => question.type === type || question.type === TYPE.ANY);
  for (let left = answers.length; left > 1; left--) answers.push(...answers.splice(how.chance(left), 1));
  reply.answers = answers;
  reply.recursionAvailable = how.settings.recursors.length > 0;
  cut(reply, question, how);
  reply.edns = ednsReply(question, reply);
  return reply;
}
