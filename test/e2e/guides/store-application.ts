// The application of docs/guides/store-production.md. It uses the agent on its machine through
// plain HTTP and DNS, and repeats a request only if its connection fails. Its argument is the path
// of its token's file. Its port serves the health check, and takes the commands of the test.
import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { hostname } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";

export interface ApplicationReport {
  /** The number of times that each activity has succeeded. */
  readonly successes: Record<string, number>;
  readonly failures: string[];
  /** The number of connections that were refused or broken. */
  connectionErrors: number;
}

const INTERVAL_MS = 100;
const REGISTRATION_INTERVAL_MS = 1_000;
const TIMEOUT_MS = 60_000;
const CONNECTION_ERRORS = new Set(["ECONNREFUSED", "ECONNRESET", "EPIPE", "UND_ERR_SOCKET"]);
const KEY_PATH = `/v1/kv/group1/${hostname()}`;

const tokenFile = process.argv[2] ?? assert.fail("Name the token's file");
const report: ApplicationReport = { successes: {}, failures: [], connectionErrors: 0 };
let isHealthy = true;

async function retryConnection<T>(request: () => Promise<T>): Promise<T> {
  for (const deadline = performance.now() + TIMEOUT_MS; ; await sleep(INTERVAL_MS)) {
    try {
      return await request();
    } catch (error) {
      const { code, cause } = error as { code?: string; cause?: { code?: string } };
      if (!CONNECTION_ERRORS.has(cause?.code ?? code ?? "") || performance.now() > deadline)
        throw error;
      report.connectionErrors++;
    }
  }
}

function call(method: string, path: string, body: string | null = null): Promise<string> {
  return retryConnection(async () => {
    const headers = { "X-Consul-Token": readFileSync(tokenFile, "utf8").trim() };
    const options = { method, headers, body, signal: AbortSignal.timeout(TIMEOUT_MS) };
    const response = await fetch(`http://127.0.0.1:8500${path}`, options);
    const text = await response.text();
    assert.equal(response.status, 200, `${method} ${path}: ${response.status} ${text}`);
    return text;
  });
}

async function register(id: string, port: number): Promise<void> {
  const check = { HTTP: "http://127.0.0.1:8080/health", Interval: "1s" };
  const service = { Name: "web", ID: id, Port: port, Check: check };
  await call("PUT", "/v1/agent/service/register", JSON.stringify(service));
}

async function writeAndRead(): Promise<void> {
  const value = `${performance.now()}`;
  assert.equal((await call("PUT", KEY_PATH, value)).trim(), "true");
  assert.equal(await call("GET", `${KEY_PATH}?raw`), value);
}

/** Rejects if the name has no address. */
function lookUp(): Promise<readonly string[]> {
  // A reused resolver adapts its timeout to earlier responses, and gives up during a short pause of
  // the machine. It needs several tries, because a stopping agent drops the queries that it has.
  const resolver = new Resolver({ timeout: 5_000, tries: 3 });
  resolver.setServers(["127.0.0.1:8600"]);
  return retryConnection(() => resolver.resolve4("web.service.consul"));
}

async function repeat(name: string, intervalMs: number, act: () => Promise<unknown>) {
  for (; ; await sleep(intervalMs)) {
    try {
      await act();
      report.successes[name] = (report.successes[name] ?? 0) + 1;
    } catch (error) {
      report.failures.push(`${new Date().toISOString()} ${name}: ${inspect(`${error}`)}`);
    }
  }
}

createServer(({ url }, response) => {
  if (url === "/fail" || url === "/recover") isHealthy = url === "/recover";
  if (url === "/look-up") void repeat("dns", INTERVAL_MS, lookUp);
  response.statusCode = url === "/health" && !isHealthy ? 503 : 200;
  response.end(url === "/report" ? JSON.stringify(report) : "");
}).listen(8080);

// The agent keeps this instance with the first token, even after that is revoked.
await register("web-once", 8081);
void repeat("registration", REGISTRATION_INTERVAL_MS, () => register("web-repeated", 8082));
void repeat("keys", INTERVAL_MS, writeAndRead);
