// Sends the same seeded requests through Traefik and a real agent to the same tasks, and compares
// what the task and the client see.
import assert from "node:assert/strict";
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { connect } from "node:http2";
import { request as requestTls } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { promisify } from "node:util";
import { Scope } from "../../../src/lib/util/scope.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement, Network } from "../../support/network.ts";
import { createSeededRandom } from "../../support/numbers.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { SERVER_CERT, SERVER_KEY } from "../../support/tls.ts";
import { until } from "../../support/until.ts";

const SEED = Number(process.env["KVORUM_TEST_SEED"] ?? 1);
const REQUESTS = 400;
const USERS = `ann:{SHA}${createHash("sha1").update("secret").digest("base64")}`;

interface Probe {
  readonly protocol: "http" | "https" | "h2c" | "h2";
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string | string[]>>;
  readonly body: string | undefined;
}

/** What the client and the task saw, by names such as `client.status` and `task.x-real-ip`. */
type Observation = Record<string, string | undefined>;

interface Difference {
  readonly reason: string;
  readonly field: RegExp;
  readonly when?: (probe: Probe, ours: Observation, theirs: Observation) => boolean;
}

const isRefused = (_: Probe, ours: Observation): boolean => ours["task.name"] === undefined;

/** Every deliberate difference from Traefik. */
const DIFFERENCES: readonly Difference[] = [
  {
    reason: "Each proxy words its own responses",
    field: /^client\.(body|content-|x-content-type)/,
    when: isRefused,
  },
  {
    reason: "Redirects keep the method, as in ingress-nginx",
    field: /^client\.status$/,
    when: (_, ours, theirs) => ours["client.status"] === "308" && theirs["client.status"] === "301",
  },
  {
    reason: "Kvorum does not tell tasks the node's name",
    field: /^task\.x-forwarded-server$/,
    when: (_, ours) => !("task.x-forwarded-server" in ours),
  },
  {
    reason: "A client could forge the Forwarded header",
    field: /^task\.forwarded$/,
    when: (_, ours) => !("task.forwarded" in ours),
  },
  {
    reason:
      "Kvorum matches equivalent paths alike, but keeps their spelling, which signed URLs need",
    field: /^(task\.url|client\.location)$/,
    when: ({ path }) => /\/\/|%61/.test(path),
  },
  {
    reason: "Traefik buffers a route with a body limit, whereas Kvorum streams it",
    field: /^(interim\.|(task|client)\.content-length$)/,
    when: (_, ours) => ours["task.name"] === "api",
  },
  {
    reason: "Kvorum keeps the task's headers in a 304 response",
    field: /^client\.content-type$/,
    when: (_, ours) => ours["client.status"] === "304",
  },
  {
    reason: "Kvorum never asks for compression on the client's behalf",
    field: /^task\.accept-encoding$/,
    when: ({ headers }) => !("accept-encoding" in headers),
  },
];

/** The services, with their route labels and the equivalent middlewares of Traefik. */
const SERVICES = {
  web: { path: "", labels: {}, middlewares: [] },
  admin: {
    path: "/admin",
    labels: { "basic-auth": "users", redirect: "false" },
    middlewares: [{ basicAuth: { users: [USERS], realm: "Restricted", removeHeader: true } }],
  },
  api: {
    path: "/api",
    labels: { rewrite: "/", "max-body": "1k" },
    middlewares: [
      { stripPrefix: { prefixes: ["/api"] } },
      { buffering: { maxRequestBodyBytes: 1024 } },
    ],
  },
  office: {
    path: "/office",
    labels: { allow: "192.0.2.0/24" },
    middlewares: [{ ipAllowList: { sourceRange: ["192.0.2.0/24"] } }],
  },
  rpc: {
    path: "/rpc",
    labels: { protocol: "h2c", redirect: "true" },
    middlewares: [{ redirectScheme: { scheme: "https", permanent: true } }],
  },
} as const;
type ServiceName = keyof typeof SERVICES;
const NAMES = Object.keys(SERVICES) as readonly ServiceName[];

