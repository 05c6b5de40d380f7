import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type IncomingMessage, type RequestListener, request } from "node:http";
import { type AddressInfo, connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type AuditRecord, createRealPlatform } from "../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../../src/lib/util/scope.ts";
import type {
  ClusterEvent,
  EngineRequest,
  EngineResponse,
  TaskLogEvent,
} from "../../../../../src/model/workload/index.ts";
import {
  type LocalSwarmStatus,
  type SwarmNodeApi,
  startEngineApiServer,
} from "../../../../../src/workloads/api/docker/index.ts";

export interface TestResponse {
  readonly status: number;
  readonly headers: IncomingMessage["headers"];
  readonly text: string;
  /** The parsed body, or `undefined` if the body is not JSON. */
  readonly json: unknown;
}

/** A fake swarm that records requests and, by default, echoes their path. */
export class FakeSwarm implements SwarmNodeApi {
  local: LocalSwarmStatus = {
    state: "active",
    nodeId: "node1",
    nodeAddress: "10.0.0.1",
    manager: true,
    error: "",
    managers: [],
  };
  readonly asked: EngineRequest[] = [];
  /**
   * Maps each token to its level of host access. The empty string represents the agent's token. The
   * map is absent if ACLs are disabled.
   */
  tokens?: Readonly<Record<string, "deny" | "read" | "write">>;
  /** The token that this instance uses. */
  token = "";
  programmed?: NonNullable<SwarmNodeApi["programmed"]>;
  answers: (request: EngineRequest) => EngineResponse | Promise<EngineResponse> = ({ path }) => ({
    status: 200,
    body: { path },
  });

  withToken(token: string): SwarmNodeApi {
    return Object.assign(Object.create(this) as FakeSwarm, { token });
  }
  async identify() {
    return { accessorId: `accessor of ${this.token}`, tokenName: `name of ${this.token}` };
  }
  async checkHost(access: "read" | "write"): Promise<void> {
    const granted = this.tokens?.[this.token] ?? (this.tokens === undefined ? "write" : "deny");
    if (granted !== "write" && granted !== access)
      throw new KvorumError("permission-denied", "Permission denied", {
        detail: `host: ${access}, token ${this.token}`,
      });
  }
  state(): LocalSwarmStatus {
    return this.local;
  }
  async request(request: EngineRequest): Promise<EngineResponse> {
    this.asked.push(request);
    return this.answers(request);
  }
  readonly init = (request: EngineRequest): Promise<EngineResponse> => this.request(request);
  readonly join = this.init;
  readonly unlock = this.init;
  /** The task logs to return. */
  written: readonly TaskLogEvent[] = [];
  async *logs(): AsyncIterable<TaskLogEvent> {
    yield* this.written;
  }
  async index(_table: string, { minIndex }: { readonly minIndex: number }): Promise<number> {
    return minIndex + 1;
  }
  readonly #listeners = new Set<(event: ClusterEvent) => void>();
  emit(event: ClusterEvent): void {
    for (const listener of this.#listeners) listener(event);
  }
  onEvent(listener: (event: ClusterEvent) => void): void {
    this.#listeners.add(listener);
  }
  readonly leave = async ({ force }: { readonly force: boolean }): Promise<EngineResponse> => ({
    status: force ? 200 : 503,
    body: undefined,
  });
}

/** An Engine API server with a fake swarm, listening on a socket in a temporary directory. */
export class Door implements AsyncDisposable {
  readonly swarm = new FakeSwarm();
  /** The audit records written so far. */
  readonly audited: AuditRecord[] = [];
  readonly #scope = new Scope();
  readonly #directory: string;

  private constructor(directory: string) {
    this.#directory = directory;
    this.#scope.defer(() => rm(directory, { recursive: true, force: true }));
  }

  get socketPath(): string {
    return join(this.#directory, "api.sock");
  }

  /**
   * Starts the server. `engine` handles requests to the fake engine; omit it for a node without
   * one.
   */
  static async open(
    engine?: RequestListener,
    onUpgrade?: (request: IncomingMessage, socket: Socket, first: Buffer) => void,
  ): Promise<Door> {
    const fixture = new Door(await mkdtemp(join(tmpdir(), "kvorum-engine-")));
    const host = engine === undefined ? "" : await fixture.#engine(engine, onUpgrade);
    const platform = {
      ...createRealPlatform(fixture.#scope, { log: { level: "error", write: () => undefined } }),
      audit: (record: AuditRecord): void => void fixture.audited.push(record),
    };
    fixture.#scope.use(
      await startEngineApiServer({
        api: `unix://${fixture.socketPath}`,
        engine: host,
        port: fixture.swarm,
        platform,
      }),
    );
    return fixture;
  }

  async #engine(
    handler: RequestListener,
    onUpgrade?: (request: IncomingMessage, socket: Socket, first: Buffer) => void,
  ): Promise<string> {
    const server = createServer((requested, response) => {
      if (
        requested.url?.endsWith("/_ping") === true ||
        requested.url?.endsWith("/version") === true
      )
        response
          .setHeader("Api-Version", "1.41")
          .setHeader("Content-Type", "application/json")
          .end('{"ApiVersion":"1.41","MinAPIVersion":"1.12","Version":"20.10.5"}');
      else handler(requested, response);
    });
    if (onUpgrade !== undefined)
      server.on("upgrade", (requested, socket, first) =>
        onUpgrade(requested, socket as Socket, first),
      );
    await new Promise<void>((listening) => server.listen(0, "127.0.0.1", listening));
    this.#scope.defer(() => {
      server.closeAllConnections();
      server.close();
    });
    return `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  async send(
    method: string,
    path: string,
    {
      body,
      headers = {},
    }: { readonly body?: string; readonly headers?: Record<string, string> } = {},
  ): Promise<TestResponse> {
    const message = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ socketPath: this.socketPath, method, path, headers, agent: false }, resolve)
        .on("error", reject)
        .end(body);
    });
    const chunks: Buffer[] = [];
    for await (const chunk of message) chunks.push(chunk as Buffer);
    const text = Buffer.concat(chunks).toString("utf8");
    return {
      status: message.statusCode ?? 0,
      headers: message.headers,
      text,
      json: tryParseJson(text),
    };
  }

  /** Opens a raw connection to the server. */
  raw(): Socket {
    const socket = connect({ path: this.socketPath, allowHalfOpen: true });
    this.#scope.defer(() => void socket.destroy());
    return socket;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}

function tryParseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
