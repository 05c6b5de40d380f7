/**
 * Starts a cluster of servers on this machine with one command and stops it with another.
 *
 *     npm run cluster -- up 3          Start three servers from cluster-configs/three.
 *     npm run cluster -- status        Show the running servers and the leader.
 *     npm run cluster -- down          Stop the servers and keep their data.
 *     npm run cluster -- down --wipe   Stop the servers and delete their data.
 *
 * The servers listen on 127.0.0.1, 127.0.0.2 and so on, and store their data in data/cluster.
 * Where only 127.0.0.1 exists, as on macOS, they share it, with the ports 8500, 8510 and so on.
 * `--net 127.0.7` selects other addresses, and `--state DIR` selects another directory.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { Client } from "../src/api/client/index.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../src/lib/util/json.ts";

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const MAX_SERVERS = 9;
const READY_MS = 30_000;
const STOP_MS = 15_000;
const LOG_TAIL_LINES = 10;
const DEFAULT_NET = "127.0.0";
const PORTS = {
  server: 8300,
  serf_lan: 8301,
  serf_wan: 8302,
  http: 8500,
  dns: 8600,
  kubernetes: 6443,
  kubelet: 10250,
} as const;
/** The distance between the ports of servers that share an address. */
const PORT_STEP = 10;
/** Cluster sizes that have example configurations. Other sizes get a generated equivalent. */
const CONFIG_DIRECTORIES: Readonly<Record<number, string>> = { 3: "three", 5: "five" };

interface Server {
  readonly name: string;
  readonly address: string;
  /** Added to each port. Set only if the servers share an address. */
  readonly portOffset?: number;
}

interface Member extends Server {
  readonly pid: number;
}

interface Options {
  readonly net: string;
  readonly state: string;
}

/** The servers that this command started, by PID. */
const children = new Map<number, ChildProcess>();

async function main(argv: readonly string[]): Promise<number> {
  const { words, options, wipe } = parse(argv);
  const [command, count = "3"] = words;
  if (command === "up") return up(Number(count), options);
  if (command === "down") return down(options, wipe);
  if (command === "status") return status(options);
  print(
    "Usage: npm run cluster -- up N | down [--wipe] | status   [--net 127.0.0] [--state data/cluster]",
  );
  return 1;
}

function parse(argv: readonly string[]): {
  readonly words: readonly string[];
  readonly options: Options;
  readonly wipe: boolean;
} {
  const words: string[] = [];
  let net = DEFAULT_NET;
  let state = join(ROOT, "data", "cluster");
  let wipe = false;
  for (let at = 0; at < argv.length; at++) {
    const word = argv[at] ?? "";
    if (word === "--net") net = argv[++at] ?? net;
    else if (word === "--state") state = argv[++at] ?? state;
    else if (word === "--wipe") wipe = true;
    else words.push(word);
  }
  return { words, options: { net, state }, wipe };
}

async function up(count: number, options: Options): Promise<number> {
  if (!Number.isInteger(count) || count < 1 || count > MAX_SERVERS) {
    print(`up takes a number of servers from 1 to ${MAX_SERVERS}`);
    return 1;
  }
  const running = read(options).filter((member) => isOurs(member));
  if (running.length > 0) {
    print(
      `A cluster runs already: ${running.map(({ name }) => name).join(", ")}. Stop it first: npm run cluster -- down`,
    );
    return 1;
  }
  const planned = await planServers(count, options);
  if (planned === undefined) {
    print(
      `This machine lacks addresses from ${options.net}.1 to ${options.net}.${count}. Omit --net, or add each of them, on macOS with: sudo ifconfig lo0 alias ${options.net}.1`,
    );
    return 1;
  }
  const taken = await takenAddress(planned);
  if (taken !== undefined) {
    print(
      `An agent runs already at http://${taken}. Stop it first, or use other addresses: npm run cluster -- up ${count} --net 127.0.7`,
    );
    return 1;
  }
  const members: Member[] = [];
  for (const server of planned) {
    members.push(startServer(server, planned, options));
    write(members, options);
  }
  try {
    await form(members);
  } catch (error) {
    print(error instanceof Error ? error.message : String(error));
    for (const member of members) if (!isOurs(member)) print(readLogTail(member, options));
    await down(options, false);
    return 1;
  }
  await status(options);
  const addresses = members.map((member) => formatAddress(member, "http"));
  print(
    `\nTry: bin/kvorum kv put -http-addr=${addresses.at(-1)} greeting hello\nLogs: ${options.state}/n*.log. Stop: npm run cluster -- down`,
  );
  return 0;
}

