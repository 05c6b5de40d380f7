/**
 * The outcome of an operation. A `failed` operation definitely had no effect. An `unknown`
 * operation may take effect at any time.
 */
export type Outcome = "ok" | "failed" | "unknown";

/**
 * One client call. `invokedMs` and `returnedMs` are virtual times in milliseconds. `invoked` and
 * `returned` are sequence numbers, which order events that occur at the same time.
 */
export interface Operation<Input, Output> {
  readonly client: string;
  readonly server: string;
  readonly input: Input;
  readonly invokedMs: number;
  readonly invoked: number;
  /** The sequence number of the call's return, or `undefined` if the call never returned. */
  returned: number | undefined;
  returnedMs: number | undefined;
  outcome: Outcome;
  output: Output | undefined;
}

/** Client operations in invocation order. */
export class History<Input, Output> {
  readonly operations: Operation<Input, Output>[] = [];

  begin(call: {
    readonly client: string;
    readonly server: string;
    readonly input: Input;
    readonly nowMs: number;
    readonly stamp: number;
  }): Operation<Input, Output> {
    const operation: Operation<Input, Output> = {
      client: call.client,
      server: call.server,
      input: call.input,
      invokedMs: call.nowMs,
      invoked: call.stamp,
      returned: undefined,
      returnedMs: undefined,
      outcome: "unknown",
      output: undefined,
    };
    this.operations.push(operation);
    return operation;
  }
}
