// Runs one Traefik from a file, and another from the keys that `kv apply` makes of the same file.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { it } from "node:test";
import { promisify } from "node:util";
import { Scope } from "../../../src/lib/util/scope.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const run = promisify(execFile);

const CONFIG = `
http:
  routers:
    secure: {rule: 'PathPrefix("/secure")', service: one, tls: {}}
    api:
      rule: PathPrefix("/api") || PathPrefix("/v1")
      entryPoints: [web]
      middlewares: [strip, add]
      service: one
    pool: {rule: 'Path("/pool")', entryPoints: [web, other], service: two}
  middlewares:
    strip: {stripPrefix: {prefixes: [/api, /v1]}}
    add: {addPrefix: {prefix: /inner}}
  services:
    one: {loadBalancer: {servers: [{url: "http://127.0.0.1:9001"}]}}
    two:
      loadBalancer:
        servers:
          - url: http://127.0.0.1:9001
          - url: http://127.0.0.1:9002
`;
const BACKENDS = `for (const port of [9001, 9002])
  http.createServer(({ url }, response) => response.end(port + url + "\\n")).listen(port);`;
const NOT_FOUND = "404 page not found";
const PORTS = { file: { web: 8080, other: 8081 }, keys: { web: 8090, other: 8091 } };

/** A scheme, an entry point and a path, with the distinct responses to two such requests. */
const CASES = [
  ["https", "web", "/secure", "9001/secure"],
  ["http", "web", "/secure", NOT_FOUND],
  ["http", "web", "/api/a", "9001/inner/a"],
  ["http", "web", "/v1/a", "9001/inner/a"],
  ["https", "web", "/api/a", NOT_FOUND],
  ["http", "other", "/api/a", NOT_FOUND],
  ["http", "web", "/pool", "9001/pool,9002/pool"],
  ["http", "other", "/pool", "9001/pool,9002/pool"],
] as const;

async function requestTwice(url: string): Promise<string> {
  const { stdout } = await run("curl", ["-sSk", "--noproxy", "*", url, url]);
  return [...new Set(stdout.trim().split("\n"))].sort().join();
}

it("Traefik routes alike from a file and from its keys, also after an undo", async (t) => {
  const traefik = findCurrentProgram("traefik");
  const missing = findMissingNetworkRequirement();
  if (traefik === undefined || missing !== undefined) return cannotRun(t, missing ?? "traefik");
  await using scope = new Scope();
  const directory = createTempDirectory("traefik-keys");
  scope.defer(() => removeDirectory(directory));
  const { address, namespace } = scope.use(new Network(1)).hosts[0] ?? assert.fail("no host");
  execFileSync("ip", ["-n", namespace, "route", "del", "default"]);
  const start = (name: string, command: string, args: readonly string[]): void => {
    const logFile = join(directory, `${name}.log`);
    const program = new RunningProgram({ command, args, namespace, logFile });
    scope.defer(async () => void (await program.terminate()));
  };
  const startTraefik = (source: keyof typeof PORTS, provider: string): void =>
    start(source, traefik, [
      "--global.checknewversion=false",
      "--global.sendanonymoususage=false",
      `--entrypoints.web.address=:${PORTS[source].web}`,
      `--entrypoints.other.address=:${PORTS[source].other}`,
      provider,
    ]);
  const waitForSecureRoute = (source: keyof typeof PORTS, expected: string): Promise<unknown> =>
    until(
      `HTTPS from the ${source} gives ${expected}`,
      async () =>
        (await requestTwice(`https://${address}:${PORTS[source].web}/secure`)) === expected,
    );
  const assertRoutes = async (source: keyof typeof PORTS): Promise<void> => {
    await waitForSecureRoute(source, "9001/secure");
    for (const [scheme, entryPoint, path, expected] of CASES) {
      const url = `${scheme}://${address}:${PORTS[source][entryPoint]}${path}`;
      assert.equal(await requestTwice(url), expected, url);
    }
  };
  const env = { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500` };
  const kv = (...args: readonly string[]) => run(PROGRAM, ["kv", ...args], { env });

  const file = join(directory, "routes.yaml");
  writeFileSync(file, CONFIG);
  start("kvorum", PROGRAM, [
    "agent",
    "-dev",
    "-engine=none",
    `-bind=${address}`,
    `-client=${address}`,
  ]);
  start("backends", process.execPath, ["-e", BACKENDS]);
  const apply = ["apply", "-yes", "-prune", "-atomic", "-lists=numbered"];
  await until("the file is applied", () => kv(...apply, "-empty-mapping=true", "traefik/", file));
  startTraefik("file", `--providers.file.filename=${file}`);
  startTraefik("keys", `--providers.consul.endpoints=${address}:8500`);
  await assertRoutes("file");
  await assertRoutes("keys");

  await assert.rejects(kv(...apply, "traefik/", file), /secure\/tls" is an empty mapping/);
  await kv("delete", "traefik/http/routers/secure/tls");
  await waitForSecureRoute("keys", NOT_FOUND);
  await kv("undo", "-yes", "traefik/");
  await assertRoutes("keys");
});
