import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Server, type Socket } from "node:net";
import {
  createRealPlatform,
  type MetricsReader,
} from "../../../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../../../src/lib/util/errors.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import type {
  PortConfig,
  RoutingTableUpdate,
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../../../src/model/workload/index.ts";
import { TrafficRouter } from "../../../../../../src/workloads/agent/network/proxy/index.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { TickingClock } from "../../../../../support/ticking-clock.ts";
import { until } from "../../../../../support/until.ts";

const WEB: PortConfig = { PublishedPort: 8080, TargetPort: 80, Protocol: "tcp" };

export interface PublishedServiceOptions {
  readonly published?: PortConfig;
  /** File in which the node saves its routing table. */
  readonly file?: string;
  readonly away?: boolean;
}

/**
 * Test fixture for a node's published port and its tasks. It uses real sockets and a fake leader.
 */
export class PublishedService implements AsyncDisposable {
  readonly scope = new Scope();
  readonly log: string[] = [];
  readonly traffic: TrafficRouter;
  readonly host: string;
  readonly #metrics: MetricsReader;
  /** The node's most recent request to the leader. */
  lastRequest: { readonly seen: string; readonly busy: readonly string[] } = { seen: "", busy: [] };
  /** Whether to simulate that no server is reachable. */
  away: boolean;
  #version = 0;
  #service: ServiceRoutingInfo;
  #notifyChange: () => void = () => undefined;

  private constructor(
    host: string,
    { published = WEB, file = "", away = false }: PublishedServiceOptions,
  ) {
    this.host = host;
    this.away = away;
    this.#service = {
      id: "s1",
      name: "web",
      labels: {},
      ports: [published],
      virtualIps: [],
      tasks: [],
    };
    const platform = createRealPlatform(this.scope, {
      log: { level: "debug", write: (line) => this.log.push(line) },
    });
    this.#metrics = platform.metricsView;
    const clock = new TickingClock();
    this.scope.use(clock.start());
    this.traffic = this.scope.use(
      new TrafficRouter({
        ...platform,
        clock,
        logger: platform.log.logger,
        file,
        hosts: [host],
        firewall: undefined,
      }),
    );
    this.scope.use(
      this.traffic.follow({ nodeId: "n1", changes: (request) => this.#changes(request) }),
    );
  }

  static async create({
    host,
    ...options
  }: PublishedServiceOptions & { readonly host?: string } = {}): Promise<PublishedService> {
    return new PublishedService(host ?? `${await freeLoopback()}.1`, options);
  }

  /** Sets the healthy tasks of the service. */
  setTasks(tasks: readonly Task[], change: Partial<ServiceRoutingInfo> = {}): void {
    this.#version += 1;
    this.#service = { ...this.#service, ...change, tasks: tasks.map((task) => task.info) };
    this.#notifyChange();
  }

  /** Sets the healthy tasks and waits until the node has applied them. */
  async setTasksAndWait(tasks: readonly Task[]): Promise<void> {
    this.setTasks(tasks);
    await until(
      "the node has applied the update",
      () => this.lastRequest.seen === String(this.#version),
    );
  }

  /** Returns the value of one of the service's metrics, such as `connections`. */
  async readMetric(metric: string): Promise<number> {
    const { text } = await this.#metrics.prometheus();
    return Number(
      new RegExp(`^consul_traffic_${metric}\\{service="web"\\} (\\d+)$`, "m").exec(text)?.[1],
    );
  }

  /** Waits until the published port is open and returns its number. */
  async open(): Promise<number> {
    const [{ PublishedPort: port = 0 } = {}] = this.#service.ports;
    await until("the port is open", () =>
      this.log.some((line) => line.includes(`Opened a published port: port=${port}/`)),
    );
    return port;
  }

  /** Starts a task that handles every connection with `serve`. */
  async task(id: string, serve: (socket: Socket) => void): Promise<Task> {
    const task = await Task.start(id, this.host, serve);
    this.scope.use(task);
    return task;
  }

  /** Sends the text and returns everything received until the connection closes. */
  async roundTrip(text: string, port = 8080): Promise<string> {
    const socket = connect({ host: this.host, port });
    socket.end(text);
    let response = "";
    socket.on("data", (bytes: Buffer) => {
      response += bytes.toString();
    });
    await once(socket, "close");
    return response;
  }

  async #changes(request: {
    readonly seen: string;
    readonly busy: readonly string[];
    readonly waitMs: number;
  }): Promise<RoutingTableUpdate> {
    this.lastRequest = request;
    if (this.away) throw new KvorumError("no-leader", "No server answers");
    if (request.seen === String(this.#version)) {
      await new Promise<void>((resolve) => {
        this.#notifyChange = resolve;
        setTimeout(resolve, request.waitMs).unref();
      });
    }
    const isNew = this.#version > 0 && request.seen !== String(this.#version);
    return {
      seen: String(this.#version),
      whole: request.seen === "",
      services: isNew ? [this.#service] : [],
      removed: [],
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.scope[Symbol.asyncDispose]();
  }
}

/** A fake task, implemented as an in-process TCP server. */
export class Task implements AsyncDisposable {
  readonly id: string;
  readonly sockets = new Set<Socket>();
  /** The task as the leader reports it. */
  info: TaskRoutingInfo;
  readonly #server: Server;

  private constructor(id: string, host: string, serve: (socket: Socket) => void) {
    this.id = id;
    this.info = {
      id,
      name: `web.1.${id}`,
      hostname: "",
      nodeId: "n1",
      host,
      networks: [],
      ports: [],
    };
    this.#server = createServer({ allowHalfOpen: true }, (socket) => {
      this.sockets.add(socket);
      socket.on("error", () => undefined);
      socket.once("close", () => this.sockets.delete(socket));
      serve(socket);
    });
  }

  static async start(id: string, host: string, serve: (socket: Socket) => void): Promise<Task> {
    const task = new Task(id, host, serve);
    task.#server.listen({ host, port: 0 });
    await once(task.#server, "listening");
    const { port } = task.#server.address() as AddressInfo;
    task.info = { ...task.info, ports: [{ PublishedPort: port, TargetPort: 80, Protocol: "tcp" }] };
    return task;
  }

  /** Resets all connections immediately, like a killed process. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.sockets) socket.resetAndDestroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
