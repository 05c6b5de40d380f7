import type { Logger } from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";
import type { Authorizer } from "../../model/acl/index.ts";
import type { GoFieldDecoder } from "../../model/index.ts";
import type { PerClientLimiter } from "./connections/client-limits.ts";
import type { AgentAclService, HttpConfig, HttpOptions } from "./interfaces.ts";
import type { HttpApiRequest } from "./request.ts";
import type { RouteResponse } from "./responses/route-response.ts";
import type { WriteQueue } from "./write-queue.ts";

/** The dependencies available to route handlers. */
export type RouteContext = Pick<
  HttpOptions,
  "backend" | "agent" | "callers" | "cache" | "consumers" | "config" | "platform"
> & {
  readonly clientLimits: PerClientLimiter;
  readonly writes: WriteQueue;
  readonly access: AgentAclService;
  /**
   * The authorizer for the request's token. Set only for routes that the agent authorizes locally.
   */
  readonly authorizer: Authorizer;
  readonly log: Logger;
  /** All routes, for generating the OpenAPI document. */
  readonly routes: readonly Route[];
};

/**
 * The type of a parameter. A `presence` parameter is enabled when present. A read ignores its value,
 * as in Consul, but a write treats a false value as absent.
 */
export type RouteParameterKind = "text" | "integer" | "boolean" | "presence" | "duration";

/** A parameter that a route reads. */
export interface RouteParameter {
  readonly name: string;
  readonly in: "path" | "query" | "header";
  readonly kind: RouteParameterKind;
  readonly description: string;
  /** By default, a query parameter is optional, and only its first value counts. */
  readonly usage?: "required" | "repeatable" | undefined;
}

/** How a route consumes the request body. */
export type RequestBodyRule =
  /**
   * The body is buffered. An oversized body is rejected with 413 and the `tooLarge` message.
   * `announced` limits `Content-Length`, and `collected` limits a chunked body.
   */
  | {
      readonly kind: "collect";
      readonly type: "application/json" | "application/octet-stream";
      readonly description: string;
      /** The decoder of a JSON body, from which the HTTP reference lists its fields. */
      readonly decoder?: GoFieldDecoder<unknown> | undefined;
      readonly limit: (config: HttpConfig) => BodyLimits;
      readonly tooLarge: (size: number, limit: number) => string;
    }
  /** The route reads the body from `call.stream`. */
  | { readonly kind: "stream"; readonly description: string };

/** Describes each status code that a route can return. */
type ResponseDescriptions = Readonly<Record<number, string>>;

/**
 * An API route. Its handler parses the request, calls the backend and returns a response, without
 * accessing the socket.
 *
 * `path` is either exact or ends in `/*name`, which captures the rest of the path, possibly empty,
 * as the parameter `name`.
 */
export interface Route {
  readonly method: "GET" | "PUT" | "POST" | "DELETE" | "OPTIONS" | "*";
  readonly path: `/v1/${string}` | `/debug/${string}` | "/livez" | "/readyz";
  readonly description: string;
  readonly parameters: readonly RouteParameter[];
  /** Without a rule, the body is discarded. */
  readonly body?: RequestBodyRule | undefined;
  readonly responses: ResponseDescriptions;
  /**
   * Lets simple requests bypass Koa. The handler must not use Node's request or response, and must
   * stream nothing but large lists.
   */
  readonly allowsFastPath?: boolean;
  /** If set, failed and slow requests count toward the `api-degraded` problem under this name. */
  readonly requestKind?: string;
  /**
   * Whether the audit log records the requests that are not denied. By default, it records those
   * of every method but GET.
   */
  readonly isAudited?: boolean;
  /** Handles a request. A thrown `KvorumError` is converted to a response by `errors.ts`. */
  readonly handle: (call: HttpApiRequest, context: RouteContext) => MaybeAsync<RouteResponse>;
}

/** Declares a query parameter. */
export function queryParam(
  name: string,
  kind: RouteParameterKind,
  description: string,
  usage?: RouteParameter["usage"],
): RouteParameter {
  return { name, in: "query", kind, description, usage };
}

/** Declares the parameter at the end of a path. */
export function pathParam(name: string, description: string): RouteParameter {
  return { name, in: "path", kind: "text", description };
}

/**
 * Maximum body size in bytes: `announced` applies with a `Content-Length` header, and `collected`
 * without one.
 */
export interface BodyLimits {
  readonly announced: number;
  readonly collected: number;
}
