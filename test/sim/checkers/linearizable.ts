/**
 * Sequential specification of an object. `step` returns the next state, or `undefined` if the
 * call's result is impossible in this state.
 */
export interface Model<State, Call> {
  readonly initial: State;
  step(state: State, call: Call): State | undefined;
  /** Returns a string that uniquely identifies the state. */
  keyOf(state: State): string;
  /** Reports whether a call only observes. The search places it as soon as it fits. */
  isRead?(call: Call): boolean;
}

/**
 * A call to linearize. If `returned` is `undefined`, it may take effect at any time after
 * `invoked`, or never.
 */
export interface Interval<Call> {
  readonly call: Call;
  readonly invoked: number;
  readonly returned: number | undefined;
}

export type Verdict = "linearizable" | "not linearizable" | "undecided";

interface HistoryNode<Call> {
  readonly interval: Interval<Call> | undefined;
  readonly bit: number;
  readonly isReturn: boolean;
  at: number;
  previous: HistoryNode<Call> | undefined;
  next: HistoryNode<Call> | undefined;
  /** Links an invocation entry to its matching return entry. */
  end: HistoryNode<Call> | undefined;
}

/** A call that the search has placed, the state before it, and the call to try instead. */
interface Choice<State, Call> {
  readonly place: HistoryNode<Call>;
  readonly state: State;
  readonly alternative: HistoryNode<Call> | undefined;
}

/**
 * Checks whether the history is linearizable under the model, using the algorithm of Wing and Gong
 * (1993) with Lowe's memoization (2017). Calls that never returned may be omitted.
 */
export function checkLinearizable<State, Call>(
  model: Model<State, Call>,
  intervals: readonly Interval<Call>[],
  maxSteps = 500_000,
): Verdict {
  const head = buildLinkedList(intervals);
  let definite = intervals.filter((interval) => interval.returned !== undefined).length;
  const placed = new Uint32Array((intervals.length >> 5) + 1);
  const tried = new Set<string>();
  const stack: Choice<State, Call>[] = [];
  let state = model.initial;
  let fittingRead = findFittingRead(model, state, head);
  let node = fittingRead ?? head.next;
  for (let steps = 0; definite > 0; steps++) {
    if (steps > maxSteps) return "undecided";
    if (node?.interval !== undefined && !node.isReturn) {
      const after = model.step(state, node.interval.call);
      const isOptionalNoOp = after === state && node.end === undefined;
      const fits = after !== undefined && !isOptionalNoOp;
      // If the search fails after a read that fits, it also fails with the read placed later.
      const alternative = node === fittingRead ? undefined : node.next;
      if (fits && isNew(tried, placed, node.bit, model.keyOf(after))) {
        stack.push({ place: node, state, alternative });
        state = after;
        if (node.end !== undefined) definite--;
        lift(node);
        fittingRead = findFittingRead(model, state, head);
        node = fittingRead ?? head.next;
      } else {
        node = alternative;
      }
      continue;
    }
    const last = stack.pop();
    if (last === undefined) return "not linearizable";
    state = last.state;
    if (last.place.end !== undefined) definite++;
    flip(placed, last.place.bit);
    unlift(last.place);
    fittingRead = undefined;
    node = last.alternative;
  }
  return "linearizable";
}

/** Returns a read that can be placed next, and that leaves the state as it is. */
function findFittingRead<State, Call>(
  model: Model<State, Call>,
  state: State,
  head: HistoryNode<Call>,
): HistoryNode<Call> | undefined {
  for (let node = head.next; node?.interval !== undefined && !node.isReturn; node = node.next) {
    const { call } = node.interval;
    if (node.end && model.isRead?.(call) && model.step(state, call) === state) return node;
  }
  return undefined;
}

/**
 * Marks the call as linearized. If the search has already visited the same state with the same set
 * of linearized calls, removes the mark and returns false.
 */
function isNew(tried: Set<string>, placed: Uint32Array, bit: number, stateKey: string): boolean {
  flip(placed, bit);
  const key = `${placed.join(",")}|${stateKey}`;
  if (tried.has(key)) {
    flip(placed, bit);
    return false;
  }
  tried.add(key);
  return true;
}

function flip(placed: Uint32Array, bit: number): void {
  placed[bit >> 5] = (placed[bit >> 5] ?? 0) ^ (1 << (bit & 31));
}

function buildLinkedList<Call>(intervals: readonly Interval<Call>[]): HistoryNode<Call> {
  const nodes: HistoryNode<Call>[] = [];
  for (const [bit, interval] of intervals.entries()) {
    const call: HistoryNode<Call> = {
      interval,
      bit,
      isReturn: false,
      at: interval.invoked,
      previous: undefined,
      next: undefined,
      end: undefined,
    };
    nodes.push(call);
    if (interval.returned === undefined) continue;
    call.end = {
      interval,
      bit,
      isReturn: true,
      at: interval.returned,
      previous: undefined,
      next: undefined,
      end: undefined,
    };
    nodes.push(call.end);
  }
  nodes.sort((a, b) => a.at - b.at);
  const head: HistoryNode<Call> = {
    interval: undefined,
    bit: -1,
    isReturn: false,
    at: 0,
    previous: undefined,
    next: undefined,
    end: undefined,
  };
  let last = head;
  for (const node of nodes) {
    last.next = node;
    node.previous = last;
    last = node;
  }
  return head;
}

function lift<Call>(node: HistoryNode<Call>): void {
  unlink(node);
  if (node.end !== undefined) unlink(node.end);
}

function unlift<Call>(node: HistoryNode<Call>): void {
  if (node.end !== undefined) relink(node.end);
  relink(node);
}

function unlink<Call>(node: HistoryNode<Call>): void {
  if (node.previous !== undefined) node.previous.next = node.next;
  if (node.next !== undefined) node.next.previous = node.previous;
}

function relink<Call>(node: HistoryNode<Call>): void {
  if (node.previous !== undefined) node.previous.next = node;
  if (node.next !== undefined) node.next.previous = node;
}
