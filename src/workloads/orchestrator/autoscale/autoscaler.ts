import { InterruptibleSleeper, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import { iterateResources, USAGE_INTERVAL_MS } from "../../../model/index.ts";
import {
  type AutoscalingExplanation,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { AutoscaleController } from "./controller.ts";

/**
 * Runs the autoscale controller periodically, but only while at least one workload has autoscaling
 * enabled.
 */
export class Autoscaler {
  readonly #context: OrchestratorContext;
  #controller: AutoscaleController | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  /** Returns the latest decision for a service, or `undefined` if it does not autoscale. */
  explain(service: ServiceRow): AutoscalingExplanation | undefined {
    return this.#controller?.explain(service);
  }

  start(term: Scope): void {
    this.#controller = undefined;
    term.spawn("autoscaler", (signal) => this.#run(signal));
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#context.platform;
    const wake = new InterruptibleSleeper(clock);
    signal.addEventListener("abort", wake.call);
    const job = this.#context.platform.jobs.add({ name: "autoscaler", signal });
    const labeled = new Set<string>();
    let previous: WorkloadStateView["services"] | undefined;
    while (!signal.aborted) {
      const { services, resources } = this.#context.view();
      for (const { key, after } of diffTrees(previous, services)) {
        if (after?.spec.Labels[SERVICE_OPTION_LABELS.autoscaleMax] === undefined)
          labeled.delete(key);
        else labeled.add(key);
      }
      previous = services;
      const [hpa] = iterateResources(resources, "HorizontalPodAutoscaler");
      if (labeled.size === 0 && hpa === undefined) {
        this.#controller = undefined;
        job.recordSuccess();
        using _store = this.#context.onceChanged(wake.call, ["services", "resources"]);
        await wake.sleep(Number.POSITIVE_INFINITY);
        continue;
      }
      if (this.#controller === undefined) {
        const { AutoscaleController } = await import("./controller.ts");
        if (signal.aborted) return;
        this.#controller = new AutoscaleController(this.#context);
      }
      await job
        .run(() => this.#controller?.reconcile([...labeled], signal))
        .catch((error: unknown) => {
          crashOnBug(error);
          this.#context.logger.warn("Failed to autoscale; retrying", { error });
        });
      await sleepUnlessAborted(clock, USAGE_INTERVAL_MS, signal);
    }
  }
}
