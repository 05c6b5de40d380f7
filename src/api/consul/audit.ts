// Collects who made a request, what it changed and how it ended, for the audit log.
import { type AuditedObject, type AuditRecord, formatAddress } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { runInBackground } from "../../lib/util/async/background.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { getTaskAccessorId, getTokenTaskId, isTaskToken } from "../../model/key-access/index.ts";
import { redactUrlTokens } from "./redact.ts";
import type { HttpApiRequest } from "./request.ts";
import type { RouteResponse } from "./responses/route-response.ts";
import type { Route, RouteContext } from "./route.ts";

const READ_METHODS = ["GET", "HEAD", "OPTIONS"];
/** Maximum number of objects in one record. It is the size of a bulk write's transaction. */
const MAX_AUDITED_OBJECTS = 500;
/** A secret, and the output of a check, which can contain anything that a program prints. */
const HIDDEN_PARAMETERS = ["token", "note"];

type Caller = Pick<AuditRecord, "accessorId" | "tokenName">;
const UNKNOWN_CALLER: Caller = { accessorId: "" };

/** The audit record of a request in progress. Its handler adds the objects that it changes. */
export class ApiRequestAudit {
  /** The name of the object of an Engine API request. */
  object: string | undefined;
  /** Set by a handler whose status is 200 although it skipped some or all of its writes. */
  outcome: AuditRecord["outcome"];
  readonly #call: HttpApiRequest;
  readonly #context: RouteContext;
  readonly #objects: AuditedObject[] = [];
  #omittedObjects = 0;
  #caller: Promise<Caller>;
  /** A socket forgets its peer when it closes. */
  readonly #from: string;

  constructor(call: HttpApiRequest, context: RouteContext) {
    const { remoteAddress, remotePort } = call.source;
    this.#call = call;
    this.#context = context;
    this.#from = remoteAddress === undefined ? "" : formatAddress(remoteAddress, remotePort);
    this.#caller = this.#identify(call.token);
  }

  /** Adds objects. They must contain no value and no secret. */
  add(objects: readonly AuditedObject[]): void {
    const kept = objects.slice(0, MAX_AUDITED_OBJECTS - this.#objects.length);
    this.#objects.push(...kept);
    this.#omittedObjects += objects.length - kept.length;
  }

  /** Attributes the request to a token other than its own, such as the one in its body. */
  attributeTo(token: string): void {
    this.#caller = this.#identify(token);
  }

  /** Waits until the token has been looked up. A handler calls this before it deletes the token. */
  async waitForCaller(): Promise<void> {
    await this.#caller;
  }

  /** Writes the record, once the caller is known. */
  finish(route: Route | undefined, { status, body }: AuditedResponse): void {
    const call = this.#call;
    const { platform, log } = this.#context;
    const record = {
      method: call.method,
      // Only a token that the handler has found proves that the ID in the path is not a secret.
      path: redactUrlTokens(byteStringToUtf8(call.path), status < 400 && this.#objects.length > 0),
      query: listAuditedParameters(route, call),
      object: this.object,
      objects: this.#objects,
      omittedObjects: this.#omittedObjects,
      from: this.#from,
      userAgent: call.header("user-agent"),
      host: call.header("host"),
      status,
      // The API answers `false` if the condition of a write has failed.
      outcome: body === "false" ? "not-applied" : this.outcome,
    } as const;
    // The agent cannot check the token of a task, but a server has if the request succeeded.
    const isTask = status < 400 && isTaskToken(call.token);
    const task = isTask ? { accessorId: getTaskAccessorId(getTokenTaskId(call.token)) } : {};
    runInBackground(
      this.#caller.then((caller) => platform.audit?.({ ...record, ...caller, ...task })),
      (error) => log.error("Failed to write an audit record", { error }),
    );
  }

  async #identify(token: string): Promise<Caller> {
    const { config, access } = this.#context;
    if (!config.accessControl) return UNKNOWN_CALLER;
    try {
      const { accessorId } = await access.authorizer(token);
      return { accessorId };
    } catch (error) {
      crashOnBug(error);
      return UNKNOWN_CALLER;
    }
  }
}

export type AuditedResponse = Pick<RouteResponse, "status" | "body">;

/** Begins the record of a request that is audited whatever its outcome. */
export function beginAudit(route: Route, call: HttpApiRequest, context: RouteContext): void {
  if (context.platform.audit === undefined) return;
  if (route.isAudited ?? !READ_METHODS.includes(call.method))
    call.audit = new ApiRequestAudit(call, context);
}

/** Writes the record of a request that `beginAudit` selected, or that was denied. */
export function finishAudit(
  route: Route | undefined,
  call: HttpApiRequest,
  response: AuditedResponse,
  context: RouteContext,
): void {
  if (context.platform.audit === undefined) return;
  if (response.status === 403) call.audit ??= new ApiRequestAudit(call, context);
  call.audit?.finish(route, response);
}

/** Returns the query parameters that the route declares. Any other could be a secret. */
function listAuditedParameters(
  route: Route | undefined,
  { query }: HttpApiRequest,
): Readonly<Record<string, string>> {
  const present = (route?.parameters ?? []).filter(
    ({ name, in: place }) =>
      place === "query" && !HIDDEN_PARAMETERS.includes(name) && query.has(name),
  );
  return Object.fromEntries(present.map(({ name }) => [name, query.all(name).join(",")]));
}
