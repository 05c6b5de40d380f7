import { type Clock, FairQueue, TimeSlicer } from "../../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import {
  listResources,
  type ResourceTarget,
  type ResourceWriteResult,
  WriteOrigin,
} from "../../../../model/index.ts";
import type { AnyKubeObject } from "../../../../model/kubernetes/index.ts";
import { createConflictError, StatusError } from "../../../../model/kubernetes/schema/index.ts";
import type { WorkloadChange } from "../../../../model/workload/index.ts";
import type { OrchestratorContext } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { planCharges } from "../quotas/resource-quotas.ts";
import type { WebhookContext } from "../webhooks/client.ts";
import { labelClientChange } from "../write-labels.ts";

/**
 * Maximum attempts for a write that conflicts with concurrent writes. After that, the client
 * receives a conflict error.
 */
const MAX_WRITE_ATTEMPTS = 16;

export type RegistryContext = WebhookContext & Pick<OrchestratorContext, "write">;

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

const getChargeQueue = memoizeByObject((clock: Clock) => new FairQueue("commits", clock));

/**
 * Plans and commits a write. If the commit conflicts with a concurrent write, plans the write
 * again.
 */
export async function planAndCommitWrite(
  context: RegistryContext,
  request: { readonly target: ResourceTarget; readonly dryRun: boolean },
  plan: (view: WorkloadStateView) => WritePlan,
): Promise<ResourceWriteResult> {
  const { target, dryRun } = request;
  const { clock } = context.platform;
  const commit = async (isQueued: boolean): Promise<ResourceWriteResult> => {
    for (let attempt = 0; attempt < MAX_WRITE_ATTEMPTS; attempt++) {
      const view = context.view();
      const { kind, object, seen, changes } = plan(view);
      const hasQuota = listResources(view.resources, "ResourceQuota", target.namespace).length > 0;
      const charges = hasQuota ? await new TimeSlicer(clock).drive(planCharges(view, object)) : [];
      if (dryRun || changes.length === 0) return { kind, object, index: seen };
      // Charges take turns, because concurrent ones would keep conflicting on the quota's row.
      if (charges.length > 0 && !isQueued)
        return getChargeQueue(clock).run({ caller: target.namespace }, () => commit(true));
      const subject = kind === "deleted" ? omitSecretData(object) : undefined;
      const { index, conflicts } = await context.write([...changes, ...charges], {
        atomic: true,
        origin: WriteOrigin.of(request).withNote({ subject }),
        label: (change) => labelClientChange(view, change),
      });
      if (conflicts.length === 0) return { kind, object, index };
    }
    throw createConflictError(target);
  };
  return reportFailure(() => commit(false));
}

function omitSecretData(object: AnyKubeObject): object {
  if (object.kind !== "Secret") return object;
  const {
    apiVersion,
    kind,
    metadata: { name, namespace, uid },
  } = object;
  return { apiVersion, kind, metadata: { name, namespace, uid } };
}

/** Runs a request, and returns a `StatusError` as a result, which can be sent over RPC. */
export async function reportFailure(
  run: () => Promise<ResourceWriteResult>,
): Promise<ResourceWriteResult> {
  try {
    return await run();
  } catch (error) {
    if (!(error instanceof StatusError)) throw error;
    return { kind: "failed", failure: error.failure };
  }
}
