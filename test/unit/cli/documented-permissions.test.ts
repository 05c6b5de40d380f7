import assert from "node:assert/strict";
import { before, describe, it, type TestContext } from "node:test";
import { Client } from "../../../src/index.ts";
import { readProjectFile } from "../../architecture/files.ts";
import { forwardTo, startProxy } from "../../support/agent-proxy.ts";
import { findClosedPort } from "../../support/listening.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { startCommand } from "./running-command.ts";
import { kvorum } from "./support.ts";

const GUIDE = readProjectFile("docs/guides/leader-election.md");

/** Returns a name from the guide's recipes, so that the test fails if they stop agreeing. */
function findInGuide(pattern: RegExp): string {
  return pattern.exec(GUIDE)?.[1] ?? assert.fail(`The guide lacks ${pattern}`);
}

interface Candidate {
  isLeader(): boolean | Promise<boolean>;
  resign(): Promise<unknown>;
}

type Campaign = (t: TestContext, address: string, token: string) => Promise<Candidate>;

/** Follows the guide's HTTP recipe. The candidate tries to acquire the key whenever it is asked. */
function campaignOverHttp(getUrl: () => string): Campaign {
  return async (t, address, token) => {
    const client = new Client({ address, token });
    const session = Object(
      await client.json("PUT", "/v1/session/create", { body: '{"LockDelay": "0s"}' }),
    ).ID;
    const write = (verb: string) => client.json("PUT", `/v1/${getUrl()}&${verb}=${session}`);
    const resign = () => write("release");
    t.after(() => json(`PUT session/destroy/${session}`));
    return { isLeader: async () => (await write("acquire")) === true, resign };
  };
}

const getLockUrl = (): string => findInGuide(/lock="\$api\/(\S+)"/);

const CAMPAIGNS: Readonly<Record<string, Campaign>> = {
  async "kvorum lock"(t, address, token) {
    const argv = ["lock", "-verbose", findInGuide(/\$ kvorum lock (\S+)/), "sleep 600"];
    const command = startCommand(t, argv, { KVORUM_HTTP_ADDR: address, KVORUM_HTTP_TOKEN: token });
    return {
      isLeader: () => command.output.includes("Starting handler"),
      resign: async () => assert.equal(await command.stop(), 0, command.output),
    };
  },
  HTTP: campaignOverHttp(getLockUrl),
  "HTTP without flags": campaignOverHttp(() => getLockUrl().replace(/flags=\d+/, "")),
  async elect(t, address, token) {
    const stop = new AbortController();
    const key = findInGuide(/client\.elect\("(\S+)"/);
    let lock: AsyncDisposable | undefined;
    const elected = new Client({ address, token }).elect(key, { signal: stop.signal }).then(
      (held) => (lock = held),
      (error) => assert.ok(stop.signal.aborted, error),
    );
    const resign = async (): Promise<void> => {
      stop.abort();
      await elected;
      await lock?.[Symbol.asyncDispose]();
    };
    t.after(resign);
    return { isLeader: () => lock !== undefined, resign };
  },
};

describe("a token with only the documented permissions [slow]", () => {
  let token = "";
  useAclAgent();
  before(async () => {
    const node = (await json("GET agent/self")).Config.NodeName;
    const Rules = `key "jobs/worker/.lock" { policy = "write" }
      session "${node}" { policy = "write" }
      event "deploy" { policy = "write" }`;
    await json("PUT acl/policy", { Name: "worker", Rules });
    token = (await json("PUT acl/token", { Policies: [{ Name: "worker" }] })).SecretID;
    await until("the node is healthy", async () => (await json(`GET health/node/${node}`)).length);
  });

  for (const [firstWay, startFirst] of Object.entries(CAMPAIGNS))
    for (const [secondWay, startSecond] of Object.entries(CAMPAIGNS))
      it(`leads through ${secondWay} only after ${firstWay} has resigned`, async (t) => {
        const first = await startFirst(t, agent.httpAddress, token);
        await until("the first leads", first.isLeader, 30_000);
        let isWaiting = false;
        const proxy = await startProxy(t, (request, response) => {
          isWaiting ||= /[?&](index|acquire)=/.test(request.url ?? "");
          forwardTo(agent)(request, response);
        });
        const second = await startSecond(t, proxy.address, token);
        await until(
          "the second has tried",
          async () => (await second.isLeader()) || isWaiting,
          30_000,
        );
        const [held] = await json("GET kv/jobs/worker/?recurse");
        assert.equal(await second.isLeader(), false);

        await first.resign();
        await until("the second leads", second.isLeader, 30_000);
        const keys = await json("GET kv/jobs/?recurse");
        assert.deepEqual([keys.length, keys[0].Key], [1, held.Key]);
        assert.notEqual(keys[0].Session, held.Session);
        await second.resign();
      });

  const run = (line: string, secret = token, address = agent.httpAddress) =>
    kvorum(line.split(" "), { env: { KVORUM_HTTP_ADDR: address, KVORUM_HTTP_TOKEN: secret } });

  for (const line of ["watch -type=key -key=jobs/worker/.lock", "event -name=deploy"])
    it(`can run ${line}`, async () => {
      const { code, err } = await run(line);
      assert.deepEqual([code, err], [0, ""]);
    });

  for (const [limit, spelling] of [1, 2].flatMap((limit) =>
    ["same/job/", "/same/job//", "same//job"].map((spelling) => [limit, spelling] as const),
  ))
    it(`counts the holders of same/job for ${spelling}, with a limit of ${limit}`, async (t) => {
      const env = { KVORUM_HTTP_ADDR: agent.httpAddress, KVORUM_HTTP_TOKEN: ROOT };
      const argv = ["lock", "-verbose", `-n=${limit}`, "same/job", "sleep 600"];
      const holders = Array.from({ length: limit }, () => startCommand(t, argv, env));
      const isRunning = ({ output }: { output: string }) => output.includes("Starting handler");
      await until("all slots are taken", () => holders.every(isRunning), 30_000);
      const { code, err } = await run(`lock -timeout=500ms -n=${limit} ${spelling} true`, ROOT);
      assert.equal(code, 1);
      assert.match(err, /timeout during lock acquisition/);
      for (const holder of holders) await holder.stop();
    });

  it("refuses to write with the environment's token if -token-file is empty", async () => {
    const { code, err } = await run("kv put -token-file= unset 1", ROOT);
    assert.equal(code, 1);
    assert.match(err, /The option -token-file is empty/);
  });

  it("ends a watch at once for an unknown token, a wrong address or a denied read", async () => {
    const line = "watch -type=key -key=other";
    for (const [{ code, err }, cause] of [
      [await run(`${line} true`, "unknown"), /ACL not found/],
      [await run(`${line} true`, token, `127.0.0.1:${await findClosedPort()}`), /refused/],
      [await run(line), /Permission denied/],
    ] as const) {
      assert.equal(code, 1);
      assert.match(err, cause);
    }
  });

  it("lets a watch with a handler wait for a missing permission", async (t) => {
    const env = { KVORUM_HTTP_ADDR: agent.httpAddress, KVORUM_HTTP_TOKEN: token };
    const command = startCommand(t, ["watch", "-type=key", "-key=other", "true"], env);
    await until("the query fails", () => command.output !== "");
    assert.match(command.output, /Permission denied.*retry=5s/);
  });
});
