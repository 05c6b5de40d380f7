// The requests of the deployed setup, and the programs that send them.
import { execFile } from "node:child_process";
import { randomBytes, randomInt } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

export const APPLICATION_TOKEN = "00000000-0000-4000-8000-00000000bbbb";
/** The keys are `app/FOLDER/KEY`, with this many folders and this many keys in each. */
export const FOLDER_SIZE = 100;
export const SERVICES = 500;
export const HTTPS_PORT = 8501;
export const REGISTRATION = JSON.stringify({
  Name: "app",
  Check: { TTL: "1h", Status: "passing" },
});
export const VALUE = "x".repeat(100);

export interface Workload {
  readonly name: string;
  readonly kind: keyof typeof REQUESTS | "dns";
  readonly connections: number;
  /** Set if the requests go to the leader by HTTPS, instead of to the client agent. */
  readonly isDirect?: true;
}

/** In the order in which they run. The first one meets agents that have served almost nothing. */
export const WORKLOADS: readonly Workload[] = [
  { name: "Put, 64 connections", kind: "put", connections: 64 },
  { name: "Put, 1 connection", kind: "put", connections: 1 },
  { name: "Get, 64 connections", kind: "get", connections: 64 },
  { name: "Get, 1 connection", kind: "get", connections: 1 },
  { name: "Lists of 100 keys, mixed with puts", kind: "mixed", connections: 16 },
  { name: "Health of 500 services", kind: "health", connections: 16 },
  { name: "DNS SRV of 500 services", kind: "dns", connections: 16 },
];

/** Gets that share their connections with other requests, as an application's do. */
export const MIXED_WORKLOADS: readonly Workload[] = [
  { name: "Gets with 5% TTL updates", kind: "ttl", connections: 16 },
  { name: "Gets with 1% registrations", kind: "register", connections: 16 },
  {
    name: "Gets with 5% status requests, by HTTPS",
    kind: "status",
    connections: 16,
    isDirect: true,
  },
];

/** The get reads the key that the put has written. */
export const HEAVY_WORKLOADS: readonly Workload[] = [
  { name: "Put of 400 KB", kind: "largePut", connections: 4 },
  { name: "Get of 400 KB", kind: "largeGet", connections: 4 },
  { name: "Transaction of 64 sets", kind: "transaction", connections: 8 },
];

export const BUSY_NEIGHBOR: Workload = {
  name: "Busy neighbor",
  kind: "transaction",
  connections: 64,
};

/** A running system under test. */
export interface Target extends AsyncDisposable {
  /** Sends requests for this long, and returns their number. Rejects if any fails. */
  load(workload: Workload, seconds: number): Promise<number>;
  /** Returns the CPU time of all its processes. */
  cpuTimeMs(): number;
}

const PICK = `math.random(0, ${FOLDER_SIZE - 1})`;
const FOLDER = `"/v1/kv/app/" .. ${PICK} .. "/"`;
const PUT = `wrk.format("PUT", ${FOLDER} .. ${PICK}, nil, "${VALUE.slice(9)}" .. math.random(1e9))`;
const GET = `wrk.format("GET", ${FOLDER} .. ${PICK})`;
/** Each value is 99 bytes in base64, and ends in random digits so that the key changes. */
const TRANSACTION = `(function()
  local set = '{"KV":{"Verb":"set","Key":"app/%d/%d","Value":"${btoa(VALUE.slice(7))}%d"}}'
  local sets = {}
  for key = 1, 64 do sets[key] = set:format(${PICK}, key, math.random(1e7, 9e7)) end
  return "[" .. table.concat(sets, ",") .. "]"
end)()`;
const mixWithGets = (share: number, request: string): string =>
  `math.random() < ${share} and wrk.format(${request}) or ${GET}`;
/** Lua expressions for wrk. */
const REQUESTS = {
  put: PUT,
  get: GET,
  largePut: `wrk.format("PUT", "/v1/kv/app/large", nil, large .. math.random(1e9))`,
  largeGet: `wrk.format("GET", "/v1/kv/app/large")`,
  transaction: `wrk.format("PUT", "/v1/txn", nil, ${TRANSACTION})`,
  ttl: mixWithGets(0.05, `"PUT", "/v1/agent/check/pass/service:app", nil, ""`),
  register: mixWithGets(0.01, `"PUT", "/v1/agent/service/register", nil, '${REGISTRATION}'`),
  status: mixWithGets(0.05, `"GET", "/v1/status/leader"`),
  mixed: `math.random() < 0.5 and ${PUT} or wrk.format("GET", ${FOLDER} .. "?recurse")`,
  health: `wrk.format("GET", "/v1/health/service/s" .. math.random(0, ${SERVICES - 1}) .. "?passing")`,
};

export const runCommand = promisify(execFile);

/** Implements `Target.load` with wrk or dnsperf, which take little CPU time from the agents. */
export async function sendLoad(
  { host, directory }: { readonly host: string; readonly directory: string },
  { name, kind, connections, isDirect }: Workload,
  seconds: number,
): Promise<number> {
  const file = join(directory, "requests");
  const lines =
    kind === "dns"
      ? Array.from({ length: SERVICES }, (_, at) => `s${at}.service.consul SRV`)
      : [
          `math.randomseed(${randomInt(2 ** 30)})`,
          `wrk.headers["X-Consul-Token"] = "${APPLICATION_TOKEN}"`,
          // Random text, because LevelDB would compress a repeated character to almost nothing.
          kind === "largePut" ? `large = "${randomBytes(300_000).toString("base64")}"` : "",
          `function request() return ${REQUESTS[kind]} end`,
        ];
  writeFileSync(file, `${lines.join("\n")}\n`);
  const { stdout } = await (kind === "dns"
    ? runCommand("dnsperf", [
        `-s${host}`,
        "-p8600",
        `-d${file}`,
        `-l${seconds}`,
        `-q${connections}`,
      ])
    : runCommand("wrk", [
        "-t1",
        "--timeout=30",
        `-c${connections}`,
        `-d${seconds}`,
        `-s${file}`,
        isDirect ? `https://${host}:${HTTPS_PORT}` : `http://${host}:8500`,
      ]));
  const count = (kind === "dns" ? /NOERROR (\d+) \(100/ : /(\d+) requests in/).exec(stdout)?.[1];
  if (count === undefined || /Non-2xx|Socket errors/.test(stdout))
    throw new Error(`Requests failed in "${name}":\n${stdout}`);
  return Number(count);
}
