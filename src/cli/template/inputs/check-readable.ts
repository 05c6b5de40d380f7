import { once } from "node:events";
import { combineSignals } from "../../../lib/util/async/abort.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { TemplateInputs } from "./inputs.ts";
import type { SharedQueryContext } from "./queries.ts";
import type { Rendering } from "./rendering.ts";

/** Rejects with `KvorumError` unless `execute` gets all of its inputs before the signal aborts. */
export async function checkReadable(
  context: SharedQueryContext,
  templates: readonly string[],
  execute: (rendering: Rendering) => void,
  signal: AbortSignal,
): Promise<void> {
  let changed = new AbortController();
  const onChange = (): void => changed.abort();
  await using inputs = new TemplateInputs(context, { onChange, onVersions: () => undefined });
  while (!signal.aborted) {
    changed = new AbortController();
    if (!inputs.isLoading) {
      const obstacle = inputs.render(templates, execute);
      if (obstacle === undefined) return;
      if (obstacle.kind !== "loading") throw new KvorumError("unavailable", obstacle.message);
    }
    const interrupted = combineSignals(signal, changed.signal);
    if (!interrupted.aborted) await once(interrupted, "abort");
  }
  throw new KvorumError("timeout", "The agent has not responded");
}
