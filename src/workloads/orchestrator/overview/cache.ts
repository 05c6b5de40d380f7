import { TimeSlicer } from "../../../lib/platform/index.ts";
import type { OrchestratorContext } from "../../../server/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { type DetailedSummary, summarizeWorkloads } from "./summary.ts";

/** How long a summary of unchanged state is reused. Problems also appear and expire with time. */
const MAX_SUMMARY_AGE_MS = 5_000;
/**
 * After the state changes, a cached summary is still served for this factor times the time that it
 * took to compute. This limits CPU use in large clusters, while summaries of small clusters stay
 * current.
 */
const SUMMARY_CACHE_TTL_MULTIPLIER = 10;
/**
 * Maximum time for which a cached summary is served after the state changes, so that failures
 * appear promptly.
 */
const MAX_SUMMARY_STALENESS_MS = 1_000;

const SUMMARIZED_TABLES = [
  "nodes",
  "services",
  "tasks",
  "resources",
  "routes",
  "endpoints",
  "secrets",
  "volumes",
  "certificates",
] as const;

interface CachedSummary {
  readonly summary: DetailedSummary;
  /** Held weakly, so that the cache does not retain an old version of the tables. */
  readonly roots: readonly WeakRef<object>[];
  readonly finishedAt: number;
  readonly durationMs: number;
}

/** Shares workload summaries between callers, and computes at most one at a time. */
export class WorkloadSummaryCache {
  readonly #context: Pick<OrchestratorContext, "platform" | "view">;
  #cached: CachedSummary | undefined;
  #pending: Promise<DetailedSummary> | undefined;

  constructor(context: Pick<OrchestratorContext, "platform" | "view">) {
    this.#context = context;
  }

  async get(): Promise<DetailedSummary> {
    const view = this.#context.view();
    if (this.#cached !== undefined && this.#isUsable(this.#cached, view))
      return this.#cached.summary;
    this.#pending ??= this.#compute(view).finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  #isUsable({ roots, finishedAt, durationMs }: CachedSummary, view: WorkloadStateView): boolean {
    const isUnchanged = listRoots(view).every((root, at) => root === roots[at]?.deref());
    const maxAgeMs = isUnchanged
      ? MAX_SUMMARY_AGE_MS
      : Math.min(MAX_SUMMARY_STALENESS_MS, durationMs * SUMMARY_CACHE_TTL_MULTIPLIER);
    return this.#context.platform.clock.now() - finishedAt < maxAgeMs;
  }

  async #compute(view: WorkloadStateView): Promise<DetailedSummary> {
    const { clock } = this.#context.platform;
    const startedAt = clock.now();
    const summary = await new TimeSlicer(clock).drive(summarizeWorkloads(view, clock.wall()));
    const finishedAt = clock.now();
    const roots = listRoots(view).map((root) => new WeakRef(root));
    this.#cached = { summary, roots, finishedAt, durationMs: finishedAt - startedAt };
    return summary;
  }
}

function listRoots(view: WorkloadStateView): readonly object[] {
  return SUMMARIZED_TABLES.map((table) => view[table].root);
}
