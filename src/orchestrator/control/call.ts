import type { JsonValue } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { badRequest } from "./errors.ts";
import { MAX_WARNINGS } from "./limits.ts";
import type { TaskCounts } from "./services/task-counts.ts";
import { decodeGoJson, type GoSchema } from "./shapes/go-schema.ts";
import type { Transaction } from "./transaction.ts";

/** Reports the status of published ports on nodes. */
export interface NodePorts {
  /**
   * Returns why a port such as `8080/tcp` is not open on a node, or an empty string if no error is
   * known.
   */
  getPortError(nodeId: string, port: string): string;
}

/** The context of one API request, passed to its handler. */
export interface SwarmRequestContext {
  readonly context: OrchestratorContext;
  /** Snapshot of all objects at the start of the request. */
  readonly view: SwarmView;
  readonly request: EngineRequest;
  /** Collects the changes, which are written when the handler returns. */
  readonly tx: Transaction;
  readonly ports: NodePorts;
  readonly query: URLSearchParams;
  readonly taskCounts: TaskCounts;
  /** The object name or ID from the path, such as `web` in `/services/web`. */
  readonly id: string;
}

export type SwarmRouteHandler = (
  call: SwarmRequestContext,
) => EngineResponse | Promise<EngineResponse>;

/** Decodes the request body with Go's JSON semantics. */
export function decodeRequestBody<T>(call: SwarmRequestContext, schema: GoSchema<T>): T {
  return decodeBodyWithWarnings(call, schema).value;
}

/**
 * Decodes the request body and returns a warning for each unknown field that has a value, such as a
 * typo or a field from a newer API version.
 */
export function decodeBodyWithWarnings<T>(
  { request }: SwarmRequestContext,
  schema: GoSchema<T>,
): { readonly value: T; readonly warnings: readonly string[] } {
  if (request.body === undefined) throw badRequest("got EOF while reading request body");
  const { value, unknown } = decodeGoJson(schema, request.body as JsonValue);
  const warnings = unknown
    .slice(0, MAX_WARNINGS)
    .map((path) => `Unknown field ${path} was ignored`);
  return {
    value,
    warnings:
      unknown.length > MAX_WARNINGS
        ? [...warnings, `${unknown.length - MAX_WARNINGS} more unknown fields were ignored`]
        : warnings,
  };
}

export const buildResponse = (status: number, body: unknown): EngineResponse => ({ status, body });
export const NO_CONTENT = buildResponse(204, undefined);
export const EMPTY_OK_RESPONSE = buildResponse(200, undefined);
