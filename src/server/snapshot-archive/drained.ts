import type { EventEmitter } from "node:events";

/**
 * Waits until `stream` emits `drain` or `owner` emits `close`. Removes both listeners afterward.
 */
export function waitForDrain(stream: EventEmitter, owner: EventEmitter): Promise<void> {
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off("drain", done);
      owner.off("close", done);
      resolve();
    };
    stream.on("drain", done);
    owner.on("close", done);
  });
}
