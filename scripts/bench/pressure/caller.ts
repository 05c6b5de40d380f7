import { once } from "node:events";
import { type IncomingMessage, request as requestHttp } from "node:http";
import { Agent, request as requestHttps } from "node:https";
import type { ServerProcess } from "../../../test/support/server-process.ts";

/** Longer bodies are counted and discarded. */
const MAX_KEPT_BYTES = 1 << 20;
const IDLE_TIMEOUT_MS = 300_000;

export interface CallResult {
  readonly status: number;
  /** The start of the body. */
  readonly text: string;
  readonly bytes: number;
}

interface KubernetesCredentials {
  readonly Server: string;
  readonly CertificateAuthority: string;
  readonly Token: string;
}

/** Calls one API of one server, without keeping large responses in memory. */
export class Caller {
  readonly #origin: string;
  readonly #token: string;
  readonly #tlsAgent: Agent | undefined;

  private constructor(origin: string, token: string, tlsAgent?: Agent) {
    this.#origin = origin;
    this.#token = token;
    this.#tlsAgent = tlsAgent;
  }

  static forHttpApi(server: ServerProcess): Caller {
    return new Caller(`http://${server.address}:8500`, server.api.token);
  }

  /** Turns on the server's Kubernetes API, and returns a caller for it. */
  static async forKubernetesApi(server: ServerProcess): Promise<Caller> {
    const credentials = (await server.api.json(
      "PUT",
      "/v1/kubernetes/credentials",
    )) as KubernetesCredentials;
    const agent = new Agent({ ca: credentials.CertificateAuthority, keepAlive: true });
    return new Caller(credentials.Server, credentials.Token, agent);
  }

  /** Sends a request, and rejects if the response is missing or incomplete. */
  async send(method: string, path: string, body?: object | string): Promise<CallResult> {
    const payload = typeof body === "object" ? JSON.stringify(body) : (body ?? "");
    const headers = {
      authorization: `Bearer ${this.#token}`,
      "content-type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
      "content-length": Buffer.byteLength(payload),
    };
    const options = { method, headers, timeout: IDLE_TIMEOUT_MS };
    const url = `${this.#origin}${path}`;
    const outgoing =
      this.#tlsAgent === undefined
        ? requestHttp(url, options)
        : requestHttps(url, { ...options, agent: this.#tlsAgent });
    outgoing.on("timeout", () => outgoing.destroy(new Error(`${method} ${path} timed out`)));
    const [response] = (await once(outgoing.end(payload), "response")) as [IncomingMessage];
    let text = "";
    let bytes = 0;
    for await (const chunk of response as AsyncIterable<Buffer>) {
      if (bytes < MAX_KEPT_BYTES) text += chunk.toString();
      bytes += chunk.length;
    }
    return { status: response.statusCode ?? 0, text, bytes };
  }

  /** Sends a request, and rejects unless it succeeds. */
  async require(method: string, path: string, body?: object | string): Promise<CallResult> {
    const result = await this.send(method, path, body);
    if (result.status >= 300)
      throw new Error(`${method} ${path}: ${result.status} ${result.text.slice(0, 500)}`);
    return result;
  }
}
