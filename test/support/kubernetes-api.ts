import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";
import { text } from "node:stream/consumers";
import { connect, type TLSSocket } from "node:tls";
import { WebSocket } from "ws";
import type { RunningServer } from "../../src/daemon/roles/index.ts";
import { createCa, issueCertificate } from "../../src/lib/pki/index.ts";
import { type AuditRecord, createRealPlatform } from "../../src/lib/platform/index.ts";
import { getNestedField } from "../../src/lib/util/objects.ts";
import { Scope } from "../../src/lib/util/scope.ts";
import { KubernetesApiServer } from "../../src/workloads/api/kubernetes/index.ts";

const ADMIN_TOKEN = "admin-token";
export const CORE = "/api/v1/namespaces/default";
export const APPS = "/apis/apps/v1/namespaces/default";

export interface Reply {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly warnings: string;
  readonly body: unknown;
  /** Returns the value at a dotted path of the body. */
  at(path: string): unknown;
}

export interface WatchEvent {
  readonly type: string;
  readonly object: {
    readonly metadata: { readonly name?: string; readonly resourceVersion?: string };
    readonly code?: number;
  };
}

export function buildPodSpec(container: object = {}, spec: object = {}): object {
  return { containers: [{ name: "app", image: "busybox:1", ...container }], ...spec };
}

export function buildDeployment(name: string, podSpec = buildPodSpec(), spec: object = {}): object {
  const template = { metadata: { labels: { app: name } }, spec: podSpec };
  return {
    apiVersion: "apps/v1",
    kind: "Deployment",
    metadata: { name },
    spec: { selector: { matchLabels: { app: name } }, template, ...spec },
  };
}

/** The Kubernetes API of an in-process server, with a client for it. */
export class TestApi implements AsyncDisposable {
  token = ADMIN_TOKEN;
  readonly auditRecords: AuditRecord[] = [];
  readonly #scope = new Scope();
  #agent = new Agent();
  #host = "127.0.0.1";
  #port = 0;

  /** Creates a client for the Kubernetes API of an agent that is already running. */
  static connect(server: string, ca: string, token: string): TestApi {
    const api = new TestApi();
    const { hostname, port } = new URL(server);
    api.token = token;
    api.#host = hostname;
    api.#port = Number(port);
    api.#agent = new Agent({ ca, keepAlive: true });
    return api;
  }

  /** With `aclToken`, the API accepts ACL tokens instead of the administrator's. */
  static async start(
    node: RunningServer,
    aclToken?: string,
    backend = node.backend,
  ): Promise<TestApi> {
    const api = new TestApi();
    api.token = aclToken ?? ADMIN_TOKEN;
    const { clock, random, log } = createRealPlatform(api.#scope, {
      log: { level: "error", write: (line) => process.stderr.write(line) },
    });
    const server = new KubernetesApiServer({
      backend,
      clock,
      random,
      logger: log.logger,
      audit: (record) => api.auditRecords.push(record),
      getLocalRows: () => node.state.resources.rows,
      authority: await node.loadKubernetesAuthority(),
      getAdminToken: () => (aclToken === undefined ? ADMIN_TOKEN : undefined),
    });
    const ca = await createCa("test", clock.wall());
    const { certificate, key } = await issueCertificate(ca, {
      subject: { commonName: "test", unit: "test", organization: "test" },
      addresses: ["127.0.0.1"],
      now: clock.wall(),
      lifetimeMs: 3_600_000,
    });
    server.setCertificate(certificate, key);
    api.#port = await api.#scope.use(server).listen("127.0.0.1", 0);
    api.#agent = new Agent({ ca: ca.certificate, keepAlive: true });
    return api;
  }

  async send(method: string, path: string, body?: unknown, headers: object = {}): Promise<Reply> {
    const response = await this.#open(method, path, body, headers);
    const parsed: unknown = JSON.parse(await text(response));
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      warnings: response.headers.warning ?? "",
      body: parsed,
      at: (field) => getNestedField(parsed, field),
    };
  }

  async create(path: string, object: object): Promise<Reply> {
    const reply = await this.send("POST", path, object);
    assert.equal(reply.status, 201, String(reply.at("message")));
    return reply;
  }

  patch(path: string, patch: unknown, type = "merge-patch+json"): Promise<Reply> {
    return this.send("PATCH", path, patch, { "content-type": `application/${type}` });
  }

  /**
   * Starts a watch, and returns a function that reads the next event. Each event is formatted as
   * its type, followed by the object's name or the error's status code.
   */
  async watch(path: string, query: string): Promise<() => Promise<string>> {
    const next = await this.watchEvents(path, query);
    return async () => {
      const { type, object } = await next();
      return `${type} ${object.metadata.name ?? object.code ?? ""}`.trim();
    };
  }

  /** Starts a watch, and returns a function that reads the next event. */
  async watchEvents(path: string, query: string): Promise<() => Promise<WatchEvent>> {
    const response = await this.#open("GET", `${path}?watch=true&${query}`, undefined, {});
    const reader = createInterface({ input: response }).on("error", () => undefined);
    const lines = reader[Symbol.asyncIterator]();
    return async () => JSON.parse((await lines.next()).value);
  }

  openConnection(): TLSSocket {
    return connect({ host: this.#host, port: this.#port, ca: this.#agent.options.ca });
  }

  openWebSocket(
    path: string,
    protocols: string[],
    headers: object = { authorization: `Bearer ${this.token}` },
  ): WebSocket {
    const options = { agent: this.#agent, headers: { ...headers } };
    return new WebSocket(`wss://${this.#host}:${this.#port}${path}`, protocols, options);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#agent.destroy();
    await this.#scope[Symbol.asyncDispose]();
  }

  #open(method: string, path: string, body: unknown, extra: object): Promise<IncomingMessage> {
    const payload = typeof body === "string" ? body : (JSON.stringify(body) ?? "");
    const headers = {
      authorization: `Bearer ${this.token}`,
      "content-length": Buffer.byteLength(payload),
      ...extra,
    };
    const options = { host: this.#host, port: this.#port, agent: this.#agent };
    return new Promise((resolve, reject) =>
      request({ ...options, method, path, headers }, resolve)
        .on("error", reject)
        .end(payload),
    );
  }
}
