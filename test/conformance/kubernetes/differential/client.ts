import { readFileSync } from "node:fs";
import { Agent, request } from "node:https";
import { text } from "node:stream/consumers";
import { parse } from "yaml";

export interface ApiRequest {
  readonly method: "GET" | "POST" | "PATCH" | "DELETE";
  readonly path: string;
  /** A JSON merge patch if the method is `PATCH`. */
  readonly body?: object;
}

/** A client for the first cluster and user of a kubeconfig. The user must have a token. */
export class KubeClient {
  readonly #server: string;
  readonly #token: string;
  readonly #agent: Agent;

  constructor(kubeconfig: string) {
    const { clusters, users } = parse(kubeconfig);
    const {
      server,
      "certificate-authority": file,
      "certificate-authority-data": data,
    } = clusters[0].cluster;
    this.#server = server;
    this.#token = users[0].user.token;
    this.#agent = new Agent({
      ca: file ? readFileSync(file) : Buffer.from(data, "base64"),
      keepAlive: true,
      timeout: 2000,
    });
  }

  send({ method, path, body }: ApiRequest): Promise<{ code: number; text: string }> {
    const payload = body === undefined ? "" : JSON.stringify(body);
    const headers = {
      Authorization: `Bearer ${this.#token}`,
      "Content-Type": method === "PATCH" ? "application/merge-patch+json" : "application/json",
      "Content-Length": Buffer.byteLength(payload),
    };
    return new Promise((resolve, reject) => {
      request(this.#server + path, { method, headers, agent: this.#agent }, (response) =>
        text(response).then((text) => resolve({ code: response.statusCode ?? 0, text }), reject),
      )
        .on("error", reject)
        .end(payload);
    });
  }
}
