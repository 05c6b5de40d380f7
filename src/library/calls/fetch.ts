import { combineSignals } from "../../lib/util/async/abort.ts";
import { BadRequestError } from "../../lib/util/errors.ts";
import type { HttpSender, HttpTarget } from "./http-sender.ts";
import {
  type CallContext,
  createCallSignal,
  type RetryOptions,
  runServiceCall,
} from "./service-call.ts";
import { StreamedBody } from "./streamed-body.ts";

export interface ServiceFetchOptions extends RequestInit, RetryOptions {
  /**
   * Whether the request can be sent again after a failure. Defaults to true for GET, HEAD, OPTIONS,
   * PUT and DELETE.
   */
  readonly idempotent?: boolean | undefined;
  /** Timeout for all attempts and the response's body. By default there is no timeout. */
  readonly timeoutMs?: number | undefined;
}

/** A hedged write could arrive after the call has returned, and undo a later write. */
const HEDGED_METHODS = ["GET", "HEAD"];
const IDEMPOTENT_METHODS = ["GET", "HEAD", "OPTIONS", "PUT", "DELETE"];
const UNAVAILABLE_STATUSES = [502, 503, 504];
const ABSOLUTE_URL = /^https?:\/\//i;

/** Sends a request to an instance, and to others where that is safe. */
export async function fetchFromService<I extends HttpTarget>(
  context: CallContext<I>,
  sender: HttpSender,
  path: string,
  options: ServiceFetchOptions,
): Promise<Response> {
  if (typeof path !== "string" || ABSOLUTE_URL.test(path))
    throw new BadRequestError(
      'A service\'s fetch takes a path such as "/users", not a URL or Request',
    );
  // Without the slash, the path could change the URL's host.
  const absolutePath = path.startsWith("/") ? path : `/${path}`;
  const method = options.method?.toUpperCase() ?? "GET";
  const isIdempotent = options.idempotent ?? IDEMPOTENT_METHODS.includes(method);
  // A failure to connect after a redirect would look as if the request had never been sent.
  const redirect = options.redirect ?? (isIdempotent ? "follow" : "manual");
  const stream = StreamedBody.from(options.body);
  const wantsHedging = HEDGED_METHODS.includes(method) || options.hedgeAfterMs !== undefined;
  const signal = createCallSignal(options);
  // A `Request` has its fields on its prototype, where a spread would miss them.
  const buildInit = (discarded: AbortSignal): RequestInit => ({
    ...options,
    ...(options instanceof Request && readRequestFields(options)),
    ...(stream && { body: stream.read() }),
    redirect,
    signal: signal ? combineSignals(signal, discarded) : discarded,
  });
  return runServiceCall(context, {
    options,
    signal,
    isHedged: wantsHedging && isIdempotent && stream === undefined,
    mayRepeat: ({ isUnsent }) => {
      if (stream !== undefined) return isUnsent && !stream.isUsed;
      return isIdempotent || (isUnsent && redirect !== "follow");
    },
    send: (instance, discarded) => sender.send(instance, absolutePath, () => buildInit(discarded)),
    // A network error has a cause, and an invalid argument has none.
    isFailure: (error) => Object(error).cause !== undefined,
    isRefusal: ({ status }) => UNAVAILABLE_STATUSES.includes(status),
    isServerError: ({ status }) => status >= 500,
  });
}

function readRequestFields({ method, headers, duplex }: Request): RequestInit {
  return { method, headers, duplex };
}
