import type { Clock } from "../../lib/platform/index.ts";

/** Resolves in a later event-loop tick. */
export function yieldToEventLoop(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.soon(resolve));
}
