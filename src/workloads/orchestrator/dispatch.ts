import type { MethodRequest, MethodResponse } from "../../model/index.ts";
import {
  CONTROL_METHODS,
  type ControlMethod,
  type ControlRequest,
  type ControlResponseValue,
  type ControlResult,
  type EngineRequest,
  type EngineResponse,
  QUERY_METHODS,
  type WorkloadQueryMethod,
} from "../../model/workload/index.ts";
import type {
  ChunkStreamOpener,
  OrchestratorCall,
  OrchestratorHandler,
  OrchestratorMethod,
} from "../../server/index.ts";
import type { PrivilegeCheck } from "./control/index.ts";
import type { LeaderQuerySources } from "./queries/context.ts";
import { handleQuery } from "./queries/handlers.ts";

/** Runs a control method. `checkPrivilege` throws to deny a write that grants a privilege. */
export type ControlRunner = <M extends ControlMethod>(
  method: M,
  request: ControlRequest<M>,
  checkPrivilege?: PrivilegeCheck,
) => Promise<ControlResult<ControlResponseValue<M>>>;

type LeaderSources = LeaderQuerySources & { readonly control: ControlRunner };

/**
 * Creates the handler for `Swarm.Request`. The factory is injected because the Docker API layer,
 * which implements it, depends on the orchestrator.
 */
export type EngineAdapterFactory = (
  leader: LeaderQuerySources,
) => (request: EngineRequest, openChunks?: ChunkStreamOpener) => Promise<EngineResponse>;

/** Control methods and queries have their own tables, in `control/` and `queries/`. */
type MethodHandlers<Methods extends OrchestratorMethod> = {
  readonly [M in Exclude<Methods, ControlMethod | WorkloadQueryMethod>]: (
    request: MethodRequest<M>,
    call: OrchestratorCall,
  ) => MethodResponse<M> | Promise<MethodResponse<M>>;
};

/** Combines the control methods, the queries and `handlers` into one function. */
export function createDispatcher<Methods extends OrchestratorMethod>(
  leader: LeaderSources,
  handlers: MethodHandlers<Methods>,
): OrchestratorHandler<Methods> {
  // The casts are needed because narrowing a method does not narrow its request and response.
  const dispatch = async (
    method: string,
    request: MethodRequest<OrchestratorMethod>,
    call: OrchestratorCall,
  ): Promise<unknown> => {
    if (method in QUERY_METHODS) return handleQuery(leader, method as WorkloadQueryMethod, request);
    if (method in CONTROL_METHODS)
      return leader.control(method as ControlMethod, request, (needed) =>
        call.access.checkPrivilege(request.options.token, needed),
      );
    return handlers[method as keyof typeof handlers](request as never, call);
  };
  return dispatch as OrchestratorHandler<Methods>;
}
