import type { Schema } from "../../lib/util/schema.ts";
import { COMMAND_RESULT_VOID, type CommandOutcome } from "./outcome.ts";
import type { WriteTx } from "./tx.ts";

/** The definition of one type of log entry. */
export interface CommandDefinition<Body, Result> {
  /**
   * The command's number in the log. Numbers are append-only and must never be reused. Unless the
   * `IGNORABLE` bit is set, a server stops when it sees an unknown number, because skipping the
   * command would make its state diverge.
   */
  readonly number: number;
  /**
   * Decodes the body. Timestamps and IDs must be in the body, because `apply` has no clock or
   * randomness.
   */
  readonly body: Schema<Body>;
  /**
   * Must be synchronous and depend only on the tables and the body, so that all servers agree.
   * Throwing `CommandRejectedError` rolls back all changes.
   */
  readonly apply: (tx: WriteTx, body: Body) => Result;
  /** The log version that introduced the command. */
  readonly since: number;
  /**
   * Set if the command finishes all validation before it modifies any state, so that it never needs
   * a rollback. A command that calls `tx.defer` needs a save point, and must not set this.
   */
  readonly neverHalfDone?: true;
  /** Converts the body to a more compact form for the log. */
  readonly pack?: (body: Body) => unknown;
  /**
   * If true, the leader does not verify that the entry can be decoded before proposing it. Use this
   * for high-volume commands that contain only strings and bytes.
   */
  readonly unchecked?: true;
}

export function defineCommand<Body, Result>(
  definition: CommandDefinition<Body, Result>,
): CommandDefinition<Body, Result> {
  return definition;
}

/** Wraps an apply function that has no result. */
export function wrapVoidCommand<Body>(
  run: (tx: WriteTx, body: Body) => void,
): (tx: WriteTx, body: Body) => CommandOutcome<undefined> {
  return (tx, body) => {
    run(tx, body);
    return COMMAND_RESULT_VOID;
  };
}
