import { InterruptibleSleeper, WallClockMonitor } from "../../../lib/platform/index.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import { spawnOnWallClock } from "../clock-restart.ts";
import type { QuotaWaits } from "../plan/index.ts";
import type { PortErrorSource } from "./store-index.ts";

/**
 * Runs the Kubernetes controllers for one leadership term. The controller code is not loaded until
 * the Kubernetes API is enabled.
 */
export function startKubernetesControllers(
  context: OrchestratorContext,
  term: Scope,
  ports: PortErrorSource,
  quotaWaits: QuotaWaits,
): void {
  const wallClock = new WallClockMonitor(context.platform.clock);
  let loaded: typeof import("./controller.ts") | undefined;
  spawnOnWallClock(context, term, "kubernetes", async (signal) => {
    const wake = new InterruptibleSleeper(context.platform.clock);
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted && !isEnabled(context)) {
      using _store = context.onceChanged(wake.call, ["clusters", "resources"]);
      await wake.sleep(Number.POSITIVE_INFINITY);
    }
    if (signal.aborted) return;
    loaded ??= await import("./controller.ts");
    await new loaded.KubernetesController(context, wallClock, ports, quotaWaits).run(signal);
  });
}

function isEnabled(context: OrchestratorContext): boolean {
  const { cluster, resources } = context.view();
  return cluster?.kubernetes !== undefined || resources.size > 0;
}
