import { count, finite, type Members, oneOf, optional, record, type Shape, text } from "../lib/util/shape.ts";
import type { Read, ReadOptions, WriteOptions } from "./options.ts";

/**
 * Who answers a method. `state`: any server that has the replicated state, as the consistency mode of the request wants it; `leader`: the leader alone;
 * `asked`: the server that is asked, from what it knows itself.
 */
export type AnsweredBy = "state" | "leader" | "asked";

/** One method, which its name in `METHODS` stands for. */
export interface Method<Request extends object, Response, By extends AnsweredBy> {
  /** How its request is read when it comes from another agent. */
  readonly request: Shape<Request>;
  /** For the types alone. */
  readonly response: Answer<Response>;
  readonly by: By;
  /** It changes nothing, so it may be asked once more when it is not known what became of it. */
  readonly looks: boolean;
  /** How long its answer may take, besides what a blocking query waits. */
  readonly timeoutMs: number;
}

/** The type of an answer. */
export interface Answer<T> {
  readonly type?: { readonly of: T };
}
export function gives<T>(): Answer<T> {
  return {};
}

type Shapes = Readonly<Record<string, Shape<unknown>>>;
type Value<S> = S extends Shape<infer T> ? T : never;
/** What members of these shapes make: those that may be `undefined` may be left out. */
type Made<M extends Shapes> = { readonly [K in keyof M as undefined extends Value<M[K]> ? never : K]: Value<M[K]> } & {
  readonly [K in keyof M as undefined extends Value<M[K]> ? K : never]?: Value<M[K]>;
};

/** A call of another agent may go on to the leader, which waits for its quorum: so long in all. */
const CALL_MS = 30_000;

export const readOptionsShape = record<ReadOptions>({
  datacenter: text,
  token: text,
  consistency: oneOf("default", "stale", "consistent"),
  maxStaleMs: optional(finite),
  minIndex: count,
  maxWaitMs: finite,
  filter: text,
});
export const writeOptionsShape = record<WriteOptions>({ datacenter: text, token: text });

/** Reads the replicated state. The answer carries what headers tell. */
export function read<M extends Shapes, V>(members: M, _value: Answer<V>): Method<Made<M> & { readonly options: ReadOptions }, Read<V>, "state"> {
  return { request: shapeOf({ ...members, options: readOptionsShape }), response: {}, by: "state", looks: true, timeoutMs: CALL_MS };
}

/** Has the leader do something. */
export function write<M extends Shapes, R>(members: M, _answer: Answer<R>): Method<Made<M> & { readonly options: WriteOptions }, R, "leader"> {
  return { request: shapeOf({ ...members, options: writeOptionsShape }), response: {}, by: "leader", looks: false, timeoutMs: CALL_MS };
}

/** Asks what the leader knows. Asked `stale`, other servers answer from what they have. */
export function askLeader<R>(_answer: Answer<R>): Method<{ readonly options: ReadOptions }, R, "leader"> {
  return { request: shapeOf({ options: readOptionsShape }), response: {}, by: "leader", looks: true, timeoutMs: CALL_MS };
}

/** Is done by the server that is asked. */
export function ask<M extends Shapes, R>(
  members: M,
  _answer: Answer<R>,
  how: { readonly looks: boolean; readonly timeoutMs?: number },
): Method<Made<M>, R, "asked"> {
  return { request: shapeOf(members), response: {}, by: "asked", timeoutMs: CALL_MS, ...how };
}

/** `record` for members whose types are made of them, not the other way round. */
function shapeOf<T extends object>(members: Shapes): Shape<T> {
  return record<T>(members as unknown as Members<T>);
}
