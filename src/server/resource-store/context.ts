import type { Platform } from "../../lib/platform/index.ts";
import type { ResourceTarget, ResourceWriteResult } from "../../model/index.ts";
import type { AnyKubeObject } from "../../model/kubernetes/index.ts";
import { createConflictError, StatusError } from "../../model/kubernetes/schema/index.ts";
import type { WorkloadChange, WorkloadWriteResult } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../state/index.ts";
import { MAX_WRITE_ATTEMPTS } from "./limits.ts";

/** The leader's dependencies for handling one request. */
export interface ResourceStoreContext {
  readonly platform: Pick<Platform, "clock" | "random">;
  view(): WorkloadStateView;
  /** Writes a batch atomically. */
  commit(changes: readonly WorkloadChange[]): Promise<WorkloadWriteResult>;
  newUid(): string;
  /** Whether the caller may give pods access to their hosts. */
  readonly allowsHost: boolean;
}

/**
 * The changes to commit for a request. If `changes` is empty, nothing is written and the object
 * keeps its current `resourceVersion`, which is stored in `seen`.
 */
export interface WritePlan {
  readonly kind: "stored" | "deleted";
  readonly object: AnyKubeObject;
  readonly seen: number;
  readonly changes: readonly WorkloadChange[];
}

/**
 * Plans and commits a write. If the commit conflicts with a concurrent write, plans the write
 * again.
 */
export async function planAndCommitWrite(
  context: ResourceStoreContext,
  { target, dryRun }: { readonly target: ResourceTarget; readonly dryRun: boolean },
  plan: (view: WorkloadStateView) => WritePlan,
): Promise<ResourceWriteResult> {
  try {
    for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
      const { kind, object, seen, changes } = plan(context.view());
      if (dryRun || changes.length === 0) return { kind, object, index: seen };
      const { index, conflicts } = await context.commit(changes);
      if (conflicts.length === 0) return { kind, object, index };
    }
    return { kind: "failed", failure: createConflictError(target).failure };
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return { kind: "failed", failure: error.failure };
  }
}