/** Reports each request in a response header, and responds as the header X-Respond says. */
const TASK_SCRIPT = `
  const name = process.argv[1];
  const server = (name === "rpc" ? require("http2") : http).createServer(async (request, response) => {
    const body = await require("stream/consumers").text(request).catch(() => "");
    const { method, url, headers } = request;
    const seen = { ...headers, name, method, url, body: body.length, port: process.env.PORT };
    const respond = headers["x-respond"] ?? "200";
    if (respond === "hints") response.writeEarlyHints({ link: "</a.css>; rel=preload" });
    response.statusCode = Number(respond) || 200;
    response.setHeader("X-Seen", JSON.stringify(seen));
    response.setHeader("Content-Type", "text/plain");
    response.setHeader("Set-Cookie", ["a=1", "b=2"]);
    if (respond === "trailers") response.addTrailers({ "x-sum": "1" });
    if (respond === "trailers" || respond === "stream") response.write("first ");
    response.end("last");
  });
  server.listen(process.env.PORT);`;

function generateProbe(random: (below: number) => number): Probe {
  const pick = <T>(...choices: readonly T[]): T => choices[random(choices.length)] as T;
  const method = pick("GET", "GET", "HEAD", "POST", "PUT", "DELETE", "OPTIONS");
  const prefix = pick(
    "",
    "/admin",
    "/%61dmin",
    "//admin",
    "/x/../admin",
    "/administrator",
    "/api",
    "/api",
    "/office",
    "/./office",
    "/rpc",
    "/rpc",
  );
  const suffix = pick(
    "/",
    "/items",
    "/items/",
    "/a%20b",
    "/caf%C3%A9",
    "/a/../b",
    "/a//b",
    "/a%2Fb",
    "/.well-known/x",
    "/a;v=1",
    "",
  );
  const query = pick("", "", "?a=1&a=2", "?next=/../x%2F", "?q=a+b%20c");
  const body =
    method === "POST" || method === "PUT" ? "x".repeat(pick(0, 5, 1024, 1025, 70_000)) : undefined;
  const optional = Object.entries({
    "accept-encoding": "br",
    authorization: `Basic ${btoa(pick("ann:secret", "ann:secret", "ann:wrong", "bob:secret"))}`,
    cookie: "a=1; b=2",
    "x-twice": ["1", "2"],
    "x-empty": "",
    "x-respond": pick("204", "304", "404", "500", "stream", "hints", "trailers"),
    te: "trailers",
    [pick("x-forwarded-for", "x-real-ip", "x_real_ip", "forwarded")]: "192.0.2.1",
    [`x-forwarded-${pick("proto", "host", "port", "prefix", "uri", "server")}`]: "https",
    ...(body !== undefined && { "content-length": String(body.length) }),
  });
  const host = pick("localhost", "localhost", "localhost", "LocalHost", "localhost.", "other.test");
  const headers = { host, ...Object.fromEntries(optional.filter(() => random(2) === 0)) };
  const protocol = pick("http", "https", "h2c", "h2" as const);
  return { protocol, method, path: (prefix + suffix || "/") + query, headers, body };
}

interface Proxy {
  readonly address: string;
  readonly http: number;
  readonly https: number;
}

