import { LRUCache } from "lru-cache";
import {
  type AttemptOutcome,
  FAILURE_HISTORY,
  type RequestKind,
} from "../../../../model/workload/index.ts";

/** Bounds a node's memory and its reports. The least recently requested kind is dropped. */
const MAX_KINDS = 100;
const MAX_NAME_LENGTH = 120;

interface Outcomes {
  successes: number;
  succeededAt: number | undefined;
  failedAt: readonly number[];
}

/** Names a request by its method and path. A query is left out, because it often holds a secret. */
export function getRequestKindName(method: string, url: string): string {
  const end = url.indexOf("?");
  return `${method} ${url.slice(0, Math.min(end < 0 ? url.length : end, MAX_NAME_LENGTH))}`;
}

/** Remembers how one revision has answered each method and path. Times are monotonic. */
export class RequestKindTable {
  readonly #kinds = new LRUCache<string, Outcomes>({ max: MAX_KINDS });

  record(name: string, outcome: AttemptOutcome, now: number): void {
    if (outcome !== "succeeded" && outcome !== "client-error" && outcome !== "failed") return;
    let kind = this.#kinds.get(name);
    if (kind === undefined) {
      kind = { successes: 0, succeededAt: undefined, failedAt: [] };
      this.#kinds.set(name, kind);
    }
    if (outcome === "failed") kind.failedAt = [now, ...kind.failedAt].slice(0, FAILURE_HISTORY);
    else if (outcome === "client-error") kind.failedAt = [];
    else {
      kind.successes += 1;
      kind.succeededAt = now;
    }
  }

  list(now: number): readonly RequestKind[] {
    const toAge = (at: number): number => Math.floor(now - at);
    return [...this.#kinds].map(([name, { successes, succeededAt, failedAt }]) => ({
      name,
      successes,
      ...(succeededAt !== undefined && { successAgeMs: toAge(succeededAt) }),
      failureAgesMs: failedAt.map(toAge),
    }));
  }
}
