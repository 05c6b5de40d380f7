import type { MethodRequest, MethodResponse } from "../../../../src/model/index.ts";
import { AclEnforcer } from "../../../../src/server/access/access.ts";
import { ACL_DISABLED_SETTINGS } from "../../../../src/server/access/tokens.ts";
import type { OrchestratorMethod, OrchestratorService } from "../../../../src/server/index.ts";
import type { StateStore } from "../../../../src/server/state/index.ts";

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
