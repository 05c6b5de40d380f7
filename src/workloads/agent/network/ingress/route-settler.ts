import type { Clock } from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { type IngressRoute, restrictsAccess } from "../../../../model/workload/index.ts";
import { listLenientPaths } from "./paths.ts";
import type { RouteMatcher } from "./route-matcher.ts";

/** Maximum number of requests that wait for routes to settle. Further ones get status 503. */
const MAX_DELAYED_REQUESTS = 10_000;
/** Maximum number of replaced sets of routes with which a request is compared. */
const MAX_PREVIOUS_ROUTE_SETS = 32;

/**
 * Delays the requests that a change of routes has just opened. Clients such as kubectl write one
 * route at a time, so an open route can briefly exist without the restricted route below it.
 */
export class RouteSettler implements Disposable {
  readonly #clock: Clock;
  readonly #settleMs: number;
  /** The recently replaced routes, oldest first. */
  #previous: { readonly matcher: RouteMatcher; settlesAt: number }[] = [];
  readonly #timers = new Set<Disposable>();

  constructor(clock: Clock, settleMs: number) {
    this.#clock = clock;
    this.#settleMs = settleMs;
  }

  /** Records the replaced routes. If the history is full, extends its last entry's deadline. */
  recordChange(matcher: RouteMatcher): void {
    const settlesAt = this.#expire() + this.#settleMs;
    const last = this.#previous[MAX_PREVIOUS_ROUTE_SETS - 1];
    if (last === undefined) this.#previous.push({ matcher, settlesAt });
    else last.settlesAt = settlesAt;
  }

  /** Returns how many milliseconds a request must wait before `route` may serve it. */
  getDelayMs(route: IngressRoute, authority: string, path: string): number {
    if (this.#previous.length === 0 || route.options?.Closed !== undefined) return 0;
    const now = this.#expire();
    const lenient = listLenientPaths(path);
    const change = this.#previous.findLast(
      ({ matcher }) =>
        mayWidenAccess(matcher.find(authority, path), route) ||
        lenient.some((other) => liftsRestriction(matcher.find(authority, other), route)),
    );
    return change === undefined ? 0 : change.settlesAt - now;
  }

  /** Calls `retry` after the delay. Returns false if too many requests are waiting. */
  delay(delayMs: number, retry: () => void): boolean {
    if (this.#timers.size >= MAX_DELAYED_REQUESTS) return false;
    const timer = this.#clock.after(Math.ceil(delayMs), () => {
      this.#timers.delete(timer);
      retry();
    });
    this.#timers.add(timer);
    return true;
  }

  [Symbol.dispose](): void {
    for (const timer of this.#timers) timer[Symbol.dispose]();
  }

  /** Forgets the changes that have settled, and returns the current time. */
  #expire(): number {
    const now = this.#clock.now();
    this.#previous = this.#previous.filter(({ settlesAt }) => settlesAt > now);
    return now;
  }
}

function mayWidenAccess(before: IngressRoute | undefined, after: IngressRoute): boolean {
  if (before === undefined || liftsRestriction(before, after)) return true;
  return !isSameRule(before, after) && before.backend?.id !== after.backend?.id;
}

/** Another rule's restriction does not count as a replacement, because it may be weaker. */
function liftsRestriction(before: IngressRoute | undefined, after: IngressRoute): boolean {
  if (before === undefined || !restrictsAccess(before.options)) return false;
  if (!restrictsAccess(after.options)) return true;
  return !isSameRule(before, after) && !deepEqual(before.options, after.options);
}

function isSameRule(a: IngressRoute, b: IngressRoute): boolean {
  return a.host === b.host && a.path === b.path && a.match === b.match;
}
