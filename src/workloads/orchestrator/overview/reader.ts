import { TimeSlicer } from "../../../lib/platform/index.ts";
import type { ClusterProblem } from "../../../model/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { RoutingTablePublisher } from "../routing/routing-publisher.ts";
import type { WorkloadSummaryCache } from "./cache.ts";
import { ReportedNodeProblems } from "./node-reports.ts";
import { ObjectProblems } from "./object-problems.ts";
import type { DetailedSummary } from "./summary.ts";
import { TrafficSignalStore } from "./traffic-signals.ts";

/** Serves the overview and the leader's queries from one cache, which it loads on first use. */
export class OverviewReader {
  readonly signals: TrafficSignalStore;
  readonly nodeReports: ReportedNodeProblems;
  readonly #context: OrchestratorContext;
  #cache: WorkloadSummaryCache | undefined;

  constructor(context: OrchestratorContext) {
    this.#context = context;
    this.nodeReports = new ReportedNodeProblems(context);
    this.signals = new TrafficSignalStore(context);
  }

  async summarize(): Promise<DetailedSummary> {
    const { WorkloadSummaryCache } = await import("./cache.ts");
    this.#cache ??= new WorkloadSummaryCache(this.#context);
    return this.#cache.get();
  }

  async listNodeProblems(ports: RoutingTablePublisher): Promise<readonly ClusterProblem[]> {
    const slicer = new TimeSlicer(this.#context.platform.clock);
    const traffic = await slicer.drive(this.signals.listNodeProblems());
    return [...traffic, ...this.nodeReports.list(ports)];
  }

  async listRequestProblems(): Promise<readonly ClusterProblem[]> {
    // The summary is needed only to explain failures.
    if (this.signals.listServiceProblems([]).length === 0) return [];
    return this.signals.listServiceProblems((await this.summarize()).problems);
  }

  /** Includes the failing requests, which only the leader knows of. */
  async readObjectProblems(): Promise<ObjectProblems> {
    const { objectProblems } = await this.summarize();
    const failures = this.signals.listServiceProblems([]);
    if (failures.length === 0) return objectProblems;
    return new ObjectProblems([...objectProblems.all, ...failures]);
  }
}
