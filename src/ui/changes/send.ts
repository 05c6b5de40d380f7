// The only module that sends writes.
import { fetchJson, getErrorMessage, hasStatus, type JsonResponse, ResponseError } from "../api.ts";
import { t } from "../text.ts";
import { CHANGES, type ChangeDefinition, type ChangeKind } from "./table.ts";

/** The pauses before the repeats of a request that has an idempotency key. */
const REPEAT_DELAYS_MS = [300, 1_000, 3_000];
const KEYED_TIMEOUT_MS = 20_000;
/** Other requests get much longer, because the agent may stop halfway if the browser gives up. */
const UNKEYED_TIMEOUT_MS = 300_000;

type Headers = Readonly<Record<string, string>>;

/** A change may or may not have taken effect. */
export class UnknownOutcomeError extends Error {
  override readonly name = "UnknownOutcomeError";
  constructor(cause: unknown) {
    const reason = cause instanceof ResponseError ? cause.message : t("responseLost");
    super(t("outcomeUnknown", { reason }), { cause });
  }
}

/**
 * Makes a change at most once. `rest` follows the route of its kind. A `body` that is neither text
 * nor bytes is sent as JSON. `message` is the reason for a change of keys. Rejects with
 * `ResponseError` if the agent refuses the change, and with `UnknownOutcomeError` if it may have
 * taken effect.
 */
export async function sendChange<T>(
  kind: ChangeKind,
  rest = "",
  body?: string | object,
  message = "",
): Promise<JsonResponse<T>> {
  const { method, route, isKeyed }: ChangeDefinition = CHANGES[kind];
  const key = isKeyed ? await createIdempotencyKey() : undefined;
  const request = {
    method,
    headers: { ...key, ...encodeMessage(message.trim()) },
    ...(body !== undefined && { body: encode(body) }),
  };
  const send = (): Promise<JsonResponse<T>> => {
    const signal = AbortSignal.timeout(key ? KEYED_TIMEOUT_MS : UNKEYED_TIMEOUT_MS);
    return fetchJson<T>(route + rest, { ...request, signal });
  };
  try {
    return await send();
  } catch (error) {
    if (isRefusal(error)) throw error;
    if (key === undefined) throw new UnknownOutcomeError(error);
    return repeat(send, error);
  }
}

/** Repeats a request until its outcome is known. The servers answer a repeat from its receipt. */
async function repeat<T>(send: () => Promise<T>, firstError: unknown): Promise<T> {
  for (const delayMs of REPEAT_DELAYS_MS) {
    await new Promise((resolve) => setTimeout(resolve, delayMs));
    try {
      return await send();
    } catch (error) {
      // Any other refusal is about this attempt, and says nothing about the first one.
      if (hasStatus(error, 409)) throw error;
    }
  }
  throw new UnknownOutcomeError(firstError);
}

/** Reports whether an error is the outcome of a request. A proxy sends 502 to 504 for a lost one. */
function isRefusal(error: unknown): boolean {
  if (!(error instanceof ResponseError) || hasStatus(error, 502, 503, 504)) return false;
  return error.headers.get("X-Kvorum-Outcome") !== "unknown";
}

/** Returns the headers of a new key, or `undefined` if the agent would ignore them. */
async function createIdempotencyKey(): Promise<Headers | undefined> {
  let since: string;
  try {
    const signal = AbortSignal.timeout(KEYED_TIMEOUT_MS);
    since = (await fetchJson<{ Since: string }>("v1/status/idempotency", { signal })).value.Since;
  } catch (error) {
    // The agent's configuration may block this route.
    if (hasStatus(error, 403, 404)) return undefined;
    throw new Error(t("changeNotSent", { reason: getErrorMessage(error) }), { cause: error });
  }
  if (since === "") return undefined;
  // `crypto.randomUUID` exists only on HTTPS pages.
  const key = crypto.getRandomValues(new Uint32Array(4)).join("-");
  return { "Idempotency-Key": key, "Idempotency-Since": since };
}

function encodeMessage(message: string): Headers {
  if (message === "") return {};
  return { "X-Kvorum-Message": `UTF-8''${encodeURIComponent(message.toWellFormed())}` };
}

function encode(body: string | object): string | Uint8Array<ArrayBuffer> {
  if (body instanceof Uint8Array) return body as Uint8Array<ArrayBuffer>;
  return typeof body === "string" ? body : JSON.stringify(body);
}
