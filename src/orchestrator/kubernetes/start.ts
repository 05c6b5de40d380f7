import type { Scope } from "../../lib/util/scope.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import { InterruptibleSleeper } from "../interruptible-sleeper.ts";

/**
 * Runs the Kubernetes controllers for one leadership term. The controller code is not loaded until
 * the Kubernetes API is enabled.
 */
export function startKubernetesControllers(context: OrchestratorContext, term: Scope): void {
  term.spawn("kubernetes", async (signal) => {
    const wake = new InterruptibleSleeper(context.platform.clock);
    signal.addEventListener("abort", wake.call);
    while (!signal.aborted && !isEnabled(context)) {
      using _store = context.onceChanged(wake.call, ["clusters", "resources"]);
      await wake.sleep(Number.POSITIVE_INFINITY);
    }
    if (signal.aborted) return;
    const { KubernetesController } = await import("./controller.ts");
    await new KubernetesController(context).run(signal);
  });
}

function isEnabled(context: OrchestratorContext): boolean {
  const { cluster, resources } = context.view();
  return cluster?.kubernetes !== undefined || resources.size > 0;
}
