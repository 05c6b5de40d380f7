// Answers a read of a list with its differences from the copy that the agent holds. See the README
// of `reads`.
import { FairQueue } from "../../../lib/platform/index.ts";
import type { MaybeAsync } from "../../../lib/util/async/maybe-async.ts";
import { FilterCache } from "../../../model/filter/index.ts";
import {
  acceptsPages,
  gatherPages,
  getCaller,
  hasDifferences,
  isListMethod,
  LIST_FORMATS,
  type ListRequest,
  type MethodRequest,
  type ReadMeta,
  type ReadMethodName,
  type ReadResponse,
} from "../../../model/index.ts";
import type { ServerContext } from "../../context.ts";
import type { ReadStreamLimiter } from "../read-streams.ts";
import { type Difference, DifferenceRead, type DifferenceReadDeps } from "./difference-read.ts";
import { ListHistories } from "./list-histories.ts";
import type { ListQuestion } from "./list-history.ts";

export type { Difference, DifferenceRead };

export class ListDifferences implements Disposable {
  readonly #deps: DifferenceReadDeps;
  readonly #streams: ReadStreamLimiter;

  constructor(
    { state, access, platform: { clock } }: Pick<ServerContext, "state" | "access" | "platform">,
    streams: ReadStreamLimiter,
  ) {
    const histories = new ListHistories(state, clock);
    const queue = new FairQueue("lists", clock);
    this.#deps = { state, access, clock, histories, queue, filters: new FilterCache() };
    this.#streams = streams;
  }

  /** Returns `undefined` unless the request names a held list that can have differences. */
  open(method: ReadMethodName, request: MethodRequest<ReadMethodName>): DifferenceRead | undefined {
    if (!isListMethod(method)) return undefined;
    // The cast is safe because the request belongs to the method.
    const question = { method, request: request as ListRequest };
    const { held } = question.request.options;
    if (held === undefined || !hasDifferences(method, question.request)) return undefined;
    return new DifferenceRead(this.#deps, question, held);
  }

  /** Builds the response that tells an agent how to update its list. */
  respond(
    { method, request }: ListQuestion,
    { version, comparison }: Difference,
    meta: ReadMeta,
  ): MaybeAsync<ReadResponse<unknown>> {
    if (comparison.kind !== "edits")
      return { value: LIST_FORMATS[method].fromRows([]), meta: { ...meta, changes: { version } } };
    const { edits, pages } = comparison;
    const response = { value: pages[0], meta: { ...meta, changes: { version, edits } } };
    if (pages.length === 1) return response;
    const queued = { caller: getCaller(request), kind: method };
    const more = this.#streams.open(
      queued,
      () => pages.slice(1),
      () => false,
    );
    const paged = { ...response, more };
    return acceptsPages(request) ? paged : gatherPages(method, paged);
  }

  [Symbol.dispose](): void {
    this.#deps.histories[Symbol.dispose]();
  }
}
