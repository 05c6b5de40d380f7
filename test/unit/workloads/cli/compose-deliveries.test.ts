import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { formatDeliveredImage } from "../../../../src/model/workload/index.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { type Exchange, kvorum, ScriptedAgent } from "../../cli/support.ts";

const directory = createTempDirectory("deliveries");
after(() => removeDirectory(directory));

const formatImage = (digit: string): string =>
  formatDeliveredImage("shop-app", { project: "shop", configDigest: digit.repeat(64) });
const [LOCAL, DEPLOYED] = [formatImage("2"), formatImage("3")];
const DEPLOYED_AT = Date.UTC(2025, 0, 2);

const createSpec = (Image: string): object => ({
  Name: "shop_app",
  Labels: { "com.docker.stack.namespace": "shop", "com.docker.stack.image": "shop-app" },
  Mode: { Replicated: { Replicas: 1 } },
  TaskTemplate: {
    ContainerSpec: { Image },
    ForceUpdate: 0,
    Namespace: "shop",
  },
  Owner: { FrontEnd: "compose", Kind: "project", Name: "shop" },
});
const service = {
  id: "s1",
  spec: createSpec(DEPLOYED),
  createdAt: 0,
  versions: [{ spec: createSpec(LOCAL), at: DEPLOYED_AT }],
};
const readProject = (...services: readonly object[]): Exchange => ({
  request: "GET /v1/workload/namespace/shop",
  answer: JSON.stringify({
    networks: [],
    secrets: [],
    configs: [],
    volumes: [],
    tasks: [],
    services,
  }),
});
const readCluster = (fields: object = {}): Exchange => ({
  request: "GET /v1/workload/cluster",
  answer: JSON.stringify({
    nodes: [{ id: "a" }, { id: "b" }],
    networks: [],
    localNodeId: "a",
    ...fields,
  }),
});
const APPLY = { request: "POST /v1/workload/apply", answer: '{"objects":[]}' };

interface Machine {
  /** When the local image was tagged. Without it, the engine has no image. */
  readonly taggedAt?: number;
  readonly buildStatus?: number;
}

/** Runs `compose up` for a built service, with a mock engine and a mock docker CLI. */
async function up(flags: readonly string[], machine: Machine, script: readonly Exchange[]) {
  const { taggedAt, buildStatus = 0 } = machine;
  const engine = createServer(({ url = "" }, response) => {
    const Metadata = { LastTagTime: new Date(taggedAt ?? 0).toISOString() };
    const body = { Id: `sha256:${"2".repeat(64)}`, Os: "linux", Architecture: "amd64", Metadata };
    const isMissing = url.includes("/images/") && taggedAt === undefined;
    response.writeHead(isMissing ? 404 : 200, { "Api-Version": "1.41" }).end(JSON.stringify(body));
  }).listen(0, "127.0.0.1");
  await once(engine, "listening");
  writeFileSync(join(directory, "docker"), `#!/bin/sh\nexit ${buildStatus}\n`, { mode: 0o755 });
  const file = join(directory, "compose.yaml");
  writeFileSync(file, "{ name: shop, services: { app: { build: . } } }");
  await using agent = await ScriptedAgent.start(script);
  const DOCKER_HOST = `tcp://127.0.0.1:${(engine.address() as AddressInfo).port}`;
  const env = { ...agent.env, DOCKER_HOST, PATH: directory };
  const outcome = await kvorum(["compose", "-f", file, "up", ...flags], { env });
  engine.close();
  assert.deepEqual(agent.pendingRequests, [], outcome.err);
  const applied = agent.requests.find(({ request }) => request === APPLY.request);
  const image = applied && JSON.parse(applied.body).services[0].TaskTemplate.ContainerSpec.Image;
  return { ...outcome, image };
}

describe("compose up, for a service that was built on another node", () => {
  const [older, newer] = [{ taggedAt: DEPLOYED_AT - 1 }, { taggedAt: DEPLOYED_AT + 1 }];
  for (const [title, flags, machine, image, warning] of [
    ["keeps it if the local build is older", [], older, DEPLOYED, /predates .* add --build/],
    ["keeps it if there is no local build", ["--no-build"], {}, DEPLOYED, /^$/],
    ["keeps it instead of building a missing image", [], { buildStatus: 3 }, DEPLOYED, /keeps the/],
    ["deploys a newer local build", [], newer, LOCAL, /^$/],
    ["deploys what --build returns from the cache", ["--build"], older, LOCAL, /^$/],
  ] as const)
    it(title, async () => {
      const script = [readProject(service), readCluster(), APPLY, APPLY];
      const outcome = await up(["--no-start", ...flags], machine, script);
      assert.match(outcome.err, warning);
      assert.deepEqual([outcome.code, outcome.image], [0, image]);
    });

  it("deploys nothing if the build fails", async () => {
    const script = [readProject(service), readCluster()];
    const { code, err, image } = await up(["--build"], { ...newer, buildStatus: 3 }, script);
    assert.deepEqual([code, image], [1, undefined]);
    assert.match(err, /docker build failed with status 3/);
  });
});

describe("compose up, after it has deployed a build", () => {
  it("waits for a second copy, and warns if there is none", async () => {
    const readCopies = (state: object) => readCluster({ deliveries: [{ name: LOCAL, ...state }] });
    const { code, err } = await up(["-d"], { taggedAt: 1 }, [
      ...[readProject(), readCluster(), APPLY, readProject(), readProject()],
      readCopies({ state: "copying" }),
      readCopies({ state: "failed", error: "disk full" }),
    ]);
    assert.equal(code, 0);
    assert.match(err, /^Warning: shop_app depends on one node .*: disk full\n$/);
  });
});

describe("a refused compose command", () => {
  const denial = {
    status: 403,
    headers: { "X-Kvorum-Missing-Permission": "host: write" },
    answer: "Permission denied",
  };

  it("names the permission that a deployment lacks", async () => {
    const script = [readProject(), readCluster(), { ...APPLY, ...denial }];
    const { err } = await up(["-d"], { taggedAt: 1 }, script);
    assert.match(err, /Permission denied \(missing host: write\)/);
  });

  it("names the reason why logs are unavailable", async () => {
    await using agent = await ScriptedAgent.start([
      readProject(service),
      { request: "GET /v1/workload/logs/s1", ...denial },
    ]);
    const { err } = await kvorum(["compose", "-p", "shop", "logs"], agent);
    assert.match(err, /logs of shop_app: .*Permission denied \(missing host: write\)/);
  });
});
