import { FairQueue } from "../../../../src/lib/platform/index.ts";
import type { NodeAdmissionRequest } from "../../../../src/model/workload/index.ts";
import { NodeAdmissionQueue } from "../../../../src/orchestrator/admissions.ts";
import type { OrchestratorContext } from "../../../../src/server/index.ts";

export function admitNode(context: OrchestratorContext, admission: NodeAdmissionRequest) {
  const writes = new FairQueue("commits", context.platform.clock);
  return new NodeAdmissionQueue(context, writes).submit(admission);
}
