// Helper process for the published-port benchmark. \n`serve HOST` runs a web server, plus a bulk
// download server on the next port. \n`agent HOST SERVER` and `kernel HOST SERVER` forward
// published ports to that server, through the agent's proxy or the kernel respectively. \n`know
// HOST` loads a routing table of 10,000 tasks and reports the cost.
import { createServer } from "node:net";
import { type PortForwardingMode, TrafficRouter } from "../../src/agent/network/proxy/index.ts";
import { createRealPlatform } from "../../src/lib/platform/index.ts";
import { Scope } from "../../src/lib/util/scope.ts";
import type { RoutingTableUpdate, ServiceRoutingInfo } from "../../src/model/workload/index.ts";
import { until } from "../../test/support/until.ts";

const PORT = 8500;
const BULK_PORT = 8501;
const SERVICES = 1_000;
const TASKS = 10;
const CHANGES = 500;
const RESPONSE = Buffer.from(
  "HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\n".padEnd(40 + 100, "x"),
);
const CHUNK = Buffer.alloc(256 * 1024, "x");
const [kind, host = "", server = ""] = process.argv.slice(2);

/** Cost of a routing table with 1,000 services and 10,000 tasks. */
export interface RoutingTableCost {
  readonly openMs: number;
  readonly megabytes: number;
  /** CPU time per routing update. */
  readonly changeMs: number;
}

if (kind === "serve") serve();
else if (kind === "agent" || kind === "kernel")
  await node(host, kind).tell({
    whole: true,
    services: [serviceAt(PORT, [server]), serviceAt(BULK_PORT, [server])],
    removed: [],
  });
else process.send?.(await measureRoutingTable());

function serve(): void {
  createServer({ noDelay: true }, (socket) => {
    socket.on("error", () => undefined);
    socket.on("data", () => socket.write(RESPONSE));
  }).listen({ host, port: PORT, backlog: 4096 });
  createServer((socket) => {
    socket.on("error", () => undefined);
    const send = (): void => {
      while (socket.write(CHUNK));
    };
    socket.on("drain", send);
    send();
  }).listen({ host, port: BULK_PORT });
}

/** Creates a node's traffic router and a fake leader that sends it updates. */
function node(
  address: string,
  path: PortForwardingMode,
): { tell(changes: Omit<RoutingTableUpdate, "seen">): Promise<void>; opened(): number } {
  let opened = 0;
  const write = (line: string): void => {
    if (line.includes("Opened a published port")) opened += 1;
  };
  const platform = createRealPlatform(new Scope(), { log: { level: "info", write } });
  const traffic = new TrafficRouter({
    ...platform,
    logger: platform.log.logger,
    file: "",
    hosts: [address],
    firewall: path === "agent" ? undefined : { path, allowedCidrs: [] },
  });
  let version = 0;
  let response: (changes: RoutingTableUpdate) => void = () => undefined;
  let requested: () => void = () => undefined;
  const question = (): Promise<void> =>
    new Promise((resolve) => {
      requested = resolve;
    });
  let next = question();
  const changes = (): Promise<RoutingTableUpdate> =>
    new Promise((resolve) => {
      response = resolve;
      requested();
    });
  traffic.follow({ nodeId: "n1", changes });
  return {
    opened: () => opened,
    /** Sends an update and waits until the node has applied it. */
    async tell(what) {
      await next;
      next = question();
      version += 1;
      response({ seen: String(version), ...what });
      await next;
    },
  };
}

function serviceAt(port: number, hosts: readonly string[]): ServiceRoutingInfo {
  const ports = [{ PublishedPort: port, TargetPort: port, Protocol: "tcp" }] as const;
  const tasks = hosts.map((at, slot) => ({
    id: `t${port}-${slot}`,
    name: `s${port}.${slot}`,
    hostname: "",
    nodeId: "n1",
    host: at,
    ports,
    networks: [],
  }));
  return { id: `s${port}`, name: `s${port}`, labels: {}, ports, virtualIps: [], tasks };
}

async function measureRoutingTable(): Promise<RoutingTableCost> {
  const { tell, opened } = node(host, "auto");
  const hosts = (first: number): readonly string[] =>
    Array.from({ length: TASKS }, (_, at) => `10.0.${first % 250}.${at + 1}`);
  const before = memory();
  const begun = performance.now();
  await tell({
    whole: true,
    services: Array.from({ length: SERVICES }, (_, at) => serviceAt(10_000 + at, hosts(at))),
    removed: [],
  });
  await until("all ports are open", () => opened() === SERVICES);
  const openMs = performance.now() - begun;
  const megabytes = (memory() - before) / 2 ** 20;
  const used = process.cpuUsage();
  for (let at = 0; at < CHANGES; at++)
    await tell({ whole: false, services: [serviceAt(10_000 + at, hosts(at + 1))], removed: [] });
  const { user, system } = process.cpuUsage(used);
  return { openMs, megabytes, changeMs: (user + system) / 1000 / CHANGES };
}

function memory(): number {
  globalThis.gc?.();
  return process.memoryUsage().rss;
}
