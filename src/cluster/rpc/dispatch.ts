import { KvorumError } from "../../lib/util/errors.ts";
import { FRAME_KIND } from "./frames.ts";
import type { IncomingCalls } from "./incoming-calls.ts";
import type { OutgoingCalls } from "./outgoing-calls.ts";

/** The recipients of a connection's frames: its outgoing and incoming calls. */
export interface FrameHandlers {
  readonly calls: OutgoingCalls;
  readonly serving: IncomingCalls;
}

/**
 * Routes a frame to its call. Returns false if the frame kind is unknown. Throws an error with code
 * `corrupt` if it is malformed.
 */
export function dispatchFrame(
  { calls, serving }: FrameHandlers,
  kind: number,
  fields: readonly unknown[],
): boolean {
  const id = asCount(fields[0]);
  switch (kind) {
    case FRAME_KIND.call:
      serving.call(id, fields[1], fields[2]);
      return true;
    case FRAME_KIND.open:
      serving.open(id, fields[1], fields[2]);
      return true;
    case FRAME_KIND.cancel:
      serving.cancel(id);
      return true;
    case FRAME_KIND.endUp:
      serving.ended(id);
      return true;
    case FRAME_KIND.creditDown:
      serving.granted(id, asCount(fields[1]));
      return true;
    case FRAME_KIND.reply:
      calls.replied(id, fields[1], fields[2] === true);
      return true;
    case FRAME_KIND.page:
      calls.page(id, calls.keptPages.resolve(fields[1]));
      return true;
    case FRAME_KIND.keepPage:
      calls.keptPages.keep(id, fields[1]);
      return true;
    case FRAME_KIND.dropPage:
      calls.keptPages.drop(id);
      return true;
    case FRAME_KIND.fail:
      calls.failed(id, fields[1], fields[2], fields[3]);
      return true;
    case FRAME_KIND.endDown:
      calls.ended(id, fields[1], fields[2], fields[3]);
      return true;
    case FRAME_KIND.creditUp:
      calls.granted(id, asCount(fields[1]));
      return true;
    default:
      return false;
  }
}

/** Routes a stream data frame, which consists of the stream ID followed by the bytes. */
export function dispatchDataFrame(
  { calls, serving }: FrameHandlers,
  kind: number,
  body: Buffer,
): void {
  if (body.byteLength < 4)
    throw new KvorumError("corrupt", "Cannot read stream frame: missing stream ID");
  const id = body.readUInt32BE(0);
  if (kind === FRAME_KIND.dataUp) serving.data(id, body.subarray(4));
  else calls.data(id, body.subarray(4));
}

export function expectFrameArray(value: unknown): readonly unknown[] {
  if (!Array.isArray(value)) throw new KvorumError("corrupt", "Cannot read frame: not a list");
  return value as readonly unknown[];
}

function asCount(value: unknown): number {
  if (typeof value !== "number" || !Number.isSafeInteger(value) || value < 0)
    throw new KvorumError("corrupt", "Cannot read frame: not a count");
  return value;
}
