import type { TlsIdentity } from "../../lib/platform/dial/index.ts";
import type { LookupContext } from "./context.ts";
import { sendRequest } from "./http.ts";

interface SdkRequest {
  readonly method: string;
  readonly protocol: string;
  readonly hostname: string;
  readonly port?: number;
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export interface SdkRequestHandler {
  handle(request: SdkRequest): Promise<{ readonly response: object }>;
}

/** Sends the AWS SDK's requests for credentials with the lookup's proxy, CAs and deadline. */
export function createRequestHandler(
  identity: TlsIdentity,
  context: LookupContext,
): SdkRequestHandler {
  return {
    async handle({ method, protocol, hostname, port, path, query, headers, body = "" }) {
      const url = new URL(`${protocol}//${hostname}${port ? `:${port}` : ""}${path}`);
      url.search = new URLSearchParams(query).toString();
      const request = { method, url: url.href, headers: Object.entries(headers), identity };
      const { status, text } = await sendRequest({ ...request, body: Buffer.from(body) }, context);
      return { response: { statusCode: status, headers: {}, body: Buffer.from(text) } };
    },
  };
}
