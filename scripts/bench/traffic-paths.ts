import { execFileSync } from "node:child_process";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Scope } from "../../src/lib/util/scope.ts";
import { freeLoopback } from "../../test/support/addresses.ts";
import { findMissingNetworkRequirement, Network } from "../../test/support/network.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import { until } from "../../test/support/until.ts";

/** Port that the load generator connects to. */
export const PORT = 8500;
export const BULK_PORT = 8501;
export const PARTS = fileURLToPath(new URL("./traffic-parts.ts", import.meta.url));
/** Same Node options as the agent uses. */
export const NODE_OPTIONS = ["--max-semi-space-size=4", "--import", "tsx"];
const HAPROXY = "/usr/sbin/haproxy";
const HOSTS = 5;

/** A network path from the client to the web server. */
export interface BenchPath {
  readonly name: string;
  readonly host: string;
  /** The proxy process, if any. */
  readonly between?: RunningProgram;
  /** The baseline path to compare against. */
  readonly baseline?: BenchPath | undefined;
}

interface Host {
  readonly address: string;
  readonly namespace?: string;
}

/**
 * Starts the web server and all paths to it, the direct path first. Each path gets its own network
 * namespace, or a loopback address if namespaces are unavailable.
 */
export async function startBenchPaths(scope: Scope): Promise<readonly BenchPath[]> {
  const directory = createTempDirectory("traffic");
  scope.defer(() => removeDirectory(directory));
  const missing = findMissingNetworkRequirement();
  const [server, agent, proxy, kernel, bare] =
    missing === undefined ? scope.use(new Network(HOSTS)).hosts : await loopbackHosts();
  if (!server || !agent || !proxy || !kernel || !bare) throw new Error(`Expected ${HOSTS} hosts`);
  const start = (
    { address, ...place }: Host,
    command: string,
    args: readonly string[],
  ): RunningProgram => {
    const program = new RunningProgram({
      command,
      args,
      logFile: join(directory, address),
      ...place,
    });
    scope.defer(() => program.kill());
    return program;
  };
  const part = (host: Host, kind: string) =>
    start(host, process.execPath, [...NODE_OPTIONS, PARTS, kind, host.address, server.address]);

  part(server, "serve");
  const paths: BenchPath[] = [{ name: "directly", host: server.address }];
  if (existsSync(HAPROXY)) {
    const file = join(directory, "haproxy.cfg");
    writeFileSync(file, haproxyConfig(proxy.address, server));
    paths.push({
      name: "through HAProxy",
      host: proxy.address,
      between: start(proxy, HAPROXY, ["-db", "-f", file]),
    });
  } else console.error("HAProxy is not measured: it is not installed");
  paths.push({
    name: "through the agent",
    host: agent.address,
    between: part(agent, "agent"),
    baseline: paths[1],
  });
  if (missing !== undefined) {
    console.error(`Skipping kernel forwarding, which requires ${missing}`);
    return paths;
  }

  // Enable reuse of TIME_WAIT ports for all connections, because the default covers only loopback.
  // Otherwise the proxies would spend most of their time searching for a free port.
  for (const host of [agent, proxy]) runOn(host, "echo 1 > /proc/sys/net/ipv4/tcp_tw_reuse");
  for (const host of [kernel, bare]) runOn(host, "echo 1 > /proc/sys/net/ipv4/ip_forward");
  runOn(
    bare,
    `iptables -w -t nat -A PREROUTING -p tcp --dport ${PORT}:${BULK_PORT} -j DNAT --to-destination ${server.address}`,
  );
  runOn(bare, "iptables -w -t nat -A POSTROUTING -j MASQUERADE");
  part(kernel, "kernel");
  await until(
    "the kernel has its rules",
    () => runOn(kernel, "iptables-save").match(/-j KVORUM-(PORT-|RETRY)/g)?.length === 3,
  );
  const baseline = { name: "through plain iptables rules", host: bare.address };
  return [
    ...paths,
    baseline,
    { name: "through kernel forwarding", host: kernel.address, baseline },
  ];
}

async function loopbackHosts(): Promise<readonly Host[]> {
  const net = await freeLoopback();
  return Array.from({ length: HOSTS }, (_, at) => ({ address: `${net}.${at + 1}` }));
}

function runOn({ namespace }: Host, script: string): string {
  return execFileSync("nsenter", [`--net=/run/netns/${namespace}`, "sh", "-c", script], {
    encoding: "utf8",
  });
}

function haproxyConfig(address: string, server: Host): string {
  const listen = (port: number): string => `listen port${port}
  bind ${address}:${port}
  server one ${server.address}:${port}
`;
  return `defaults
  mode tcp
  timeout connect 5s
  timeout client 1m
  timeout server 1m
${listen(PORT)}${listen(BULK_PORT)}`;
}
