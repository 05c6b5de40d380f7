import { FairQueue } from "../../../../../src/lib/platform/index.ts";
import type { NodeAdmissionRequest } from "../../../../../src/model/workload/index.ts";
import type { OrchestratorContext } from "../../../../../src/server/index.ts";
import { NodeAdmissionQueue } from "../../../../../src/workloads/orchestrator/admissions.ts";

export function admitNode(context: OrchestratorContext, admission: NodeAdmissionRequest) {
  const writes = new FairQueue("commits", context.platform.clock);
  return new NodeAdmissionQueue(context, writes).submit(admission);
}
