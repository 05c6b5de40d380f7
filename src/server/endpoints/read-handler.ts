import type {
  MethodRequest,
  MethodResponse,
  MethodsWith,
  ReadResponse,
} from "../../model/index.ts";
import type { AuthorizationContext } from "../access/authorization.ts";
import type { IndexedResult, PageScan, StateStore, WatchSet } from "../state/index.ts";

/** The methods that read replicated state and return an index. */
export type ReadMethodName = MethodsWith<{ by: "state" }>;
export type ReadMethodValue<M extends ReadMethodName> =
  MethodResponse<M> extends ReadResponse<infer V> ? V : never;
/**
 * Evaluates one read method against local state. `requester` is set if ACLs are enabled, so that a
 * paginated read can skip the rows that the caller may not see. Every response is still filtered by
 * ACL afterward. `scan` limits a paged method to one page.
 */
export type ReadHandler<M extends ReadMethodName> = (
  state: StateStore,
  request: MethodRequest<M>,
  watch?: WatchSet,
  scan?: PageScan,
  requester?: AuthorizationContext,
) => IndexedResult<ReadMethodValue<M>>;
