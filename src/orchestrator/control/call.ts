import type { JsonValue } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse, SwarmChange } from "../../model/index.ts";
import type { OrchestratorContext } from "../../server/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { badRequest } from "./fault.ts";
import { grantsHostPrivileges } from "./host-privileges.ts";
import { MAX_WARNINGS } from "./limits.ts";
import { checkMetadataSize } from "./metadata-size.ts";
import type { TaskCounts } from "./services/task-counts.ts";
import { readBody, type Shape } from "./shapes/shape.ts";

/** What is known of published ports on nodes. */
export interface NodePorts {
  /** Why a port, such as `8080/tcp`, is not open on a node; empty: nothing is known against it. */
  portFault(nodeId: string, port: string): string;
}

/** A request on its way through a handler. */
export interface Call {
  readonly context: OrchestratorContext;
  /** All objects as of the beginning of the request. */
  readonly view: SwarmView;
  readonly request: EngineRequest;
  /** Throws `permission-denied` unless the caller has the `host` ACL rule. Omitted: no ACLs. */
  readonly checkHost?: (() => void) | undefined;
  readonly ports: NodePorts;
  readonly query: URLSearchParams;
  readonly taskCounts: TaskCounts;
  /** What the path names, such as the `web` of `/services/web`. */
  readonly id: string;
}

export type Handler = (call: Call) => EngineResponse | Promise<EngineResponse>;

/** Somebody changed what a request was decided on while it was being written: it is to be decided anew. */
export class StaleView extends Error {
  override readonly name = "StaleView";
}

/** Writes all changes atomically. Throws `StaleView` or `permission-denied`. */
export async function write({ context, view, checkHost }: Call, ...changes: readonly SwarmChange[]): Promise<void> {
  for (const change of changes) checkMetadataSize(view, change);
  if (changes.some((change) => grantsHostPrivileges(view, change))) checkHost?.();
  const { conflicts } = await context.write(changes, { whole: true });
  if (conflicts.length > 0) throw new StaleView(conflicts.map(({ why }) => why).join());
}

/** The body of a request, read as Go reads it. `type` is Go's name, with its package. */
export function bodyOf<T>(call: Call, shape: Shape<T>): T {
  return warnedBodyOf(call, shape).value;
}

/** The same, with a warning for each member that has a value and no meaning: a slip of the pen, or news of a later version. */
export function warnedBodyOf<T>({ request }: Call, shape: Shape<T>): { readonly value: T; readonly warnings: readonly string[] } {
  if (request.body === undefined) throw badRequest("got EOF while reading request body");
  const { value, unknown } = readBody(shape, request.body as JsonValue);
  const warnings = unknown.slice(0, MAX_WARNINGS).map((path) => `Unknown field ${path} was ignored`);
  return { value, warnings: unknown.length > MAX_WARNINGS ? [...warnings, `${unknown.length - MAX_WARNINGS} more unknown fields were ignored`] : warnings };
}

export const answer = (status: number, body: unknown): EngineResponse => ({ status, body });
export const NO_CONTENT = answer(204, undefined);
export const EMPTY = answer(200, undefined);
