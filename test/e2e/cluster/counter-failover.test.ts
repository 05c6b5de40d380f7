import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { describe, it } from "node:test";
import type { Api, ApiResponse } from "../../support/api.ts";
import { Cluster } from "../../support/cluster.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const LEADER_FAILURES = Number(process.env["LEADER_FAILURES"] ?? 4);
const CALLERS = 64;
const TIMEOUT_MS = 60_000;

/** Callers that increment one key by check-and-set, and never repeat a request that failed. */
class CounterLoad implements AsyncDisposable {
  readonly failures: string[] = [];
  /** The number of `true` responses. */
  increments = 0;
  #isStopped = false;
  readonly #callers: readonly Promise<void>[];

  constructor(agents: readonly ServerProcess[]) {
    this.#callers = agents.flatMap(({ api }) =>
      Array.from({ length: CALLERS / agents.length }, () => this.#run(api)),
    );
  }

  async waitForProgress(): Promise<void> {
    const wanted = this.increments + 10;
    const isDecided = () => this.increments >= wanted || this.failures.length > 0;
    await until("the counter advances", isDecided, TIMEOUT_MS);
    assert.deepEqual(this.failures, []);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(this.#callers);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async #run(api: Api): Promise<void> {
    while (!this.#isStopped) {
      try {
        const read = await send(api, "GET", "raw");
        const next = String(Number(read.body.toString()) + 1);
        const written = await send(api, "PUT", `cas=${read.headers["x-consul-index"]}`, next);
        if (written.body.toString().trim() === "true") this.increments += 1;
      } catch (error) {
        this.failures.push(String(error));
        return;
      }
    }
  }
}

async function send(api: Api, method: string, query: string, body = ""): Promise<ApiResponse> {
  const response = await api.request(method, `/v1/kv/counter?${query}`, {
    body,
    timeoutMs: TIMEOUT_MS,
  });
  if (response.status !== 200) throw new Error(`${method}: ${response.status} ${response.body}`);
  return response;
}

function startClientAgent({ servers }: Cluster, number: number): ServerProcess & AsyncDisposable {
  const { executable, address, directory } = servers[0] ?? assert.fail();
  const agent = new ServerProcess({
    program: executable,
    name: `c${number}`,
    address: address.replace(/\d+$/, String(servers.length + number)),
    directory: join(dirname(directory), `c${number}`),
    config: { server: false, retry_join: servers.map((server) => server.address) },
  });
  agent.start();
  return Object.assign(agent, { [Symbol.asyncDispose]: () => agent.kill() });
}

describe("a check-and-set counter", { timeout: (LEADER_FAILURES + 3) * TIMEOUT_MS }, () => {
  it("equals the number of true responses, and no request fails, while leaders crash and freeze", async (t) => {
    // The guarantee is about the default election timeout.
    await using cluster = await Cluster.form({ servers: 3, config: { performance: {} } });
    await using first = startClientAgent(cluster, 1);
    await using second = startClientAgent(cluster, 2);
    for (const agent of [first, second]) {
      await agent.waitForHttp();
      await agent.api.put("counter", "0");
    }

    await using load = new CounterLoad([first, second]);
    for (let failure = 0; failure < LEADER_FAILURES; failure++) {
      await load.waitForProgress();
      const leader = await cluster.leader();
      const isCrash = failure % 2 === 0;
      if (isCrash) await leader.kill();
      else leader.freeze();
      await load.waitForProgress();
      if (isCrash) leader.start();
      else leader.thaw();
      await cluster.waitForVoters();
    }
    await load.waitForProgress();
    await load.stop();

    t.diagnostic(`${load.increments} increments during ${LEADER_FAILURES} leader failures`);
    const reasons = [...new Set(load.failures)].join("\n");
    assert.equal(load.failures.length, 0, `${load.failures.length} requests failed:\n${reasons}`);
    assert.equal(Number(await first.api.get("counter")), load.increments);
  });
});
