import { assert } from "./assert.ts";
import type { Brand } from "./brand.ts";

/** A Raft term (Raft paper §5.1). Term 0 precedes the first election. */
export type Term = Brand<number, "Term">;
/** The index of a Raft log entry. Index 0 precedes the first entry. */
export type LogIndex = Brand<number, "Index">;
/** A server's permanent ID, as a 36-character UUID. Unlike its address, it never changes. */
export type NodeId = Brand<string, "NodeId">;

export function asTerm(n: number): Term {
  assert(Number.isSafeInteger(n) && n >= 0, "a term must be a non-negative integer");
  return n as Term;
}

export function asLogIndex(n: number): LogIndex {
  assert(Number.isSafeInteger(n) && n >= 0, "a log index must be a non-negative integer");
  return n as LogIndex;
}

export function asNodeId(text: string): NodeId {
  assert(text.length > 0, "a node ID must not be empty");
  return text as NodeId;
}
