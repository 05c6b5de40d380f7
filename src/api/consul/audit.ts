// Collects who made a request, what it changed and how it ended, for the audit log.
import { type AuditedObject, type AuditRecord, formatAddress } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { byteStringToUtf8 } from "../../lib/util/byte-string.ts";
import { getTaskAccessorId, getTokenTaskId, isTaskToken } from "../../model/key-access/index.ts";
import { redactUrlTokens } from "./redact.ts";
import type { AuditedResponse, HttpApiRequest, RequestAudit } from "./request.ts";
import type { Route, RouteContext } from "./route.ts";

const READ_METHODS = ["GET", "HEAD", "OPTIONS"];
/** Maximum number of objects in one record. It is the size of a bulk write's transaction. */
const MAX_AUDITED_OBJECTS = 500;
/** A secret, and the output of a check, which can contain anything that a program prints. */
const HIDDEN_PARAMETERS = ["token", "note"];

type Caller = Pick<AuditRecord, "accessorId" | "tokenName">;
const UNKNOWN_CALLER: Caller = { accessorId: "" };

class ApiRequestAudit implements RequestAudit {
  object: string | undefined;
  outcome: AuditRecord["outcome"];
  readonly #route: Route | undefined;
  readonly #call: HttpApiRequest;
  readonly #context: RouteContext;
  readonly #objects: AuditedObject[] = [];
  #omittedObjects = 0;
  #caller: Promise<Caller>;
  /** A socket forgets its peer when it closes. */
  readonly #from: string;

  constructor(route: Route | undefined, call: HttpApiRequest, context: RouteContext) {
    const { remoteAddress, remotePort } = call.source;
    this.#route = route;
    this.#call = call;
    this.#context = context;
    this.#from = remoteAddress === undefined ? "" : formatAddress(remoteAddress, remotePort);
    this.#caller = this.#identify(call.token);
  }

  add(objects: readonly AuditedObject[]): void {
    const kept = objects.slice(0, MAX_AUDITED_OBJECTS - this.#objects.length);
    this.#objects.push(...kept);
    this.#omittedObjects += objects.length - kept.length;
  }

  attributeTo(token: string): void {
    this.#caller = this.#identify(token);
  }

  async waitForCaller(): Promise<void> {
    await this.#caller;
  }

  finish({ status, body }: AuditedResponse): void {
    const call = this.#call;
    const { platform } = this.#context;
    const record = {
      method: call.method,
      // Only a token that the handler has found proves that the ID in the path is not a secret.
      path: redactUrlTokens(byteStringToUtf8(call.path), status < 400 && this.#objects.length > 0),
      query: listAuditedParameters(this.#route, call),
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
    void this.#caller.then((caller) => platform.audit?.({ ...record, ...caller, ...task }));
  }

  async #identify(token: string): Promise<Caller> {
    const { config, access } = this.#context;
    if (!config.accessControl) return UNKNOWN_CALLER;
    try {
      const { accessorId, tokenName } = await access.authorizer(token);
      return { accessorId, tokenName };
    } catch (error) {
      crashOnBug(error);
      return UNKNOWN_CALLER;
    }
  }
}

/** Begins the record of a request that is audited whatever its outcome. */
export function beginAudit(route: Route, call: HttpApiRequest, context: RouteContext): void {
  if (context.platform.audit === undefined) return;
  if (route.isAudited ?? !READ_METHODS.includes(call.method))
    call.audit = new ApiRequestAudit(route, call, context);
}

/** Writes the record of a request that `beginAudit` selected, or that was denied. */
export function finishAudit(
  route: Route | undefined,
  call: HttpApiRequest,
  response: AuditedResponse,
  context: RouteContext,
): void {
  if (context.platform.audit === undefined) return;
  if (response.status === 403) call.audit ??= new ApiRequestAudit(route, call, context);
  call.audit?.finish(response);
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
