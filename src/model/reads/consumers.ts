// How agents pass the reports of consumers to the leader.
import {
  CONSUMER_CAUSES,
  type ConsumerInput,
  type ConsumerList,
  type ConsumerProblem,
  type ConsumerReport,
  type ConsumerSubject,
  MAX_CONSUMER_INPUTS,
  MAX_CONSUMER_TEXT_LENGTH,
  type RolloutState,
} from "../../lib/util/consumers.ts";
import {
  booleanSchema,
  list,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
} from "../../lib/util/schema.ts";
import { defineMethod, RPC_TIMEOUT_MS, returns } from "../method.ts";
import { ACTION, LEADER_QUERY, USAGE_REPORT } from "../method-classes.ts";

export const MAX_CONSUMERS_PER_AGENT = 256;
/** How long the leader holds an agent's report if it has no turn to give. */
export const CONSUMER_POLL_MS = 45_000;
/** How long a consumer without contact stays listed. */
export const LOST_CONSUMER_RETENTION_MS = 600_000;

/** A consumer's last report, as its agent passes it on. */
export interface AgentConsumer {
  readonly id: string;
  readonly report: ConsumerReport;
  readonly isSilent: boolean;
}

/** Lets a consumer restart its program once. */
export interface ConsumerTurn {
  readonly id: string;
  readonly request: number;
}

function limitLength<T extends { readonly length: number }>(
  schema: Schema<T>,
  limit: number,
): Schema<T> {
  return (value, path) => {
    const decoded = schema(value, path);
    return decoded.length <= limit
      ? decoded
      : throwSchemaError(`a length of at most ${limit}`, path);
  };
}

const textSchema = limitLength(stringSchema, MAX_CONSUMER_TEXT_LENGTH);
const subjectFields = { Kind: oneOf("key", "prefix", "service"), Name: textSchema };
const subjectSchema = record<ConsumerSubject>(subjectFields);
const inputSchema = record<ConsumerInput>({
  ...subjectFields,
  InUse: nonNegativeIntSchema,
  Seen: nonNegativeIntSchema,
});

export const consumerReportSchema: Schema<ConsumerReport> = record<ConsumerReport>({
  Kind: oneOf("env", "template", "library", "watch"),
  Name: textSchema,
  Instance: textSchema,
  Inputs: limitLength(list(inputSchema), MAX_CONSUMER_INPUTS),
  Problem: optional(
    record<ConsumerProblem>({ Cause: oneOf(...CONSUMER_CAUSES), Message: textSchema }),
  ),
  HasEnded: optional(booleanSchema),
  Rollout: optional(
    record<RolloutState>({
      Phase: oneOf("starting", "trial", "proved", "unready"),
      HasTurn: booleanSchema,
      WantsTurn: booleanSchema,
      HasRejected: optional(booleanSchema),
      Request: nonNegativeIntSchema,
      Batch: optional(nonNegativeIntSchema),
    }),
  ),
});

const agentConsumerSchema = record<AgentConsumer>({
  id: textSchema,
  report: consumerReportSchema,
  isSilent: booleanSchema,
});

export const CONSUMER_METHODS = {
  /**
   * Replaces an agent's consumers, and waits until they have a turn that is not in `turns`. Returns
   * their turns. `run` identifies the agent's process, and `sequence` orders its reports.
   */
  "Consumers.Report": defineMethod(
    {
      ...USAGE_REPORT,
      isUpkeep: true,
      usesAgentToken: true,
      timeoutMs: RPC_TIMEOUT_MS + CONSUMER_POLL_MS,
    },
    {
      node: stringSchema,
      run: textSchema,
      sequence: nonNegativeIntSchema,
      consumers: limitLength(list(agentConsumerSchema), MAX_CONSUMERS_PER_AGENT),
      turns: limitLength(
        list(record<ConsumerTurn>({ id: textSchema, request: nonNegativeIntSchema })),
        MAX_CONSUMERS_PER_AGENT,
      ),
    },
    returns<readonly ConsumerTurn[]>(),
  ),
  /** Lists the consumers that have an input which overlaps the subject, or all of them. */
  "Consumers.List": defineMethod(
    LEADER_QUERY,
    { subject: optional(subjectSchema) },
    returns<ConsumerList>(),
  ),
  /** Lets consumers that have rejected the subject try it again. Returns their number. */
  "Consumers.Retry": defineMethod(ACTION, { subject: subjectSchema }, returns<number>()),
} as const;
