import { KvorumError } from "../../lib/util/errors.ts";
import type { Calls } from "./calls.ts";
import { FRAME } from "./frames.ts";
import type { Serving } from "./serving.ts";

/** What of a connection its frames are for: calls that this end began, and those that it answers. */
export interface Ends {
  readonly calls: Calls;
  readonly serving: Serving;
}

/** Hands a frame on to the call that it belongs to. False: no such kind is known. Throws `corrupt`. */
export function dispatch({ calls, serving }: Ends, kind: number, fields: readonly unknown[]): boolean {
  const id = asCount(fields[0]);
  switch (kind) {
    case FRAME.call:
      serving.call(id, fields[1], fields[2]);
      return true;
    case FRAME.open:
      serving.open(id, fields[1], fields[2]);
      return true;
    case FRAME.cancel:
      serving.cancel(id);
      return true;
    case FRAME.endUp:
      serving.ended(id);
      return true;
    case FRAME.creditDown:
      serving.granted(id, asCount(fields[1]));
      return true;
    case FRAME.reply:
      calls.replied(id, fields[1]);
      return true;
    case FRAME.fail:
      calls.failed(id, fields[1], fields[2], fields[3]);
      return true;
    case FRAME.endDown:
      calls.ended(id, fields[1], fields[2], fields[3]);
      return true;
    case FRAME.creditUp:
      calls.granted(id, asCount(fields[1]));
      return true;
    default:
      return false;
  }
}

/** The same for a piece of a stream: its number, then its bytes. */
export function dispatchData({ calls, serving }: Ends, kind: number, body: Buffer): void {
  if (body.byteLength < 4) throw new KvorumError("corrupt", "Cannot read stream: it has no number");
  const id = body.readUInt32BE(0);
  if (kind === FRAME.dataUp) serving.data(id, body.subarray(4));
  else calls.data(id, body.subarray(4));
}

export function asList(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new KvorumError("corrupt", "Cannot read frame: not a list");
  return value as readonly unknown[];
}

function asCount(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0) throw new KvorumError("corrupt", "Cannot read frame: not a count");
  return value;
}
