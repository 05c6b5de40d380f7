import type { Clock } from "../../../../../src/lib/platform/index.ts";
import type { MethodRequest, MethodResponse, RpcBackend } from "../../../../../src/model/index.ts";
import type { EngineRequest, EngineResponse } from "../../../../../src/model/workload/index.ts";
import { AclEnforcer } from "../../../../../src/server/access/access.ts";
import { ACL_DISABLED_SETTINGS } from "../../../../../src/server/access/tokens.ts";
import type { OrchestratorMethod, OrchestratorService } from "../../../../../src/server/index.ts";
import type { StateStore } from "../../../../../src/server/state/index.ts";
import { sendSwarmRequest } from "../../../../../src/workloads/api/docker/swarm/index.ts";

/** With ACLs disabled, the checks read no state. */
const access = new AclEnforcer({
  state: {} as StateStore,
  settings: ACL_DISABLED_SETTINGS,
  wall: () => 0,
});

/** Calls a method of the orchestrator as a server without ACLs does. */
export function callMethod<M extends OrchestratorMethod>(
  orchestrator: OrchestratorService,
  method: M,
  fields: Omit<MethodRequest<M>, "options">,
): Promise<MethodResponse<M>> {
  const request = { ...fields, options: { datacenter: "", token: "" } };
  return orchestrator.handle(method, request as never, { access });
}

/** Sends a write of the Engine API to the orchestrator as an agent does. */
export function sendEngineWrite(
  orchestrator: OrchestratorService,
  request: EngineRequest,
  clock: Clock,
): Promise<EngineResponse> {
  const call = (method: OrchestratorMethod, fields: never) =>
    callMethod(orchestrator, method, fields);
  const backend = { call } as unknown as RpcBackend;
  return sendSwarmRequest(backend, request, { datacenter: "", token: "" }, clock);
}
