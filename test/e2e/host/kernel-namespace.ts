// Runs in its own network namespace. Simulates a node whose kernel forwards connections and a
// second machine with tasks and clients, and prints the results as JSON.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readlinkSync } from "node:fs";
import { createServer } from "node:net";
import { createInterface } from "node:readline";
import { createRealPlatform } from "../../../src/lib/platform/index.ts";
import { Scope } from "../../../src/lib/util/scope.ts";
import type { ProxyBackend } from "../../../src/workloads/agent/network/proxy/balancer.ts";
import { KernelForwarder } from "../../../src/workloads/agent/network/proxy/kernel-forwarder.ts";
import type { KernelRoute } from "../../../src/workloads/agent/network/proxy/kernel-rules.ts";
import { ForwardingPathSelector } from "../../../src/workloads/agent/network/proxy/path-selector.ts";
import { until } from "../../support/until.ts";

/**
 * A script that simulates the second machine. It runs task servers that respond with their port and
 * the client's address. It also reads commands from stdin, runs a client for each and prints the
 * result. The `hold` command keeps a connection open until `release`.
 */
const MACHINE = `const net = require("node:net"), dgram = require("node:dgram");
for (const port of [81, 82]) {
  net.createServer((socket) => socket.resume().write(port + " " + socket.remoteAddress)).listen(port, "::");
  const udp = dgram.createSocket("udp4").on("message", (_, from) => udp.send(String(port), from.port, from.address)).bind(port);
}
const udp = dgram.createSocket("udp4").on("message", (bytes) => console.log(String(bytes)));
let held;
require("node:readline").createInterface(process.stdin).on("line", (line) => {
  const [verb, host] = line.split(" ");
  if (verb === "udp") return udp.send("?", 8080, host);
  if (verb === "release") return held.end(() => console.log("released"));
  const socket = net.connect(8080, host).on("error", (error) => console.log(error.code));
  socket.on("data", (bytes) => { console.log(String(bytes)); if (verb === "hold") held = socket; else socket.end(); });
});
console.log("up");`;

const run = (program: string, ...args: readonly string[]): string =>
  execFileSync(program, args, { encoding: "utf8", stdio: ["ignore", "pipe", "pipe"] });
/** Returns all iptables rules and user-defined chains. */
const rules = (): readonly string[] =>
  ["iptables-save", "ip6tables-save"].flatMap((program) =>
    run(program)
      .split("\n")
      .filter((line) => /^-A|^:\S+ - /.test(line)),
  );

const machine = spawn("unshare", ["--net", process.execPath, "-e", MACHINE], {
  stdio: ["pipe", "pipe", "inherit"],
});
const responses = createInterface(machine.stdout)[Symbol.asyncIterator]();
const runOnPeer = (...args: readonly string[]): string =>
  run("nsenter", "--net", "--target", String(machine.pid), ...args);
const platform = createRealPlatform(new Scope(), {
  log: { level: "warn", write: (line) => console.error(line) },
});
const options = { ...platform, logger: platform.log.logger };
const task = (port: number, host = "10.9.0.2"): ProxyBackend => ({
  taskId: `${host}:${port}`,
  host,
  port,
  isLocal: host === "10.9.0.1",
});
const route = (...backends: readonly ProxyBackend[]): KernelRoute => ({
  protocol: "tcp",
  port: 8080,
  backends,
  isLocal: false,
  drainMs: 60_000,
});

async function client(
  verb: "tcp" | "udp" | "hold" | "release",
  host = "10.9.0.1",
): Promise<string> {
  machine.stdin.write(`${verb} ${host}\n`);
  return String((await responses.next()).value);
}

async function clients(count: number, host?: string): Promise<readonly string[]> {
  const responses: string[] = [];
  while (responses.length < count) responses.push(await client("tcp", host));
  return responses;
}

