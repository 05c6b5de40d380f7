// One read whose agent holds an earlier result.
import {
  type Clock,
  deferListStep,
  type FairQueue,
  runPageSteps,
  sleepUnlessAborted,
} from "../../../lib/platform/index.ts";
import type { FilterCache } from "../../../model/filter/index.ts";
import {
  getCaller,
  type HeldVersion,
  LIST_FORMATS,
  type ListFormat,
} from "../../../model/index.ts";
import type { AclEnforcer } from "../../access/access.ts";
import { type AuthorizationContext, reportsHiddenRows } from "../../access/authorization.ts";
import type { CancelCallbackRegistrar } from "../../cancel.ts";
import { compileFilterAndPagination } from "../../endpoints/select.ts";
import type { IndexedResult, StateRead, StateStore } from "../../state/index.ts";
import { type Comparison, compareWithHeld, selectView, type Viewer } from "./compare.ts";
import type { ListHistories } from "./list-histories.ts";
import {
  type ListHistory,
  type ListQuestion,
  type ListReading,
  readListIndex,
} from "./list-history.ts";
import type { RowTest } from "./list-state.ts";

export interface DifferenceReadDeps {
  readonly state: StateStore;
  readonly access: AclEnforcer;
  readonly clock: Clock;
  readonly filters: FilterCache;
  readonly histories: ListHistories;
  /** Limits the concurrent comparisons that are too long to finish in one event-loop tick. */
  readonly queue: FairQueue;
}

/** What a response says instead of the whole list. */
export interface Difference {
  /** The indexes of the result, and whether ACLs have removed rows from it. */
  readonly result: IndexedResult<unknown>;
  readonly version: string;
  readonly comparison: Comparison;
}

/** `undefined` if the list is too large to have versions. */
type Outcome = Difference | undefined;

export class DifferenceRead {
  readonly question: ListQuestion;
  /** Authorizes the caller, and returns the list's indexes without its rows. */
  readonly readIndex: StateRead<unknown>;
  readonly #deps: DifferenceReadDeps;
  readonly #held: HeldVersion;
  /** The permissions with which the indexes were last read. */
  #requester: AuthorizationContext | undefined;
  #filter:
    | { readonly select: ((value: never, isPart: boolean) => unknown) | undefined }
    | undefined;

  constructor(deps: DifferenceReadDeps, question: ListQuestion, held: HeldVersion) {
    this.#deps = deps;
    this.question = question;
    this.#held = held;
    const { method, request } = question;
    this.readIndex = deps.access.guard(method, request, (watch, _page, requester) => {
      this.#requester = requester;
      this.#filter ??= { select: compileFilterAndPagination(method, request, deps.filters) };
      return readListIndex(deps.state, question, watch);
    });
  }

  /** Waits for the turn of a blocking query, and then works like `compare`. */
  compareInTurn(onCancel: CancelCallbackRegistrar): Outcome | Promise<Outcome> {
    const { histories, clock } = this.#deps;
    const delayMs = histories.open(this.question).reserveResponse();
    if (delayMs === 0) return this.compare(onCancel);
    return sleepUnlessAborted(clock, delayMs)
      .then(() => deferListStep(clock, () => undefined))
      .then(() => this.compare(onCancel));
  }

  /**
   * Compares the held list with a result that is at least as recent as the state at the time of the
   * call.
   */
  compare(onCancel: CancelCallbackRegistrar): Outcome | Promise<Outcome> {
    const history = this.#deps.histories.open(this.question);
    if (history.isTooLarge) return undefined;
    const compareWith = (reading: ListReading): Outcome | Promise<Outcome> => {
      const steps = this.#compareReading(history, reading);
      const first = steps.next();
      if (first.done === true) return first.value;
      const { queue, clock } = this.#deps;
      const queued = { caller: getCaller(this.question.request), onCancel };
      return queue.run(queued, () => runPageSteps(clock, steps));
    };
    const reading = this.#read(history);
    return reading instanceof Promise ? reading.then(compareWith) : compareWith(reading);
  }

  #read(history: ListHistory): ListReading | Promise<ListReading> {
    // Consul's index can advance while the rows stay the same, so a shared read's may be too old.
    const indexes = this.readIndex();
    const present = history.readPresent();
    if (present !== undefined && !(present instanceof Promise))
      return { indexes, state: present.state };
    // Thousands of callers can wait for one read, so they continue in turns.
    const continueWith = (reading: ListReading): Promise<ListReading> =>
      deferListStep(this.#deps.clock, () => {
        if (present !== undefined) return { indexes, state: reading.state };
        // The read shows a later change, which the token must still allow.
        this.readIndex();
        return reading;
      });
    return (present ?? history.readNext()).then(continueWith);
  }

  *#compareReading(
    history: ListHistory,
    { indexes, state }: ListReading,
  ): Generator<void, Outcome> {
    if (state === undefined) return undefined;
    const { states, comparisons: shared } = history;
    const format: ListFormat = LIST_FORMATS[this.question.method];
    const viewer = this.#createViewer(format);
    const { selection, hidesRows } = yield* selectView(state, states, viewer);
    const context = { states, shared, format, viewer };
    const comparison = yield* compareWithHeld(selection, this.#held, context);
    this.#deps.histories.account(history);
    const filteredByAcls = hidesRows && reportsHiddenRows(this.#requester);
    return { result: { ...indexes, filteredByAcls }, version: selection.version, comparison };
  }

  #createViewer(format: ListFormat): Viewer {
    const { method, request } = this.question;
    const requester = this.#requester;
    const select = this.#filter?.select;
    // Whether a token sees a folder depends on the keys in it.
    const isStable = !("separator" in request) || request.separator === "";
    const acls =
      requester &&
      createRowTest(isStable ? requester.authorizer : undefined, format, (value) =>
        this.#deps.access.filter(method, request, requester, value),
      );
    const filter =
      select &&
      createRowTest(request.options.filter, format, (value) => select(value as never, true));
    return { acls, filter };
  }
}

/** Adapts a function that filters a read's value. */
function createRowTest(
  key: unknown,
  { toRows, fromRows, getAnchor }: ListFormat,
  filter: (value: unknown) => unknown,
): RowTest {
  return {
    key,
    select(rows) {
      const passed = toRows(filter(fromRows(rows.map(({ row }) => row))));
      if (passed.length === rows.length) return rows;
      const anchors = new Set(passed.map(getAnchor));
      return rows.filter(({ row }) => anchors.has(getAnchor(row)));
    },
  };
}
