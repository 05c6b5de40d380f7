import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { get, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { Scope } from "../../src/lib/util/scope.ts";
import { findMissingNetworkRequirement, Network } from "../../test/support/network.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import { findCurrentProgram } from "../../test/support/programs.ts";
import { SERVER_CERT, SERVER_KEY } from "../../test/support/tls.ts";
import { until } from "../../test/support/until.ts";
import { alternate, type BenchContext } from "./contestants.ts";
import type { LoadJob, LoadResult } from "./load.ts";

const CONNECTIONS = 64;
/** HTTP/2 keeps as many requests in progress, on fewer connections. */
const HTTP2_STREAMS = 8;
/**
 * The warm-up is a number of requests rather than a duration, because Node.js optimizes code based
 * on call counts.
 */
const WARM_UP_REQUESTS = 20_000;
const PROTOCOLS = ["HTTP", "HTTPS", "HTTP/2"] as const;
type Protocol = (typeof PROTOCOLS)[number];

const REQUEST = [
  "GET /api/items?page=2 HTTP/1.1",
  "Host: localhost",
  "User-Agent: kvorum-bench",
  "Accept: application/json",
  "Accept-Encoding: gzip, deflate",
  "\r\n",
].join("\r\n");
const HTTP2_REQUEST = {
  ":path": "/api/items?page=2",
  ":authority": "localhost",
  "user-agent": "kvorum-bench",
  accept: "application/json",
  "accept-encoding": "gzip, deflate",
};

/**
 * A web server that responds with 1 KiB, and reports its port in a header. An interrupted benchmark
 * kills the agent, whose process tasks would outlive it, so the server exits once the process in its
 * argument is gone. The command line of a zombie is empty.
 */
const BACKEND_SCRIPT = `
  const agentFile = "/proc/" + process.argv[1] + "/cmdline";
  setInterval(() => fs.existsSync(agentFile) && fs.readFileSync(agentFile).length || process.exit(), 1000);
  const body = Buffer.alloc(1024, "x");
  const { PORT } = process.env;
  const headers = { "Content-Type": "text/plain", "Content-Length": body.length, "X-Port": PORT };
  http.createServer((_, response) => response.writeHead(200, headers).end(body)).listen(PORT);`;

interface ProxyUnderTest {
  /** Column in the results table. */
  readonly at: number;
  readonly process: RunningProgram;
  readonly ports: Readonly<Record<"HTTP" | "HTTPS", number>>;
}

/** The network namespace in which both proxies and the backend run. */
interface ProxyHost {
  readonly address: string;
  readonly directory: string;
  start(name: string, command: string, args: readonly string[]): RunningProgram;
}

/**
 * Compares the ingress proxy of a dev agent with Traefik. Both proxies forward the same keep-alive
 * requests to the same backend. Kvorum's CPU time is that of the agent and its proxy process.
 */
export async function benchIngress(bench: BenchContext): Promise<void> {
  const missing = findMissingNetworkRequirement();
  if (missing !== undefined) throw new Error(`The ingress section needs ${missing}`);
  await using scope = new Scope();
  const host = createHost(scope);
  const kvorum = await startKvorum(host, bench.contestants[0]?.program ?? "");
  const backendPort = await waitForBackend(host, kvorum);
  const proxies = [kvorum];
  const traefik = findCurrentProgram("traefik");
  if (traefik === undefined) console.error("Traefik is not measured: it is not installed");
  else proxies.push(await startTraefik(host, traefik, backendPort));

  for (const protocol of PROTOCOLS) {
    for (const proxy of proxies)
      for (let sent = 0; !bench.quick && sent < WARM_UP_REQUESTS; )
        sent += (await measure(bench, host, proxy, protocol)).count;
    await alternate(bench.rounds, proxies, async (proxy) => {
      const { perSecond, perCpuSecond, p99Ms } = await measure(bench, host, proxy, protocol);
      const { figures } = bench;
      const unit = protocol === "HTTP/2" ? "streams" : "connections";
      const label = `${protocol} requests, ${CONNECTIONS} ${unit}`;
      figures.add(proxy.at, label, "per second", "more", perSecond);
      figures.add(proxy.at, `${label}: p99 latency`, "ms", "less", p99Ms);
      figures.add(proxy.at, `${label}: efficiency`, "per CPU second", "more", perCpuSecond);
    });
  }
}

async function measure(
  { loader, seconds }: BenchContext,
  { address }: ProxyHost,
  proxy: ProxyUnderTest,
  protocol: Protocol,
): Promise<LoadResult & { readonly perCpuSecond: number }> {
  const isHttp2 = protocol === "HTTP/2";
  const job: LoadJob = {
    host: address,
    port: proxy.ports[isHttp2 ? "HTTPS" : protocol],
    useTls: protocol === "HTTPS",
    operation: isHttp2
      ? { http2: HTTP2_REQUEST, streams: HTTP2_STREAMS }
      : { requests: [Buffer.from(REQUEST).toString("base64")] },
    query: "",
    connections: isHttp2 ? CONNECTIONS / HTTP2_STREAMS : CONNECTIONS,
    seconds,
    valueBytes: 0,
    keys: 1,
  };
  const cpuBeforeMs = proxy.process.cpuTimeWithProxyMs();
  const result = await loader.run(job);
  if (result.errors > 0) throw new Error(`${result.errors} requests to port ${job.port} failed`);
  const cpuSeconds = (proxy.process.cpuTimeWithProxyMs() - cpuBeforeMs) / 1000;
  return { ...result, perCpuSecond: result.count / cpuSeconds };
}

function createHost(scope: Scope): ProxyHost {
  const directory = createTempDirectory("ingress");
  scope.defer(() => removeDirectory(directory));
  const [host] = scope.use(new Network(1)).hosts;
  if (host === undefined) throw new Error("The network has no host");
  const { address, namespace } = host;
  execFileSync("ip", ["-n", namespace, "route", "del", "default"]);
  const start: ProxyHost["start"] = (name, command, args) => {
    const logFile = join(directory, `${name}.log`);
    const program = new RunningProgram({ command, args, logFile, namespace });
    scope.defer(async () => void (await program.terminate()));
    return program;
  };
  return { address, directory, start };
}

/** Starts a dev agent, and the backend as a service with a route. */
async function startKvorum(host: ProxyHost, program: string): Promise<ProxyUnderTest> {
  const { address } = host;
  const flags = ["-dev", "-engine=none", `-bind=${address}`, `-client=${address}`];
  // The CLI runs in another network namespace, so the agent treats it as a remote caller.
  const admin = '-hcl=http_config { allow_admin_from = ["198.18.0.0/15"] }';
  const peers = `-hcl=serf_lan_allowed_cidrs = ["${address}/32"]`;
  const agent = host.start("kvorum", program, ["agent", ...flags, admin, peers]);
  const run = (args: readonly string[], input = ""): Buffer =>
    execFileSync(program, args, {
      input,
      stdio: "pipe",
      env: { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500` },
    });
  await until("the agent accepts a secret", () =>
    run(["secret", "create", "tls", "-"], SERVER_CERT + SERVER_KEY),
  );
  run([
    ...["service", "create", "--detach", "--name", "web"],
    ...["--label", "kvorum.route=localhost/api:80", "--label", "kvorum.route.tls=tls"],
    ...["process", process.execPath, "-e", BACKEND_SCRIPT, String(agent.pid)],
  ]);
  return { at: 0, process: agent, ports: { HTTP: 80, HTTPS: 443 } };
}

async function startTraefik(
  host: ProxyHost,
  program: string,
  backendPort: string,
): Promise<ProxyUnderTest> {
  const ports = { HTTP: 8080, HTTPS: 8443 };
  const router = { rule: "Host(`localhost`) && PathPrefix(`/api`)", service: "web" };
  const servers = [{ url: `http://${host.address}:${backendPort}` }];
  const config = {
    http: {
      routers: {
        http: { ...router, entryPoints: ["http"] },
        https: { ...router, entryPoints: ["https"], tls: {} },
      },
      services: { web: { loadBalancer: { servers } } },
    },
    tls: { certificates: [{ certFile: SERVER_CERT, keyFile: SERVER_KEY }] },
  };
  const file = join(host.directory, "traefik.yaml");
  writeFileSync(file, JSON.stringify(config));
  const traefik = host.start("traefik", program, [
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    `--entrypoints.http.address=:${ports.HTTP}`,
    `--entrypoints.https.address=:${ports.HTTPS}`,
    `--providers.file.filename=${file}`,
  ]);
  const proxy = { at: 1, process: traefik, ports };
  await waitForBackend(host, proxy);
  return proxy;
}

/** Waits until the backend responds through a proxy, and returns the backend's own port. */
function waitForBackend({ address }: ProxyHost, { ports }: ProxyUnderTest): Promise<string> {
  const options = { host: address, port: ports.HTTP, path: "/api", headers: { Host: "localhost" } };
  return until(`the backend responds through port ${ports.HTTP}`, async () => {
    const request = get({ ...options, agent: false });
    const [response] = (await once(request, "response")) as [IncomingMessage];
    return response.resume().headers["x-port"]?.toString();
  });
}
