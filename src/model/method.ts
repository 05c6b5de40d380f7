import {
  booleanSchema,
  type FieldSchemas,
  finiteNumberSchema,
  nonNegativeIntSchema,
  oneOf,
  optional,
  record,
  type Schema,
  stringSchema,
} from "../lib/util/schema.ts";
import type { ReadOptions, ReadResponse, WriteOptions } from "./options.ts";

/**
 * Specifies which server handles a method. With `state`, any server may handle it from replicated
 * state, subject to the request's consistency mode. With `leader`, only the leader handles it. With
 * `asked`, the server that receives the request handles it from local state.
 */
export type MethodHandlerRole = "state" | "leader" | "asked";

/** The definition of an RPC method in `RPC_METHODS`. */
export interface RpcMethodDefinition<
  Request extends object,
  Response,
  By extends MethodHandlerRole,
> {
  /** Schema for decoding requests from other agents. */
  readonly request: Schema<Request>;
  /** Used only for type inference. */
  readonly response: ResponseTypeMarker<Response>;
  readonly by: By;
  /** True if the method is read-only, so it can be retried when its outcome is unknown. */
  readonly isReadOnly: boolean;
  /** Marks a write that is retried like a read, because a late or repeated call is harmless. */
  readonly isIdempotent?: boolean;
  /** Response timeout, excluding the wait time of a blocking query. */
  readonly timeoutMs: number;
}

/** A phantom type that carries a method's response type. */
export interface ResponseTypeMarker<T> {
  readonly type?: { readonly of: T };
}
export function declareResponseType<T>(): ResponseTypeMarker<T> {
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
  maxWaitMs: finiteNumberSchema,
  filter: stringSchema,
  acceptsPages: optional(booleanSchema),
});
export const writeOptionsSchema = record<WriteOptions>({
  datacenter: stringSchema,
  token: stringSchema,
  acceptsPages: optional(booleanSchema),
});

/**
 * Defines a method that reads replicated state. The response includes the metadata for the HTTP
 * headers.
 */
export function defineReadMethod<M extends SchemaMap, V>(
  members: M,
  _value: ResponseTypeMarker<V>,
): RpcMethodDefinition<
  InferFields<M> & { readonly options: ReadOptions },
  ReadResponse<V>,
  "state"
> {
  return {
    request: createRecordSchema({ ...members, options: readOptionsSchema }),
    response: {},
    by: "state",
    isReadOnly: true,
    timeoutMs: RPC_TIMEOUT_MS,
  };
}

/** Defines a write method, which the leader handles. */
export function defineWriteMethod<M extends SchemaMap, R>(
  members: M,
  _response: ResponseTypeMarker<R>,
): RpcMethodDefinition<InferFields<M> & { readonly options: WriteOptions }, R, "leader"> {
  return {
    request: createRecordSchema({ ...members, options: writeOptionsSchema }),
    response: {},
    by: "leader",
    isReadOnly: false,
    timeoutMs: RPC_TIMEOUT_MS,
  };
}

/**
 * Defines a read method that the leader handles. If the request allows `stale` reads, a follower
 * may respond from its own state.
 */
export function defineLeaderReadMethod<R>(
  _response: ResponseTypeMarker<R>,
): RpcMethodDefinition<{ readonly options: ReadOptions }, R, "leader"> {
  return {
    request: createRecordSchema({ options: readOptionsSchema }),
    response: {},
    by: "leader",
    isReadOnly: true,
    timeoutMs: RPC_TIMEOUT_MS,
  };
}

/** Defines a write method that may be retried when its outcome is unknown. */
export function defineIdempotentWriteMethod<M extends SchemaMap, R>(
  members: M,
  response: ResponseTypeMarker<R>,
): RpcMethodDefinition<InferFields<M> & { readonly options: WriteOptions }, R, "leader"> {
  return { ...defineWriteMethod(members, response), isIdempotent: true };
}

/**
 * Defines a read method that only the leader can handle, because the data exists only in the
 * leader's memory.
 */
export function defineLeaderQueryMethod<M extends SchemaMap, R>(
  members: M,
  response: ResponseTypeMarker<R>,
): RpcMethodDefinition<InferFields<M> & { readonly options: WriteOptions }, R, "leader"> {
  return { ...defineWriteMethod(members, response), isReadOnly: true };
}

/** Defines a method that is handled by the server that receives it. */
export function defineLocalMethod<M extends SchemaMap, R>(
  members: M,
  _response: ResponseTypeMarker<R>,
  options: { readonly isReadOnly: boolean; readonly timeoutMs?: number },
): RpcMethodDefinition<InferFields<M>, R, "asked"> {
  return {
    request: createRecordSchema(members),
    response: {},
    by: "asked",
    timeoutMs: RPC_TIMEOUT_MS,
    ...options,
  };
}

/** Creates a `record` schema whose object type is inferred from the field schemas. */
function createRecordSchema<T extends object>(members: SchemaMap): Schema<T> {
  return record<T>(members as unknown as FieldSchemas<T>);
}