/** Assigns addresses and ports. Returns `undefined` if the addresses of `--net` do not exist. */
async function planServers(
  count: number,
  { net }: Options,
): Promise<readonly Server[] | undefined> {
  const planned = Array.from({ length: count }, (_, index) => ({
    name: `n${index + 1}`,
    address: `${net}.${index + 1}`,
  }));
  const exist = await Promise.all(planned.map(({ address }) => canListen(address)));
  if (!exist.includes(false)) return planned;
  if (net !== DEFAULT_NET) return undefined;
  return planned.map(({ name }, index) => ({
    name,
    address: `${net}.1`,
    portOffset: index * PORT_STEP,
  }));
}

function canListen(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const listener = createServer().once("error", () => resolve(false));
    listener.listen(0, host, () => listener.close(() => resolve(true)));
  });
}

function formatAddress({ address, portOffset = 0 }: Server, port: keyof typeof PORTS): string {
  return `${address}:${PORTS[port] + portOffset}`;
}

/**
 * Returns the first planned server address at which another agent is already running, if any. The
 * new servers would join that agent's cluster by mistake.
 */
async function takenAddress(planned: readonly Server[]): Promise<string | undefined> {
  for (const server of planned)
    if ((await tryGet(server, "/v1/status/leader")) !== undefined)
      return formatAddress(server, "http");
  return undefined;
}

function startServer(server: Server, planned: readonly Server[], { state }: Options): Member {
  const { name, address } = server;
  mkdirSync(join(state, name), { recursive: true });
  const log = openSync(logFile(server, state), "a");
  const args = [
    "agent",
    `-config-file=${configFile(server, planned.length, state)}`,
    `-data-dir=${join(state, name)}`,
    `-bind=${address}`,
    `-client=${address}`,
  ];
  for (const other of planned)
    if (other !== server) args.push(`-retry-join=${formatAddress(other, "serf_lan")}`);
  const child = spawn(join(ROOT, "bin", "kvorum"), args, {
    cwd: ROOT,
    detached: true,
    stdio: ["ignore", log, log],
  });
  child.unref();
  if (child.pid !== undefined) children.set(child.pid, child);
  return { ...server, pid: child.pid ?? -1 };
}

function logFile({ name }: Server, state: string): string {
  return join(state, `${name}.log`);
}

function readLogTail(server: Server, { state }: Options): string {
  const lines = readFileSync(logFile(server, state), "utf8").trimEnd().split("\n");
  return lines.slice(-LOG_TAIL_LINES).join("\n");
}

function configFile({ name, portOffset }: Server, count: number, state: string): string {
  const directory = CONFIG_DIRECTORIES[count];
  if (count === 1) return join(ROOT, "cluster-configs", "one.json");
  if (directory !== undefined && portOffset === undefined)
    return join(ROOT, "cluster-configs", directory, `${name}.json`);
  const path = join(state, `${name}.json`);
  const ports = Object.entries(PORTS).map(([key, port]) => [key, port + (portOffset ?? 0)]);
  writeFileSync(
    path,
    JSON.stringify({
      node_name: name,
      ports: Object.fromEntries(ports),
      server: true,
      bootstrap_expect: count,
      performance: { raft_multiplier: 1 },
      autopilot: { server_stabilization_time: "500ms" },
      ui: true,
    }),
  );
  return path;
}

/** Waits until the servers have formed a cluster and all of them vote. */
async function form(members: readonly Member[]): Promise<void> {
  for (const member of members) {
    await until(
      `${member.name} answers`,
      async () => (await tryGet(member, "/v1/status/leader")) !== undefined,
      member,
    );
  }
  await until("a leader", async () => findLeader(members));
  const leader = (await findLeader(members)) ?? members[0];
  if (leader === undefined) return;
  await until(
    "all servers vote",
    async () => (await servers(leader)).filter((server) => server.voter).length >= members.length,
  );
}