async function observe(proxy: Proxy, probe: Probe): Promise<Observation> {
  const { protocol, method, path, body, headers } = probe;
  const usesTls = protocol === "https" || protocol === "h2";
  const port = usesTls ? proxy.https : proxy.http;
  const tls = { rejectUnauthorized: false, servername: "localhost" };
  const seen: Observation = {};
  const record = (side: string, fields: object): void => {
    for (const [name, value] of Object.entries(fields))
      if (!/^(:|date$|connection$|keep-alive$|transfer-encoding$|x-seen$)/.test(name))
        seen[`${side}.${name}`] = String(value);
  };
  const recordHead = (status: unknown, fields: IncomingHttpHeaders): void => {
    record("client", { ...fields, status });
    record("task", JSON.parse(String(fields["x-seen"] ?? "{}")));
  };
  if (protocol === "http" || protocol === "https") {
    const options = { ...tls, host: proxy.address, port, method, path, headers, agent: false };
    // A proxy may close the connection while a refused body is still being sent.
    const outgoing = (usesTls ? requestTls : request)(options).on("error", () => undefined);
    outgoing.setHeader("Connection", "keep-alive");
    outgoing.on("information", (interim) => record("interim", interim.headers));
    if (body !== undefined) outgoing.write(body);
    const [response] = (await once(outgoing.end(), "response")) as [IncomingMessage];
    recordHead(response.statusCode, response.headers);
    record("client", { body: await text(response) });
    record("trailer", response.trailers);
    outgoing.destroy();
    return seen;
  }
  const session = connect(`${usesTls ? "https" : "http"}://${proxy.address}:${port}`, tls);
  const { host, ...rest } = headers;
  const fields = { ...rest, ":authority": host, ":method": method, ":path": path };
  const stream = session.request(fields, { endStream: body === undefined });
  stream.on("headers", (interim) => record("interim", interim));
  stream.on("trailers", (trailers) => record("trailer", trailers));
  if (body !== undefined) stream.end(body);
  const [response] = await once(stream, "response");
  recordHead(response[":status"], response);
  let content = "";
  await once(
    stream.on("data", (data) => (content += data)),
    "end",
  );
  record("client", { body: content });
  session.destroy();
  return seen;
}

