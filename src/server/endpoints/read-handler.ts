import type { MethodRequest, ReadMethodName, ReadMethodValue } from "../../model/index.ts";
import type { AuthorizationContext } from "../access/authorization.ts";
import type { IndexedResult, PageScan, StateStore, WatchSet } from "../state/index.ts";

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