async function down(options: Options, wipe: boolean): Promise<number> {
  const members = read(options).filter((member) => isOurs(member));
  for (const { pid } of members) process.kill(pid, "SIGTERM");
  const deadline = performance.now() + STOP_MS;
  for (const member of members) {
    while (isOurs(member) && performance.now() < deadline) await sleep(50);
    if (isOurs(member)) process.kill(member.pid, "SIGKILL");
  }
  rmSync(stateFile(options), { force: true });
  if (wipe) rmSync(options.state, { recursive: true, force: true });
  print(
    members.length === 0
      ? "No server runs"
      : `Stopped ${members.map(({ name }) => name).join(", ")}${wipe ? " and removed their data" : ""}`,
  );
  return 0;
}

async function status(options: Options): Promise<number> {
  const members = read(options);
  if (members.length === 0) {
    print("No cluster was started here");
    return 1;
  }
  const leader = await findLeader(members);
  for (const member of members) {
    const state = !isOurs(member) ? "stopped" : member === leader ? "leader" : "running";
    print(`${member.name}  http://${formatAddress(member, "http")}  pid ${member.pid}  ${state}`);
  }
  return 0;
}

async function findLeader(members: readonly Member[]): Promise<Member | undefined> {
  for (const member of members) {
    const address = await tryGet(member, "/v1/status/leader");
    const found = members.find((one) => formatAddress(one, "server") === address);
    if (found !== undefined) return found;
  }
  return undefined;
}

async function servers(
  by: Member,
): Promise<readonly { readonly address: string; readonly voter: boolean }[]> {
  const response = await tryGet(by, "/v1/operator/raft/configuration");
  const list = isJsonObject(response) ? response["Servers"] : undefined;
  return isJsonArray(list)
    ? list
        .filter(isJsonObject)
        .map((server) => ({ address: String(server["Address"]), voter: server["Voter"] === true }))
    : [];
}

/** Returns the JSON response, or `undefined` if the request fails. */
async function tryGet(member: Server, path: string): Promise<JsonValue | undefined> {
  using client = createClient(member);
  try {
    return await client.json("GET", path, { timeoutMs: 2_000 });
  } catch {
    return undefined; // Not up yet, or no leader. The caller retries.
  }
}

function createClient(server: Server): Client {
  return new Client({ address: formatAddress(server, "http") });
}

async function until(what: string, holds: () => Promise<unknown>, member?: Member): Promise<void> {
  const deadline = performance.now() + READY_MS;
  while (!(await holds())) {
    if (member !== undefined && !isOurs(member))
      throw new Error(`${member.name} exited during startup; see its log`);
    if (performance.now() > deadline) throw new Error(`Gave up waiting: ${what}`);
    await sleep(50);
  }
}

/** Checks that the process is alive and is still our server, because PIDs are reused. */
function isOurs({ pid, name, address }: Member): boolean {
  // A starting server's command line is empty while the launcher calls exec.
  const child = children.get(pid);
  if (child !== undefined) return child.exitCode === null && child.signalCode === null;
  try {
    const commandLine = existsSync("/proc/self/cmdline")
      ? readFileSync(`/proc/${pid}/cmdline`, "utf8").replaceAll("\0", " ")
      : execFileSync("/bin/ps", ["-ww", "-o", "args=", "-p", String(pid)], { encoding: "utf8" });
    return commandLine.includes(`${name} -bind=${address} `);
  } catch {
    return false; // The process has exited.
  }
}

function stateFile({ state }: Options): string {
  return join(state, "cluster.json");
}

function read(options: Options): readonly Member[] {
  const path = stateFile(options);
  if (!existsSync(path)) return [];
  const list: unknown = JSON.parse(readFileSync(path, "utf8"));
  return Array.isArray(list) ? (list as readonly Member[]) : [];
}

function write(members: readonly Member[], options: Options): void {
  writeFileSync(stateFile(options), `${JSON.stringify(members, null, 2)}\n`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

process.exitCode = await main(process.argv.slice(2));
