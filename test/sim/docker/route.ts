// What the routes of the simulated Engine API share.
import type { Labels } from "../../../src/model/workload/index.ts";
import { WALL_START } from "../engine/process.ts";
import type { SimEngine } from "./engine.ts";

/** The number of the standard output in a multiplexed stream. */
export const STDOUT = 1;

export interface RouteCall {
  readonly engine: SimEngine;
  /** The part of the path that the route's `*` stands for. */
  readonly target: string;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** The engine's side of a streamed response or a hijacked connection. */
export interface ResponseSink {
  write(bytes: Buffer): void;
  end(): void;
  /** Receives the input of a hijacked connection. */
  onInput(listener: (bytes: Buffer) => void): void;
  onClose(listener: () => void): void;
}

/** A response whose body is not one JSON value. */
export class StreamedResponse {
  readonly open: (sink: ResponseSink) => void;

  constructor(open: (sink: ResponseSink) => void) {
    this.open = open;
  }
}

/**
 * Handlers by method and path. A handler returns a JSON value, a `Buffer`, a `StreamedResponse` or
 * `undefined`, or a promise of one. It throws `DockerApiError` for an error response.
 */
export type Routes = Readonly<Record<string, (call: RouteCall) => unknown>>;

/** Formats a time of the scheduler. An event that has not happened has Go's zero time. */
export function formatTime(at: number | undefined): string {
  return at === undefined ? "0001-01-01T00:00:00Z" : new Date(WALL_START + at).toISOString();
}

/**
 * Reports whether an object passes the `filters` parameter. `fields` has its values for each filter
 * other than `label`. Throws for any other filter, so that none is ignored.
 */
export function matchesFilters(
  query: URLSearchParams,
  labels: Labels,
  fields: Readonly<Record<string, readonly string[]>> = {},
): boolean {
  const filters: Record<string, readonly string[]> = JSON.parse(query.get("filters") ?? "{}");
  const hasLabel = (filter: string): boolean => {
    const [key = "", value] = filter.split("=");
    return value === undefined ? key in labels : labels[key] === value;
  };
  return Object.entries(filters).every(([name, wanted]) => {
    if (name === "label") return wanted.every(hasLabel);
    const values = fields[name];
    if (values === undefined) throw new Error(`The simulated engine has no filter "${name}"`);
    return wanted.some((value) => values.includes(value));
  });
}
