import { type IncomingHttpHeaders, type RequestOptions, request } from "node:http";

export interface Response {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

export interface Failure {
  readonly error: string;
}

export interface SendOptions
  extends Pick<RequestOptions, "host" | "port" | "socketPath" | "agent"> {
  readonly method: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>> | undefined;
  readonly body?: Buffer | undefined;
  /** Sends the body in two chunks, without a Content-Length. */
  readonly chunked?: boolean | undefined;
  readonly timeoutMs: number;
  /**
   * If true, the response is an endless stream, so the data received before the timeout is
   * returned.
   */
  readonly endless?: boolean;
}

/**
 * Sends one HTTP request. Network errors and timeouts are returned instead of thrown, so that the
 * test can report them as mismatches.
 */
export function send({
  body,
  chunked,
  timeoutMs,
  endless,
  ...options
}: SendOptions): Promise<Response | Failure> {
  const headers = { ...options.headers };
  const hasLength = Object.keys(headers).some((name) => name.toLowerCase() === "content-length");
  const needsLength = body !== undefined || !["GET", "HEAD", "OPTIONS"].includes(options.method);
  if (chunked) headers["Transfer-Encoding"] = "chunked";
  else if (needsLength && !hasLength) headers["Content-Length"] = String(body?.length ?? 0);

  return new Promise((resolve) => {
    let received: (() => Response) | undefined;
    const finish = (result: Response | Failure): void => {
      clearTimeout(timer);
      resolve(result);
    };
    const outgoing = request({ ...options, headers }, (incoming) => {
      const chunks: Buffer[] = [];
      const collect = (): Response => ({
        status: incoming.statusCode ?? 0,
        headers: incoming.headers,
        body: Buffer.concat(chunks),
      });
      received = collect;
      incoming.on("data", (chunk) => chunks.push(chunk));
      incoming.on("end", () => finish(collect()));
      incoming.on("error", (error) => finish({ error: error.message }));
    });
    const timer = setTimeout(() => {
      finish(
        endless && received !== undefined
          ? received()
          : { error: `no response within ${timeoutMs} ms` },
      );
      outgoing.destroy();
    }, timeoutMs);
    outgoing.on("error", (error) => finish({ error: error.message }));
    const split = chunked && body !== undefined ? body.length >> 1 : 0;
    if (split > 0) outgoing.write(body?.subarray(0, split));
    outgoing.end(body?.subarray(split));
  });
}
