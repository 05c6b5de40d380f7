import {
  booleanSchema,
  finiteNumberSchema,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
} from "../lib/util/schema.ts";
import { V8_SPREAD_WORKAROUND } from "../lib/util/stable-shape.ts";
import type {
  AnswerTracking,
  HeldVersion,
  ReadOptions,
  ReadResponse,
  WriteOptions,
} from "./options.ts";
import { writeIdSchema } from "./writes/ids.ts";

/**
 * Determines when a request runs on a busy server. Long work pauses for an `urgent` write. A `list`
 * shares each tick's list budget, and a `computed` read waits for a slot. `exempt` never waits.
 */
export type MethodFlow = "urgent" | "list" | "computed" | "exempt";

/** Describes the pages of a large result. Each page has the type of the whole result. */
export interface PageFormat<Page> {
  /** The member of the response that holds the first page. The default is `value`. */
  readonly field?: "found" | "results" | "body";
  countRows(page: Page): number;
  /** Combines one or more pages into the whole result. */
  join(pages: readonly Page[]): Page;
  /** Cuts a page out of a result that the orchestrator has computed whole. */
  slice?(whole: Page, start: number, end: number): Page;
}

/** Determines how every layer treats a method. `method-classes.ts` has the usual combinations. */
export interface MethodProperties {
  /**
   * Which server handles the method: any whose `state` satisfies the request's consistency mode,
   * the `leader`, or the server that was `asked`.
   */
  readonly by: "state" | "leader" | "asked";
  /** The request fields that the method has in addition to its own. */
  readonly commonFields: SchemaMap;
  /** Response timeout, excluding the wait time of a blocking query. */
  readonly timeoutMs: number;
  readonly isReadOnly: boolean;
  /** Whether a call may be retried when its outcome is unknown. */
  readonly isIdempotent: boolean;
  /** Whether the call gets a `WriteId`, with which it may be repeated and takes effect once. */
  readonly hasReceipt: boolean;
  /** Whether a stopping server finishes the calls of other agents, and refuses new ones. */
  readonly isDrained: boolean;
  readonly flow: MethodFlow | ((request: never) => MethodFlow);
  /** `agent` applies `limits.rpc_rate`, and `all` also the servers' `limits.request_limits`. */
  readonly rateLimits: "all" | "agent" | "none";
  /** Set if the result grows with the store, and is therefore sent in pages when large. */
  readonly pages: PageFormat<unknown> | undefined;
  /** Whether identical reads share a result on the server until the catalog changes. */
  readonly isCachedOnServer: boolean;
  /** Whether agents keep the answers to its stale reads, or it is a write that changes such answers. */
  readonly answers: "kept" | "changed" | "none";
  /** The name under which an agent counts the requests of its HTTP API, as Consul does. */
  readonly apiMetric: string | undefined;
  /** Whether a client probes the server while the call is pending, to find out if it has stalled. */
  readonly isProbed: boolean;
  /** Whether agents call it for their own upkeep, so that a server logs its refusals. */
  readonly isUpkeep: boolean;
  /** Whether its token is always the agent token of the calling agent, and never a user's. */
  readonly usesAgentToken: boolean;
  /** Names the group of methods across which an agent's reads are monotonic. */
  readonly readFloor: string | undefined;
  /** Whether the request's `minIndex` makes it a blocking query. */
  readonly canBlock: boolean;
  /** Whether a follower may answer a request that allows stale results. */
  readonly allowsStale: boolean;
  /** Whether a server with an empty log declines, because clients would infer a deletion. */
  readonly needsData: boolean;
  /** Whether it only forms or describes the cluster, and so works before the first restore. */
  readonly isRaftStatus: boolean;
  /** When an `asked` server first applies the leader's log, for current state or ACL tokens. */
  readonly catchUp: "always" | "with-acls" | "never";
  /**
   * `none` if the server handles the method. Otherwise the orchestrator does, once it is `loaded`,
   * or `started` in this term. With `ready`, it also rejects calls outside such a term.
   */
  readonly orchestrator: "none" | "loaded" | "started" | "ready";
  /**
   * How a call activates the workloads of a store-only cluster: `before` it runs, if its `preview`
   * would write, or by storing an `object` or a `node`. The `store_only` setting refuses all four.
   */
  readonly activation: "never" | "before" | "preview" | "object" | "node";
}

/** A phantom type that carries a method's response type. */
export interface ResponseTypeMarker<T> {
  readonly type?: { readonly of: T };
}
export function returns<T>(): ResponseTypeMarker<T> {
  return {};
}

type SchemaMap = Readonly<Record<string, Schema<unknown>>>;
type Value<S> = S extends Schema<infer T> ? T : never;
/**
 * Infers the decoded object type from a map of field schemas. A field is optional if its value may
 * be `undefined`.
 */
type InferFields<M extends SchemaMap> = {
  readonly [K in keyof M as undefined extends Value<M[K]> ? never : K]: Value<M[K]>;
} & {
  readonly [K in keyof M as undefined extends Value<M[K]> ? K : never]?: Value<M[K]>;
};

/** Total timeout for an RPC, which may be forwarded to the leader and then wait for a quorum. */
export const RPC_TIMEOUT_MS = 30_000;

export const readOptionsSchema = record<ReadOptions>({
  datacenter: stringSchema,
  token: stringSchema,
  consistency: oneOf("default", "stale", "consistent"),
  maxStaleMs: optional(finiteNumberSchema),
  minIndex: nonNegativeIntSchema,
  minAppliedIndex: optional(nonNegativeIntSchema),
  floorEpoch: optional(stringSchema),
  maxWaitMs: finiteNumberSchema,
  filter: stringSchema,
  acceptsPages: optional(booleanSchema),
  tracking: optional(record<AnswerTracking>({ tracker: stringSchema, id: nonNegativeIntSchema })),
  held: optional(record<HeldVersion>({ version: stringSchema, rowHashes: optional(stringSchema) })),
});
export const writeOptionsSchema: Schema<WriteOptions> = record<Omit<WriteOptions, "callerKey">>({
  writeId: optional(writeIdSchema),
  datacenter: stringSchema,
  token: stringSchema,
  acceptsPages: optional(booleanSchema),
  message: optional(stringSchema),
  expectedIndex: optional(nonNegativeIntSchema),
});

/** Defines an entry of `RPC_METHODS`. A `state` read responds with its value and `ReadMeta`. */
export function defineMethod<const P extends MethodProperties, Fields extends SchemaMap, Value>(
  properties: P,
  fields: Fields,
  _value: ResponseTypeMarker<Value>,
): P & {
  /** Decodes the requests of other agents. */
  readonly request: Schema<InferFields<Fields> & InferFields<P["commonFields"]>>;
  readonly response: ResponseTypeMarker<P["by"] extends "state" ? ReadResponse<Value> : Value>;
} {
  // The compiler cannot relate the merged schemas to the inferred request type.
  const request = record<never>({ ...fields, ...properties.commonFields } as never);
  return { ...V8_SPREAD_WORKAROUND, ...properties, request, response: {} };
}
