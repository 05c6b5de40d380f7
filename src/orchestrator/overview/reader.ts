import { listRefusalProblems, type OrchestratorContext } from "../../server/index.ts";
import type { WorkloadSummaryCache } from "./cache.ts";
import { ObjectProblems } from "./object-problems.ts";
import type { DetailedSummary } from "./summary.ts";

/** Serves the overview and the leader's queries from one cache, which it loads on first use. */
export class OverviewReader {
  readonly #context: OrchestratorContext;
  #cache: WorkloadSummaryCache | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
  }

  async summarize(): Promise<DetailedSummary> {
    const { WorkloadSummaryCache } = await import("./cache.ts");
    this.#cache ??= new WorkloadSummaryCache(this.#context);
    return this.#cache.get();
  }

  /** Includes the route backends that refuse connections, which only the leader knows of. */
  async readObjectProblems(refusingUpstreams: Iterable<string>): Promise<ObjectProblems> {
    const { objectProblems } = await this.summarize();
    const refusals = listRefusalProblems(this.#context.view(), refusingUpstreams);
    if (refusals.length === 0) return objectProblems;
    return new ObjectProblems([...objectProblems.all, ...refusals]);
  }
}
