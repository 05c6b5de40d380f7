import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { join } from "node:path";
import { parseJson } from "../../../../../src/lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonObject } from "../../../../../src/lib/util/json.ts";

interface Container {
  readonly labels: JsonObject;
  /**
   * Whether the container inherited its labels from its image, as happens after `docker commit`.
   */
  readonly inheritsLabels?: boolean;
  state: "created" | "running" | "exited";
  exitCode: number;
}

const EXIT_TIME = "2026-01-02T00:00:00Z";

/** A mock Docker Engine with in-memory containers. */
export class MockEngine implements AsyncDisposable {
  readonly containers = new Map<string, Container>();
  plugins: readonly JsonObject[] = [];
  volumes: readonly JsonObject[] = [];
  networks: readonly JsonObject[] = [];
  /** Inspect responses of standalone containers. */
  others: readonly JsonObject[] = [];
  /**
   * Method and path of each request, without version and query. Container names are replaced by
   * `*`.
   */
  readonly calls: string[] = [];
  /**
   * The engine delays its responses to create and start requests until this many requests of the
   * same kind have arrived.
   */
  together = 1;
  /** While true, the engine accepts connections but sends no responses or events. */
  isHung = false;
  /**
   * While true, the engine rejects every request except a ping, as an authorization plugin would.
   */
  isForbidden = false;
  /** The status with which the engine refuses every deletion, if it does. */
  deletionStatus: number | undefined;
  /** Whether the requested image is present. */
  hasImage = true;
  /** The health that every container reports. */
  health: JsonObject | undefined;
  isPaused = false;
  /** The listed images by tag, each with the number of removals that the engine still refuses. */
  readonly images = new Map<string, number>();
  pulls = 0;
  onPull: (response: ServerResponse) => void = (response) => {
    this.hasImage = true;
    response.end();
  };
  onExec: (response: ServerResponse) => void = (response) => void response.end();
  readonly url: string;
  readonly #held = new Map<string, (() => void)[]>();
  readonly #listeners = new Set<ServerResponse>();
  readonly #server = createServer((request, response) => void this.#handle(request, response));

  private constructor(path: string) {
    this.url = `unix://${path}`;
  }

  static async start(directory: string): Promise<MockEngine> {
    const path = join(directory, "engine.sock");
    const engine = new MockEngine(path);
    await engine.listen();
    return engine;
  }

  listen(): Promise<void> {
    return new Promise((resolve) => this.#server.listen(this.url.slice("unix://".length), resolve));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Stops serving. The containers remain. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.#server.closeAllConnections();
    await closed;
  }

  /** Simulates the exit of a container's process. */
  exit(name: string, exitCode: number): void {
    const container = this.containers.get(name);
    if (container?.state !== "running") return;
    Object.assign(container, { state: "exited", exitCode });
    const event = {
      Type: "container",
      Action: "die",
      Actor: { ID: name, Attributes: { ...container.labels, exitCode: String(exitCode) } },
      timeNano: this.calls.length,
    };
    this.emit(event);
  }

  emit(event: JsonObject): void {
    if (this.isHung) return;
    for (const listener of this.#listeners) listener.write(`${JSON.stringify(event)}\n`);
  }

  async #handle(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const url = new URL((request.url ?? "").replace(/^\/v[\d.]+/, ""), "http://engine");
    const chunks: Buffer[] = [];
    for await (const chunk of request as AsyncIterable<Buffer>) chunks.push(chunk);
    if (this.isHung) return;
    if (this.isForbidden && url.pathname !== "/_ping")
      return void response.writeHead(403).end('{"message":"access denied"}');
    if (url.pathname === "/images/create") {
      this.pulls++;
      return this.onPull(response);
    }
    // An agent without root uploads secrets and configs, so that the engine sets their owner.
    if (request.method === "PUT" && url.pathname.endsWith("/archive")) return void response.end();
    if (url.pathname.endsWith("/exec")) return void response.end('{"Id":"e"}');
    if (url.pathname === "/exec/e/start") return this.onExec(response);
    if (url.pathname === "/events") {
      response.writeHead(200).flushHeaders();
      this.#listeners.add(response);
      return;
    }
    const [action = ""] = /create$|start$/.exec(url.pathname) ?? [];
    if (action !== "") await this.#waitForBatch(action);
    const body = chunks.length === 0 ? {} : parseJson(Buffer.concat(chunks).toString());
    const [status, result] = this.#respond(
      request.method ?? "",
      url,
      isJsonObject(body) ? body : {},
    );
    response
      .writeHead(status, { "Api-Version": "1.41" })
      .end(result === undefined ? undefined : JSON.stringify(result));
  }

