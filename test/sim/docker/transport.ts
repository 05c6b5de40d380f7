import { Duplex } from "node:stream";
import { DockerApiError } from "../../../src/lib/docker-client/index.ts";
import type {
  EngineRequest,
  EngineResponse,
  EngineTransport,
  HijackedConnection,
} from "../../../src/lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimProcess } from "../engine/process.ts";
import { CONTAINER_ROUTES } from "./container-routes.ts";
import type { SimEngine } from "./engine.ts";
import { VOLUME_WORKER_IMAGE } from "./images.ts";
import { API_VERSION, RESOURCE_ROUTES } from "./resource-routes.ts";
import { type ResponseSink, StreamedResponse } from "./route.ts";

const ROUTES = Object.entries({ ...RESOURCE_ROUTES, ...CONTAINER_ROUTES }).map(
  ([route, handle]) => ({ pattern: new RegExp(`^${route.replace("*", "(.+)")}$`), handle }),
);
const MEAN_READ_MS = 2;
const MEAN_WRITE_MS = 40;

/**
 * Connects one process of an agent to its machine's engine. A request takes effect even if the
 * caller has aborted it or has crashed in the meantime.
 */
export class SimEngineTransport implements EngineTransport {
  readonly volumeWorkerImage = VOLUME_WORKER_IMAGE;
  readonly #engine: SimEngine;
  readonly #process: SimProcess;
  readonly #open = new Set<Exchange>();

  constructor(engine: SimEngine, process: SimProcess) {
    this.#engine = engine;
    this.#process = process;
    const resetAll = (): void => {
      for (const exchange of this.#open) exchange.reset("the connection was reset");
    };
    process.onKill(resetAll);
    process.onKill(
      engine.onEvent(({ type }) => {
        if (type === "daemon") resetAll();
      }),
    );
  }

  send(request: EngineRequest): Promise<Duplex & EngineResponse> {
    const { scheduler, bootId } = this.#engine;
    const { signal, method, path } = request;
    const exchange = new Exchange(this.#process);
    const abort = (): void => exchange.reset("the request was aborted");
    signal.addEventListener("abort", abort);
    this.#open.add(exchange);
    exchange.onClose(() => {
      this.#open.delete(exchange);
      signal.removeEventListener("abort", abort);
    });
    const serve = (): void => {
      if (!this.#engine.isUp || this.#engine.bootId !== bootId)
        exchange.reset("connection refused");
      else
        this.#dispatch(request).then(
          (result) => exchange.respond(result === undefined ? 204 : 200, result),
          (error: unknown) => {
            if (error instanceof DockerApiError)
              exchange.respond(error.status, { message: error.message });
            else scheduler.fail("simulated engine", `${method} ${path}: ${getErrorMessage(error)}`);
          },
        );
    };
    if (signal.aborted || !this.#process.alive) abort();
    else scheduler.scheduleGlobal(this.#pickLatencyMs(request), serve);
    return exchange.response;
  }

  async hijack(request: EngineRequest): Promise<HijackedConnection> {
    const connection = await this.send(request);
    const { statusCode = 0 } = connection;
    if (statusCode >= 400) throw new DockerApiError(statusCode, String(connection.read()));
    return { connection, first: Buffer.alloc(0) };
  }

  /** Requests overtake each other, except that the engine locks a container while it changes it. */
  #pickLatencyMs({ method, path }: EngineRequest): number {
    const { scheduler, random } = this.#engine;
    const workMs = random.exponential(method === "GET" ? MEAN_READ_MS : MEAN_WRITE_MS);
    const container = this.#engine.findContainer(/\/containers\/([^/?]+)/.exec(path)?.[1] ?? "");
    if (container === undefined) return workMs;
    container.lockedUntil = Math.max(container.lockedUntil, scheduler.now) + workMs;
    return container.lockedUntil - scheduler.now;
  }

  async #dispatch({ method, path, body }: EngineRequest): Promise<unknown> {
    const [pathname, search] = path.replace(/^\/v[\d.]+/, "").split("?");
    for (const { pattern, handle } of ROUTES) {
      const match = pattern.exec(`${method} ${pathname}`);
      if (match === null) continue;
      const target = decodeURIComponent(match[1] ?? "");
      return handle({ engine: this.#engine, target, query: new URLSearchParams(search), body });
    }
    throw new Error("this route is not simulated");
  }
}

/** One request's connection. The client sees each of the engine's steps as an I/O event. */
class Exchange implements ResponseSink {
  readonly response: Promise<Duplex & EngineResponse>;
  readonly #process: SimProcess;
  readonly #stream: Duplex;
  readonly #closeListeners: (() => void)[] = [];
  #resolve: (response: Duplex & EngineResponse) => void = () => undefined;
  #onInput: (bytes: Buffer) => void = () => undefined;
  #isClosed = false;

  constructor(process: SimProcess) {
    this.#process = process;
    this.#stream = new Duplex({
      allowHalfOpen: false,
      read: () => undefined,
      write: (bytes: Buffer, _encoding, done) => {
        if (!this.#isClosed) this.#onInput(bytes);
        done();
      },
    });
    this.#stream.on("close", () => this.#close());
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#stream.on("error", reject);
    });
  }

  respond(statusCode: number, result: unknown): void {
    if (this.#isClosed) return;
    const headers = { "api-version": API_VERSION };
    const response = Object.assign(this.#stream, { statusCode, headers });
    if (result instanceof StreamedResponse) {
      this.#deliver(() => this.#resolve(response));
      result.open(this);
      return;
    }
    if (result !== undefined)
      response.push(Buffer.isBuffer(result) ? result : JSON.stringify(result));
    response.push(null);
    this.#deliver(() => this.#resolve(response));
    this.#close();
  }

  write(bytes: Buffer): void {
    this.#deliver(() => this.#stream.push(bytes));
  }

  end(): void {
    this.#deliver(() => this.#stream.push(null));
    this.#close();
  }

  reset(reason: string): void {
    const error = new KvorumError("unavailable", `Cannot reach the Docker Engine: ${reason}`);
    this.#deliver(() => this.#stream.destroy(error));
    this.#close();
  }

  onInput(listener: (bytes: Buffer) => void): void {
    this.#onInput = listener;
  }

  onClose(listener: () => void): void {
    this.#closeListeners.push(listener);
  }

  #deliver(run: () => void): void {
    if (!this.#isClosed) this.#process.schedule(0, "io", run);
  }

  #close(): void {
    this.#isClosed = true;
    for (const listener of this.#closeListeners.splice(0)) listener();
  }
}
