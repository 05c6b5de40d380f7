import { deepEqual } from "../../lib/util/deep-equal.ts";
import { writeJson } from "../../lib/util/json.ts";
import type { WorkloadChange } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { createBadRequestError } from "./errors.ts";
import { MAX_SPEC_BYTES } from "./limits.ts";

/**
 * Rejects a new or edited spec whose labels and options are too large. The size of a service spec
 * and the size of secret and config data are checked separately.
 */
export function checkMetadataSize(view: WorkloadStateView, change: WorkloadChange): void {
  if (!("put" in change) || change.table === "services" || change.table === "tasks") return;
  if (change.table === "resources") return;
  const { id, spec } = change.put;
  const stored = change.table === "clusters" ? view.cluster : view[change.table].get(id);
  if (deepEqual(stored?.spec, spec)) return;
  const size = Buffer.byteLength(writeJson({ ...spec, Data: "", Entries: {} } as never));
  if (size > MAX_SPEC_BYTES)
    throw createBadRequestError(
      `labels and options take ${size} bytes, but at most ${MAX_SPEC_BYTES} are allowed`,
    );
}