  #list(filters: string | null): readonly JsonObject[] {
    const { label = [] } = JSON.parse(filters ?? "{}") as { readonly label?: readonly string[] };
    const matches = (labels: JsonObject): boolean =>
      label
        .map((filter) => filter.split("="))
        .every(
          ([key = "", value]) => key in labels && (value === undefined || labels[key] === value),
        );
    const found = [...this.containers].filter(([, { labels }]) => matches(labels));
    return found.map(([name, { labels, state }]) => ({
      Id: name,
      ImageID: name,
      Names: [`/${name}`],
      Labels: labels,
      State: state,
    }));
  }

  #removeImage(tag: string): number {
    const refusals = this.images.get(tag) ?? 0;
    if (refusals > 0) this.images.set(tag, refusals - 1);
    else this.images.delete(tag);
    return refusals > 0 ? 409 : 200;
  }

  #waitForBatch(action: string): Promise<void> {
    const held = this.#held.get(action) ?? [];
    this.#held.set(action, held);
    return new Promise((resolve) => {
      held.push(resolve);
      if (held.length >= this.together) for (const go of held) go();
    });
  }

  #respond(
    method: string,
    { pathname, searchParams }: URL,
    body: JsonObject,
  ): readonly [status: number, body?: unknown] {
    const [, kind, target = "", action = ""] = pathname.split("/");
    if (method === "DELETE" && this.deletionStatus)
      return [this.deletionStatus, { message: "device is busy" }];
    if (kind === "networks")
      return [
        200,
        target === "" ? this.networks : this.networks.find(({ Name }) => Name === target),
      ];
    if (pathname === "/volumes" || pathname === "/system/df")
      return [200, { Volumes: this.volumes }];
    if (kind === "plugins") return [200, this.plugins];
    if (pathname === "/images/json") return [200, [{ RepoTags: [...this.images.keys()] }]];
    if (kind === "images" && method === "DELETE") return [this.#removeImage(target), {}];
    const committed = kind === "images" ? this.containers.get(target) : undefined;
    if (committed?.inheritsLabels === true) return [200, { Config: { Labels: committed.labels } }];
    if (kind === "images") return [this.hasImage ? 200 : 404, {}];
    if (kind !== "containers") return [200, {}];
    const name = searchParams.get("name") ?? target;
    this.calls.push(
      `${method} ${target === "create" || target === "json" ? target : `* ${action}`.trim()}`,
    );
    if (target === "json")
      return [200, [...this.#list(searchParams.get("filters")), ...this.others]];
    const other = this.others.find(({ Id }) => Id === target);
    if (other !== undefined) return [200, other];
    if (target === "create") {
      if (!this.hasImage) return [404, { message: `No such image: ${String(body["Image"])}` }];
      if (this.containers.has(name)) return [409, { message: "the name is in use" }];
      this.containers.set(name, {
        labels: isJsonObject(body["Labels"]) ? body["Labels"] : {},
        state: "created",
        exitCode: 0,
      });
      return [201, { Id: name }];
    }
    const container = this.containers.get(name);
    if (container === undefined) return [404, { message: `No such container: ${name}` }];
    if (method === "DELETE") this.containers.delete(name);
    if (action === "start") container.state = "running";
    if (action === "stop") this.exit(name, 143);
    if (action !== "json") return [204];
    const { state, exitCode } = container;
    const startedAt = state === "created" ? "0001-01-01T00:00:00Z" : "2026-01-01T00:00:00Z";
    return [
      200,
      {
        Id: name,
        State: {
          Running: state === "running",
          Paused: this.isPaused,
          StartedAt: startedAt,
          FinishedAt: EXIT_TIME,
          Pid: 1,
          ExitCode: exitCode,
          Health: this.health,
        },
      },
    ];
  }
}
