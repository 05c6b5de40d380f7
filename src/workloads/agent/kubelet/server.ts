import { once } from "node:events";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer, type Server } from "node:https";
import type { AddressInfo } from "node:net";
import type { Duplex } from "node:stream";
import type { CertificateKeyPair } from "../../../lib/pki/index.ts";
import { type Clock, paceHttpsHandshakes, streamPages } from "../../../lib/platform/index.ts";
import { crashOnBug } from "../../../lib/util/assert.ts";
import { METRIC_TEXT_CONTENT_TYPE } from "../../../lib/util/encoding/metric-text.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { collectPages } from "../../../lib/util/page-stream.ts";
import type { KubeletDecision, KubeletSubresource } from "../../../model/index.ts";
import { formatTime } from "../../../model/kubernetes/index.ts";
import { MAX_CONNECTIONS, MAX_PENDING_AUTHORIZATIONS, REQUEST_TIMEOUT_MS } from "./limits.ts";
import { formatCadvisorMetrics, formatKubeletMetrics, formatResourceMetrics } from "./metrics.ts";
import { type ContainerStats, groupByPod, type NodeStats } from "./stats.ts";

interface Route {
  readonly subresource: KubeletSubresource;
  readonly type: string;
  format(stats: NodeStats): Iterable<string>;
}

interface Reply {
  readonly status: number;
  readonly body: string;
  readonly type?: string;
}

const METRICS = { subresource: "metrics", type: METRIC_TEXT_CONTENT_TYPE } as const;
const ROUTES: ReadonlyMap<string, Route> = new Map<string, Route>([
  ["/metrics", { ...METRICS, format: formatKubeletMetrics }],
  ["/metrics/cadvisor", { ...METRICS, format: formatCadvisorMetrics }],
  ["/metrics/resource", { ...METRICS, format: formatResourceMetrics }],
  // Probes are not counted. Charts scrape this path, and would report a missing one as an outage.
  ["/metrics/probes", { ...METRICS, format: () => [] }],
  ["/stats/summary", { subresource: "stats", type: "application/json", format: formatSummary }],
  ["/healthz", { subresource: "proxy", type: "text/plain", format: () => ["ok"] }],
]);
const UNAUTHORIZED = { status: 401, body: "Unauthorized" };

export interface KubeletServerOptions {
  readonly clock: Clock;
  readonly identity: CertificateKeyPair;
  authorize(bearer: string, subresource: KubeletSubresource): Promise<KubeletDecision>;
  readStats(): Promise<NodeStats>;
}

/** The HTTPS listener on which a node serves the read-only part of the kubelet's API. */
export class KubeletServer implements AsyncDisposable {
  readonly #options: KubeletServerOptions;
  readonly #server: Server;
  readonly #sockets = new Set<Duplex>();
  #pendingAuthorizations = 0;

  constructor(options: KubeletServerOptions) {
    this.#options = options;
    const settings = {
      cert: options.identity.certificate,
      key: options.identity.key,
      // With an empty list, Node does not load the public root certificates.
      ca: [],
      handshakeTimeout: REQUEST_TIMEOUT_MS,
      requestTimeout: REQUEST_TIMEOUT_MS,
    };
    this.#server = createServer(settings, (req, res) => void this.#serve(req, res));
    paceHttpsHandshakes(this.#server, options.clock, REQUEST_TIMEOUT_MS);
    this.#server.maxConnections = MAX_CONNECTIONS;
    this.#server.on("connection", (socket: Duplex) => {
      this.#sockets.add(socket);
      socket.once("close", () => this.#sockets.delete(socket));
    });
  }

  /** Resolves with the bound port. The caller may try again after a failure. */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen(port, host), "listening");
    return (this.#server.address() as AddressInfo).port;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return new Promise((resolve) => {
      this.#server.close(() => resolve());
      for (const socket of this.#sockets) socket.destroy();
    });
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const reply = await this.#handle(request).catch((error: unknown): Reply => {
      crashOnBug(error);
      return { status: 503, body: getErrorMessage(error) };
    });
    response.writeHead(reply.status, { "Content-Type": reply.type ?? "text/plain" });
    response.end(reply.body);
  }

  async #handle({ url = "", method, headers }: IncomingMessage): Promise<Reply> {
    const { clock, authorize, readStats } = this.#options;
    const bearer = /^Bearer +(\S+)$/i.exec(headers.authorization ?? "")?.[1];
    if (bearer === undefined) return UNAUTHORIZED;
    const route = ROUTES.get(url.replace(/\/?(\?.*)?$/s, ""));
    if (route === undefined)
      return { status: 404, body: `This port serves only ${[...ROUTES.keys()].join(", ")}` };
    if (method !== "GET") return { status: 405, body: "Use GET" };
    if (this.#pendingAuthorizations >= MAX_PENDING_AUTHORIZATIONS)
      return { status: 429, body: "Too many requests are waiting for authorization" };
    this.#pendingAuthorizations++;
    const decision = await authorize(bearer, route.subresource).finally(
      () => this.#pendingAuthorizations--,
    );
    if (decision === "unauthenticated") return UNAUTHORIZED;
    if (decision === "forbidden")
      return { status: 403, body: `Forbidden: the token cannot get nodes/${route.subresource}` };
    const parts = await collectPages(streamPages(clock, route.format(await readStats())));
    return { status: 200, body: parts.join(""), type: route.type };
  }
}

interface Usage {
  readonly cpuSeconds: number;
  readonly cpuCores: number | undefined;
  readonly memoryBytes: number | undefined;
}

/** Yields the JSON of `/stats/summary`, with CPU and memory, and the node's disk space. */
function* formatSummary(stats: NodeStats): Generator<string> {
  const { host } = stats;
  const time = formatTime(stats.at);
  const describe = ({ cpuSeconds, cpuCores, memoryBytes }: Usage): object => ({
    cpu: {
      time,
      usageNanoCores: cpuCores && Math.round(cpuCores * 1e9),
      usageCoreNanoSeconds: Math.round(cpuSeconds * 1e9),
    },
    memory: { time, workingSetBytes: memoryBytes },
  });
  const fs = host.disk && {
    time,
    capacityBytes: host.disk.totalBytes,
    usedBytes: host.disk.usedBytes,
    availableBytes: host.disk.totalBytes - host.disk.usedBytes,
  };
  const node = { nodeName: stats.node, ...describe({ ...host, cpuCores: stats.cpuCores }), fs };
  const pods = [...groupByPod(stats.containers)].map(([{ name, namespace, uid }, members]) => ({
    podRef: { name, namespace, uid },
    containers: members.map((each) => ({
      name: each.name,
      startTime: each.startedAt && formatTime(each.startedAt),
      ...describe(each),
    })),
    ...describe(sumUsage(members)),
  }));
  yield JSON.stringify({ node, pods });
}

function sumUsage(containers: readonly ContainerStats[]): Usage {
  const sum = (field: keyof Usage): number =>
    containers.reduce((total, each) => total + (each[field] ?? 0), 0);
  const hasRates = containers.every(({ cpuCores }) => cpuCores !== undefined);
  return {
    cpuSeconds: sum("cpuSeconds"),
    cpuCores: hasRates ? sum("cpuCores") : undefined,
    memoryBytes: sum("memoryBytes"),
  };
}
