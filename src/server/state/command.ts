import type { Shape } from "../../lib/util/shape.ts";
import { DONE, type Outcome } from "./outcome.ts";
import type { WriteTx } from "./tx.ts";

/** All that is known of one kind of log entry. */
export interface CommandDefinition<Body, Result> {
  /**
   * In the log, for ever: append only, and never give a number a second meaning. A server that does not know a number stops, since it would come to
   * another state than the others; one with the bit `IGNORABLE` set does no harm when left out.
   */
  readonly number: number;
  /** Times and ids travel in the body, since appliers have neither clock nor chance. */
  readonly body: Shape<Body>;
  /** Synchronous, and a matter of tables and body alone, so that every server comes to the same. A `Refusal` undoes all. */
  readonly apply: (tx: WriteTx, body: Body) => Result;
  /** The log version that introduced the command (`log-version.ts`). */
  readonly since: number;
  /** It changes nothing before it can no longer be refused: no save point is taken for it. */
  readonly neverHalfDone?: true;
  /** The body as the log has it, where that is shorter. */
  readonly pack?: (body: Body) => unknown;
  /** The version of the log that has the shorter body first; 0 when not given. */
  readonly packedSince?: number;
  /** There are too many to read each back before it is written, and they hold nothing but text and bytes. */
  readonly unchecked?: true;
}

export function command<Body, Result>(definition: CommandDefinition<Body, Result>): CommandDefinition<Body, Result> {
  return definition;
}

/** For commands that have nothing to say but that they are done. */
export function quiet<Body>(run: (tx: WriteTx, body: Body) => void): (tx: WriteTx, body: Body) => Outcome<undefined> {
  return (tx, body) => {
    run(tx, body);
    return DONE;
  };
}
