import assert from "node:assert/strict";
import { existsSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Agent, Client, loadConfig, startAgent } from "../../../../src/index.ts";
import type { ListedConsumer } from "../../../../src/lib/util/consumers.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";

const ROOT = "11111111-2222-3333-4444-555555555555";

describe("the reports of an agent's watches", () => {
  const directory = createTempDirectory("watch-report");
  const hold = join(directory, "hold");
  const held = join(directory, "held");
  const fail = join(directory, "fail");
  const script = `while [ -e ${hold} ]; do touch ${held}; sleep 0.02; done; [ ! -e ${fail} ]`;
  let agent: Agent;
  let client: Client;

  before(async () => {
    const common = { args: ["true"], token: ROOT };
    const watches = [
      { ...common, type: "key", key: "/app/key", args: ["/bin/sh", "-c", script] },
      { ...common, type: "keyprefix", prefix: "tree/", datacenter: "dc1" },
      { ...common, type: "keyprefix", prefix: "tree/", datacenter: "elsewhere" },
      { ...common, type: "service", service: "web", passingonly: true },
      { ...common, type: "nodes" },
      { type: "key", key: "secret", handler: "PASSWORD=hunter2 true" },
    ];
    const acl = { enabled: true, default_policy: "deny", tokens: { master: ROOT, agent: ROOT } };
    agent = await startAgent({
      config: await loadConfig({ dev: true, settings: { acl, watches } }),
    });
    client = new Client({ address: agent.httpAddress, token: ROOT });
  });
  after(async () => {
    client[Symbol.dispose]();
    await agent[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  /** Waits until the only consumer of a subject has a state, or has failed for a cause. */
  function waitFor(query: Record<string, string>, stateOrCause: string): Promise<ListedConsumer> {
    return until(`the watch is ${stateOrCause}`, async () => {
      const { body } = await client.ask("GET", "/v1/consumers", { query });
      const consumers: readonly ListedConsumer[] = JSON.parse(body.toString()).Consumers;
      const states = consumers.map(({ State, Problem }) => Problem?.Cause ?? State);
      assert.deepEqual(states, [stateOrCause]);
      return consumers[0];
    });
  }

  it("uses a version once the handler has succeeded, and blames only the one that has failed", async () => {
    const key = { key: "app/key" };
    const { Kind, Name, Instance } = await waitFor(key, "current");
    assert.deepEqual([Kind, Name, Instance], ["watch", "sh", "key watch"]);
    writeFileSync(fail, "");
    await client.kv.put("app/key", "bad");
    const [failed] = (await waitFor(key, "reload")).Inputs;
    assert.deepEqual([failed?.InUse, failed?.Seen], [0, failed?.Stored]);

    writeFileSync(hold, "");
    await client.kv.put("app/key", "good");
    await until("the handler runs", () => existsSync(held));
    // Another watch's report includes the newest one of this watch.
    await client.kv.put("tree/clock", "1");
    await waitFor({ prefix: "tree/" }, "current");
    assert.equal((await waitFor(key, "reload")).Inputs[0]?.Seen, failed?.Seen);
    rmSync(fail);
    rmSync(hold);
    await waitFor(key, "current");
  });

  it("follows a prefix of its own datacenter until it is empty", async () => {
    await client.kv.put("tree/a", "1");
    await waitFor({ prefix: "tree/" }, "current");
    await client.ask("DELETE", "/v1/kv/tree/", { query: { recurse: true } });
    await waitFor({ prefix: "tree/" }, "current");
  });

  it("follows the version of a service, whether or not an instance passes its filter", async () => {
    const send = (action: string, fields: object): Promise<unknown> => {
      const body = JSON.stringify({ Node: "n1", Address: "192.0.2.1", ...fields });
      return client.ask("PUT", `/v1/catalog/${action}`, { body });
    };
    for (const Status of ["critical", "warning", "passing"]) {
      const Check = { Name: "alive", ServiceID: "web", Status };
      await send("register", { Service: { Service: "web" }, Check });
      await waitFor({ service: "web" }, "current");
    }
    await send("deregister", {});
    await waitFor({ service: "web" }, "current");
  });

  it("reports a denied query, without the handler's shell line", async () => {
    assert.doesNotMatch(JSON.stringify(await waitFor({ key: "secret" }, "denied")), /hunter2/);
  });
});
