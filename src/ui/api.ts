import { useEffect, useState } from "preact/hooks";
import { buildApiUrl, knownDatacenters, LOCAL_DATACENTER, parseRoute } from "./router.ts";
import { t } from "./text.ts";

const TOKEN = "token";

/** Returns this tab's ACL token. It is always sent in a header, never in a URL. */
export const getToken = (): string => sessionStorage.getItem(TOKEN) ?? "";
export function setToken(token: string): void {
  if (token === "") sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
}

/** An error response from the agent. */
export class ResponseError extends Error {
  override readonly name = "ResponseError";
  readonly status: number;
  readonly body: string;
  constructor(status: number, text: string) {
    super(parseErrorMessage(text) || t("answeredWith", { status: String(status) }));
    this.status = status;
    this.body = text;
  }
}

/**
 * Extracts the error message from a response body. Docker endpoints return a JSON object and all
 * others return plain text.
 */
function parseErrorMessage(text: string): string {
  try {
    const { message } = JSON.parse(text) as { readonly message?: unknown };
    return typeof message === "string" ? message : text.trim();
  } catch {
    return text.trim();
  }
}

export interface JsonResponse<T> {
  readonly value: T;
  readonly index: string;
}
interface RequestOptions {
  readonly method?: string;
  readonly body?: string | Uint8Array<ArrayBuffer>;
  readonly signal?: AbortSignal;
  /** Lets the request finish after the page has closed. */
  readonly keepalive?: boolean;
  readonly headers?: Readonly<Record<string, string>>;
}

/**
 * Sends a request with this tab's token. Rejects with `ResponseError`, or with the browser's own
 * error if the agent is unreachable.
 */
export async function sendRequest(
  path: string,
  { method = "GET", headers, ...options }: RequestOptions = {},
): Promise<Response> {
  const token = getToken();
  const response = await fetch(buildApiUrl(addDatacenter(path)), {
    method,
    headers: { ...(token === "" ? {} : { "X-Consul-Token": token }), ...headers },
    ...options,
  });
  // The autopilot health endpoint returns 429 with a valid body when a server is unhealthy.
  if (!response.ok && response.status !== 429)
    throw new ResponseError(response.status, await response.text());
  return response;
}

/** The endpoints that the agent forwards to the datacenter in their `dc` parameter. */
const FORWARDED_PATHS =
  /^v1\/(kv|session|catalog|health|status|acl|internal\/ui\/(node|list\/(services|nodes|keys)))\b/;

/**
 * Adds the `dc` parameter if the page's URL names a remote datacenter. Throws `ResponseError` if
 * the endpoint supports only the local datacenter.
 */
function addDatacenter(path: string): string {
  const { datacenter: name } = parseRoute(location);
  if (name === LOCAL_DATACENTER) return path;
  if (!FORWARDED_PATHS.test(path))
    throw new ResponseError(501, t("localDatacenterOnly", { local: LOCAL_DATACENTER, name }));
  return `${path}${path.includes("?") ? "&" : "?"}dc=${encodeURIComponent(name)}`;
}

/** Loads the names of the other datacenters if the page's URL may refer to one. */
export async function loadDatacenters(): Promise<void> {
  if (parseRoute(location).unknownDatacenter === undefined) return;
  const response = await fetchJson<string[]>("v1/catalog/datacenters").catch(() => undefined);
  for (const name of response?.value ?? []) knownDatacenters.add(name);
}

/** Fetches JSON from an endpoint. */
export async function fetchJson<T>(
  path: string,
  options: RequestOptions = {},
): Promise<JsonResponse<T>> {
  const response = await sendRequest(path, options);
  const body = await response.text();
  const text = path.startsWith("v1/kv") ? quoteFlags(body) : body;
  return {
    value: (text === "" ? undefined : JSON.parse(text)) as T,
    index: response.headers.get("X-Consul-Index") ?? "",
  };
}

/** Turns the flags of keys into strings, because a number would round their 64 bits. */
function quoteFlags(json: string): string {
  return json.replace(/"Flags":\s*(\d+)/g, '"Flags":"$1"');
}

/** Sends a write request with a JSON body and returns the decoded response. */
export async function sendJson<T>(
  method: "PUT" | "POST" | "DELETE",
  path: string,
  body?: unknown,
): Promise<T> {
  return (
    await fetchJson<T>(path, {
      method,
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    })
  ).value;
}

/**
 * Hook for running a write from a button. Returns the runner and the latest error message. A string
 * returned by `task` is treated as an error message.
 */
export function useMutation(): readonly [
  run: (task: () => Promise<string | undefined>) => void,
  error: string,
] {
  const [errorMessage, setErrorMessage] = useState("");
  const run = (task: () => Promise<string | undefined>): void => {
    task().then(
      (message) => setErrorMessage(message ?? ""),
      (error: unknown) =>
        setErrorMessage(
          error instanceof ResponseError ? error.message : t("notReachedNothingDone"),
        ),
    );
  };
  return [run, errorMessage];
}

/** Fetches a list, and again when `version` changes, so it needs no long-lived connection. */
export function useFetchedList<Row>(path: string, version: string): readonly Row[] {
  const [fetched, setFetched] = useState<{ path: string; rows: readonly Row[] }>();
  useEffect(() => {
    const stop = new AbortController();
    fetchJson<readonly Row[]>(path, { signal: stop.signal }).then(
      ({ value }) => setFetched({ path, rows: value }),
      () => undefined, // Ignore the error, because the page's main query reports it.
    );
    return () => stop.abort();
  }, [path, version]);
  return fetched?.path === path ? fetched.rows : [];
}
