import type { ErrorCode } from "../../lib/util/errors.ts";

/**
 * What a write came to. `refused` is an outcome, not an error: the store looked, and its rules forbid it; `message` is Consul's text.
 * Nothing was changed then. `code` is there where whoever asked goes on in another way.
 */
export type Outcome<T> = { readonly kind: "done"; readonly value: T } | Refused;
export interface Refused {
  readonly kind: "refused";
  readonly message: string;
  readonly code?: ErrorCode;
}

/** What was asked is against a rule of the store; the text is Consul's. Thrown by appliers, caught by `apply`, which rolls back. */
export class Refusal extends Error {
  override readonly name = "Refusal";
  readonly code: ErrorCode | undefined;

  constructor(message: string, code?: ErrorCode) {
    super(message);
    this.code = code;
  }
}

export function refused({ message, code }: Refusal): Refused {
  return code === undefined ? { kind: "refused", message } : { kind: "refused", message, code };
}

export const TRUE: Outcome<boolean> = { kind: "done", value: true };
export const FALSE: Outcome<boolean> = { kind: "done", value: false };
export const DONE: Outcome<undefined> = { kind: "done", value: undefined };
