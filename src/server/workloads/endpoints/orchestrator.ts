import { KvorumError } from "../../../lib/util/errors.ts";
import {
  acceptsPages,
  getCaller,
  getPageFormat,
  isPagedMethod,
  type MethodRequest,
  type MethodResponse,
  type PagedMethodName,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import { watchRetainedMemory } from "../../reads/large-reads.ts";
import type { ReadStreamLimiter } from "../../reads/read-streams.ts";
import type { OrchestratorMethod, OrchestratorService } from "../orchestrator-service.ts";

/** A row takes about 500 bytes, so a page is near `READ_PAGE_BYTES`. */
const ROWS_PER_PAGE = 500;

export interface OrchestratorDeps {
  readonly context: ServerContext;
  readonly streams: ReadStreamLimiter;
  /** Undefined if the server was started without an orchestrator. */
  readonly orchestrator: OrchestratorService | undefined;
}

/** Passes a call to the orchestrator, and returns a long list in pages if the caller accepts them. */
export async function callOrchestrator<M extends OrchestratorMethod>(
  { context, streams, orchestrator }: OrchestratorDeps,
  method: M,
  request: MethodRequest<M>,
): Promise<MethodResponse<M>> {
  if (orchestrator === undefined)
    throw new KvorumError("internal", "This server runs no orchestrator");
  const { access, state } = context;
  if (!isPagedMethod(method) || !acceptsPages(request))
    return orchestrator.handle(method, request, { access });
  const caller = getCaller(request);
  const response = await orchestrator.handle<M>(method, request, {
    access,
    openChunks: (produce) =>
      streams.open({ caller, kind: method }, produce, watchRetainedMemory(state)),
  });
  // The casts are safe because a page has the type of the whole result.
  return paginate(streams, caller, method, response as object) as MethodResponse<M>;
}

function paginate(
  streams: ReadStreamLimiter,
  caller: string,
  method: PagedMethodName,
  response: object,
): object {
  const { countRows, slice } = getPageFormat(method);
  if (slice === undefined || !("value" in response)) return response;
  const rowCount = countRows(response.value);
  if (rowCount <= ROWS_PER_PAGE) return response;
  const getPage = (start: number): unknown => slice(response.value, start, start + ROWS_PER_PAGE);
  function* produce(): Generator<unknown> {
    for (let start = ROWS_PER_PAGE; start < rowCount; start += ROWS_PER_PAGE) yield getPage(start);
  }
  // The rows are summaries, so the stream holds no old version of the store.
  return { value: getPage(0), more: streams.open({ caller, kind: method }, produce, () => false) };
}