function buildTraefikConfig(address: string, ports: ReadonlyMap<string, string>): object {
  const http = { routers: {}, middlewares: {}, services: {} };
  for (const name of NAMES) {
    const { path, middlewares } = SERVICES[name];
    const named = middlewares.map((middleware, at) => [`${name}-${at}`, middleware] as const);
    const rule = `Host(\`localhost\`)${path && ` && (Path(\`${path}\`) || PathPrefix(\`${path}/\`))`}`;
    const router = {
      rule,
      service: name,
      ...(named.length > 0 && { middlewares: named.map(([id]) => id) }),
    };
    const url = `${name === "rpc" ? "h2c" : "http"}://${address}:${ports.get(name)}`;
    Object.assign(http.routers, {
      [name]: { ...router, entryPoints: ["http"] },
      [`${name}-tls`]: { ...router, entryPoints: ["https"], tls: {} },
    });
    Object.assign(http.middlewares, Object.fromEntries(named));
    Object.assign(http.services, { [name]: { loadBalancer: { servers: [{ url }] } } });
  }
  return { http, tls: { certificates: [{ certFile: SERVER_CERT, keyFile: SERVER_KEY }] } };
}

/** Starts both proxies and the tasks in a network namespace without a route out. */
async function startProxies(
  scope: Scope,
  traefikProgram: string,
): Promise<readonly [Proxy, Proxy]> {
  const directory = createTempDirectory("traefik");
  scope.defer(() => removeDirectory(directory));
  const { address, namespace } = scope.use(new Network(1)).hosts[0] ?? assert.fail("no host");
  execFileSync("ip", ["-n", namespace, "route", "del", "default"]);
  const start = (name: string, command: string, args: readonly string[]): void => {
    const program = new RunningProgram({
      command,
      args,
      namespace,
      logFile: join(directory, `${name}.log`),
    });
    scope.defer(async () => void (await program.terminate()));
  };
  const env = { ...process.env, KVORUM_HTTP_ADDR: `${address}:8500` };
  const createSecret = (name: string, input: string): Buffer =>
    execFileSync(PROGRAM, ["secret", "create", name, "-"], { input, env, stdio: "pipe" });
  start("kvorum", PROGRAM, [
    "agent",
    "-dev",
    "-engine=none",
    `-bind=${address}`,
    `-client=${address}`,
    `-hcl=serf_lan_allowed_cidrs = ["${address}/32"]`,
    // The CLI runs in another network namespace, so the agent treats it as a remote caller.
    '-hcl=http_config { allow_admin_from = ["198.18.0.0/15"] }',
  ]);
  await until("the agent accepts a secret", () => createSecret("tls", SERVER_CERT + SERVER_KEY));
  createSecret("users", USERS);
  for (const name of NAMES) {
    const { path, labels } = SERVICES[name];
    const options = Object.entries({ tls: "tls", ...labels }).map(
      ([key, value]) => `--label=kvorum.route.${key}=${value}`,
    );
    const create = [
      "service",
      "create",
      "--detach",
      "--name",
      name,
      `--label=kvorum.route=localhost${path}:80`,
      ...options,
    ];
    await promisify(execFile)(
      PROGRAM,
      [...create, "process", process.execPath, "-e", TASK_SCRIPT, name],
      { env },
    );
  }
  const kvorum = { address, http: 80, https: 443 };
  const ports = new Map<string, string>();
  const authorization = `Basic ${btoa("ann:secret")}`;
  const findPort = (proxy: Proxy, name: ServiceName): Promise<string> =>
    until(`${name} responds through port ${proxy.https}`, async () => {
      const headers = { host: "localhost", authorization };
      const seen = await observe(proxy, {
        protocol: "https",
        method: "GET",
        path: `${SERVICES[name].path}/`,
        headers,
        body: undefined,
      });
      return seen["task.name"] === name ? seen["task.port"] : undefined;
    });
  // No client of this test may reach `office`, so Traefik does not need its port.
  for (const name of NAMES) ports.set(name, name === "office" ? "1" : await findPort(kvorum, name));
  const file = join(directory, "traefik.yaml");
  writeFileSync(file, JSON.stringify(buildTraefikConfig(address, ports)));
  const traefik = { address, http: 8080, https: 8443 };
  start("traefik", traefikProgram, [
    "--global.checknewversion=false",
    "--global.sendanonymoususage=false",
    `--entrypoints.http.address=:${traefik.http}`,
    `--entrypoints.https.address=:${traefik.https}`,
    `--providers.file.filename=${file}`,
  ]);
  await findPort(traefik, "web");
  return [kvorum, traefik];
}

it("treats requests as Traefik does, except for the listed differences", async (t) => {
  const program = findCurrentProgram("traefik");
  const missing = findMissingNetworkRequirement();
  if (program === undefined || missing !== undefined) return cannotRun(t, missing ?? "traefik");
  await using scope = new Scope();
  const [kvorum, traefik] = await startProxies(scope, program);
  const random = createSeededRandom(SEED);
  const unused = new Set(DIFFERENCES);
  /** The first example for each field that differs unexpectedly. */
  const unexpected = new Map<string, string>();
  for (let count = 0; count < REQUESTS; count++) {
    const probe = generateProbe(random);
    const [ours, theirs] = await Promise.all([observe(kvorum, probe), observe(traefik, probe)]);
    for (const name of Object.keys({ ...ours, ...theirs })) {
      if (ours[name] === theirs[name]) continue;
      const known = DIFFERENCES.find(
        ({ field, when }) => field.test(name) && (when?.(probe, ours, theirs) ?? true),
      );
      const example = JSON.stringify({ ...probe, body: probe.body?.length });
      if (known !== undefined) unused.delete(known);
      else if (!unexpected.has(name))
        unexpected.set(
          name,
          `${name} is ${ours[name]}, but ${theirs[name]} with Traefik: ${example}`,
        );
    }
  }
  assert.deepEqual([...unexpected.values()], [], `seed ${SEED}`);
  assert.deepEqual(
    [...unused].map(({ reason }) => reason),
    [],
    `seed ${SEED}`,
  );
});