async function connectMachines(): Promise<void> {
  run("ip", "link", "set", "lo", "up");
  await until(
    "the tasks have their own network namespace",
    () => readlinkSync(`/proc/${machine.pid}/ns/net`) !== readlinkSync("/proc/self/ns/net"),
  );
  run(
    "ip",
    "link",
    "add",
    "here",
    "type",
    "veth",
    "peer",
    "name",
    "there",
    "netns",
    String(machine.pid),
  );
  for (const [at, name, end] of [
    [run, "here", 1],
    [runOnPeer, "there", 2],
  ] as const) {
    at("sysctl", "-qw", `net.ipv6.conf.${name}.accept_dad=0`);
    at("ip", "addr", "add", `10.9.0.${end}/24`, "dev", name);
    at("ip", "addr", "add", `fd00:9::${end}/64`, "dev", name, "nodad");
    at("ip", "link", "set", name, "up");
  }
  run("sysctl", "-qw", "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
  // Mimic the rules with which the engine publishes a container port.
  run("iptables", "-t", "nat", "-N", "DOCKER");
  run(
    "iptables",
    "-t",
    "nat",
    "-A",
    "DOCKER",
    "!",
    "-i",
    "docker0",
    "-p",
    "tcp",
    "--dport",
    "49153",
    "-j",
    "DNAT",
    "--to-destination",
    "10.9.0.1:83",
  );
  await responses.next();
}

async function testRoundRobin(): Promise<unknown> {
  const both = ["10.9.0.2", "fd00:9::2"].flatMap((host) => [task(81, host), task(82, host)]);
  const killed = await KernelForwarder.open(options);
  await killed.update([route(...both)], { verify: false });
  const first = { four: await clients(4), six: await clients(4, "fd00:9::1") };
  // Simulate an agent that was killed, left its rules in place and then restarted.
  using next = await KernelForwarder.open(options);
  const meanwhile = await clients(1);
  await next.update([route(...both.slice(1))], { verify: false });
  return {
    versions: next.versions,
    ...first,
    meanwhile,
    after: await clients(2),
    calls: rules().filter((line) => line.includes("-j KVORUM-PUBLISH")).length,
  };
}

async function testBackendFailures(): Promise<Record<string, unknown>> {
  using kernel = await KernelForwarder.open(options);
  // the first backend refuses connections; the second is on a dead machine
  await kernel.update([route(task(80), task(80, "10.9.0.3"))], { verify: false });
  const waiting = client("hold");
  await until("the client tries the second backend", () =>
    run("conntrack", "-L").includes("src=10.9.0.3"),
  );
  await kernel.update(
    [route(task(81)), { ...route({ ...task(81), taskId: "udp" }), protocol: "udp" }],
    { verify: false },
  );
  const retried = await waiting;
  const udp = [await client("udp")];
  await kernel.update([route(task(82)), { ...route(task(82)), protocol: "udp" }], {
    verify: false,
  });
  await until("only one task is busy", () => kernel.busy.length <= 1);
  const { busy } = kernel;
  udp.push(await client("udp"));
  await client("release");
  await until("no task is busy", () => kernel.busy.length === 0);
  return { retried, udp, busy };
}

async function testAutomaticPath(): Promise<unknown> {
  await once(
    createServer((socket) => socket.end(`83 ${socket.remoteAddress}`)).listen(83, "10.9.0.1"),
    "listening",
  );
  await using choice = new ForwardingPathSelector({ ...options, path: "auto", keepRules: false });
  await choice.update((only) => (only === "local" ? [] : [route(task(81))]));
  const hadRules = rules().some((line) => line.includes("KVORUM"));
  await choice.update(() => [{ ...route(task(49153, "10.9.0.1")), isLocal: true }]);
  return { hadRules, answer: await client("tcp") };
}

try {
  await connectMachines();
  const before = rules();
  const seen = {
    turns: await testRoundRobin(),
    ...(await testBackendFailures()),
    automatic: await testAutomaticPath(),
  };
  console.log(
    JSON.stringify({
      ...seen,
      end: { answer: await client("tcp"), restored: rules().join() === before.join() },
    }),
  );
} finally {
  machine.kill("SIGKILL");
}
process.exit(0);
