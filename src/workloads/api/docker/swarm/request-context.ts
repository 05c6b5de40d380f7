import type { JsonValue } from "../../../../lib/util/json.ts";
import type {
  ControlMethod,
  ControlRequest,
  ControlResponseValue,
  EngineRequest,
  EngineResponse,
  WorkloadQuery,
  WorkloadQueryMethod,
  WorkloadQueryValue,
} from "../../../../model/workload/index.ts";
import type { ChunkStreamOpener, OrchestratorContext } from "../../../../server/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import {
  createBadRequestError,
  type ObjectProblems,
  type ServiceTaskCounter,
} from "../../../orchestrator/index.ts";
import { decodeGoJson, type GoSchema } from "./schemas/go-schema.ts";

/**
 * Maximum number of unknown fields that get individual warnings. A larger number of unknown fields
 * usually has a single cause.
 */
const MAX_UNKNOWN_FIELD_WARNINGS = 10;

/** A request that has been matched to a route. */
export interface RoutedRequest {
  readonly request: EngineRequest;
  readonly query: URLSearchParams;
  /** The object name or ID from the path, such as `web` in `/services/web`. */
  readonly id: string;
}

/** The context of a read that only calls query methods, and can therefore run on any agent. */
interface SwarmQueryContext extends RoutedRequest {
  /** Queries the leader. Throws `ControlError` if it rejects the request. */
  readonly ask: <M extends WorkloadQueryMethod>(
    method: M,
    request: WorkloadQuery<M>,
  ) => Promise<WorkloadQueryValue<M>>;
}

/** The context of a read that runs on the leader. */
export interface SwarmReadContext extends SwarmQueryContext {
  readonly context: OrchestratorContext;
  /** Snapshot of all objects at the start of the request. */
  readonly view: WorkloadStateView;
  readonly ports: { waitForNodes?(): Promise<void> };
  readonly taskCounts: ServiceTaskCounter;
  readObjectProblems(): Promise<ObjectProblems>;
  /** Set if the caller can receive a long list in chunks. */
  readonly openChunks?: ChunkStreamOpener | undefined;
}

/** The context of a write, which can run on any agent. */
export interface SwarmWriteContext extends RoutedRequest {
  /** Calls the leader. Throws `ControlError` if it rejects the request. */
  readonly control: <M extends ControlMethod>(
    method: M,
    request: ControlRequest<M>,
  ) => Promise<ControlResponseValue<M>>;
}

export type SwarmReadHandler = (call: SwarmReadContext) => EngineResponse | Promise<EngineResponse>;
export type SwarmQueryHandler = (call: SwarmQueryContext) => Promise<EngineResponse>;
export type SwarmWriteHandler = (call: SwarmWriteContext) => Promise<EngineResponse>;

/**
 * Decodes the request body and returns a warning for each unknown field that has a value, such as a
 * typo or a field from a newer API version.
 */
export function decodeBodyWithWarnings<T>(
  { request }: RoutedRequest,
  schema: GoSchema<T>,
): { readonly value: T; readonly warnings: readonly string[] } {
  if (request.body === undefined) throw createBadRequestError("got EOF while reading request body");
  const { value, unknown } = decodeGoJson(schema, request.body as JsonValue);
  const warnings = unknown
    .slice(0, MAX_UNKNOWN_FIELD_WARNINGS)
    .map((path) => `Unknown field ${path} was ignored`);
  return {
    value,
    warnings:
      unknown.length > MAX_UNKNOWN_FIELD_WARNINGS
        ? [
            ...warnings,
            `${unknown.length - MAX_UNKNOWN_FIELD_WARNINGS} more unknown fields were ignored`,
          ]
        : warnings,
  };
}

export const buildResponse = (status: number, body: unknown): EngineResponse => ({ status, body });
export const NO_CONTENT = buildResponse(204, undefined);
export const EMPTY_OK_RESPONSE = buildResponse(200, undefined);

/** Builds the response to an update. As in Docker, it has no body unless there are warnings. */
export function buildUpdateResponse(warnings: readonly string[]): EngineResponse {
  return warnings.length === 0 ? EMPTY_OK_RESPONSE : buildResponse(200, { Warnings: warnings });
}
