// Consumers are the programs that follow keys or services, and report which versions they use.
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
} from "../lib/util/schema.ts";
import type { Authorizer } from "./acl/index.ts";
import { defineMethod, RPC_TIMEOUT_MS, returns } from "./method.ts";
import { ACTION, LEADER_QUERY, USAGE_REPORT } from "./method-classes.ts";

export const MAX_CONSUMER_INPUTS = 64;
export const MAX_CONSUMERS_PER_AGENT = 256;
/** The longest name of a consumer, of an instance or of an input, and the longest message. */
export const MAX_CONSUMER_TEXT_LENGTH = 512;
/** How often a consumer repeats its report to its agent. */
export const CONSUMER_HEARTBEAT_MS = 15_000;
/** How long the leader holds an agent's report if it has no turn to give. */
export const CONSUMER_POLL_MS = 45_000;
/** How long a consumer without contact stays listed. */
export const LOST_CONSUMER_RETENTION_MS = 600_000;

export interface ConsumerSubject {
  readonly Kind: "key" | "prefix" | "service";
  readonly Name: string;
}

/** A version is an index at which the subject was read, or 0 if it was absent or empty. */
export interface ConsumerInput extends ConsumerSubject {
  /** The version that the program uses. */
  readonly InUse: number;
  /** The newest version that the consumer has read. */
  readonly Seen: number;
}

/**
 * `rejected`: the program has failed with the settings. `invalid`: they cannot be used at all.
 * `check`, `reload`: a command has failed. `denied`: the token cannot read them.
 */
const CAUSES = ["rejected", "invalid", "check", "reload", "denied"] as const;

export interface ConsumerProblem {
  readonly Cause: (typeof CAUSES)[number];
  /** Never contains a value. */
  readonly Message: string;
}

/** The state of a consumer that restarts its program for a change. */
export interface RolloutState {
  /**
   * A program is `starting` until it is ready, and then on `trial` until it has proved itself. It is
   * `unready` if it has missed its deadline, but has no earlier settings to return to.
   */
  readonly Phase: "starting" | "trial" | "proved" | "unready";
  /** Whether a turn has caused the program's last start. */
  readonly HasTurn: boolean;
  readonly WantsTurn: boolean;
  /** Identifies the next turn. It changes whenever a turn is used or no longer wanted. */
  readonly Request: number;
  /** How many instances may restart together, if the operator has chosen that. */
  readonly Batch?: number | undefined;
}

export interface ConsumerReport {
  readonly Kind: "env" | "template" | "library" | "watch";
  /** The same for all instances of a program. */
  readonly Name: string;
  /** Tells the instances on one node apart. */
  readonly Instance: string;
  readonly Inputs: readonly ConsumerInput[];
  readonly Problem?: ConsumerProblem | undefined;
  readonly Rollout?: RolloutState | undefined;
}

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

export type ConsumerState =
  | "current"
  | "behind"
  | "waiting"
  | "starting"
  | "trial"
  | "failed"
  | "no-contact";

export interface ListedConsumer extends Omit<ConsumerReport, "Inputs" | "Rollout"> {
  readonly Node: string;
  /** `Stored` is the version in the store. */
  readonly Inputs: readonly (ConsumerInput & { readonly Stored: number })[];
  readonly State: ConsumerState;
}

export interface ConsumerList {
  readonly Consumers: readonly ListedConsumer[];
  /** False soon after an election, while some agents may not have reported to the new leader. */
  readonly IsComplete: boolean;
}

/** Reports whether a version is the stored one. */
export function isVersionCurrent(version: number, stored: number): boolean {
  return stored === 0 ? version === 0 : version >= stored;
}

/** Reports whether a change of one subject can be a change of the other. */
export function doSubjectsOverlap(a: ConsumerSubject, b: ConsumerSubject): boolean {
  if (a.Kind === "service" || b.Kind === "service")
    return a.Kind === b.Kind && a.Name.toLowerCase() === b.Name.toLowerCase();
  const covers = (outer: ConsumerSubject, inner: ConsumerSubject): boolean =>
    outer.Kind === "prefix" ? inner.Name.startsWith(outer.Name) : inner.Name === outer.Name;
  return covers(a, b) || covers(b, a);
}

export function mayReadSubject(authorizer: Authorizer, { Kind, Name }: ConsumerSubject): boolean {
  return Kind === "prefix"
    ? authorizer.allowsAnyReadUnder("key", Name)
    : authorizer.allows(Kind, Name, "read");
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
  Problem: optional(record<ConsumerProblem>({ Cause: oneOf(...CAUSES), Message: textSchema })),
  Rollout: optional(
    record<RolloutState>({
      Phase: oneOf("starting", "trial", "proved", "unready"),
      HasTurn: booleanSchema,
      WantsTurn: booleanSchema,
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
  /** Lists the consumers that have an input which overlaps the subject. */
  "Consumers.List": defineMethod(LEADER_QUERY, { subject: subjectSchema }, returns<ConsumerList>()),
  /** Lets consumers that have rejected the subject try it again. Returns their number. */
  "Consumers.Retry": defineMethod(ACTION, { subject: subjectSchema }, returns<number>()),
} as const;
