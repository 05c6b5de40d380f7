import assert from "node:assert/strict";
import { it } from "node:test";
import { SEMAPHORE_FLAGS } from "../../../src/lib/util/net/lock-flags.ts";
import { runScenario } from "./scenario.ts";

it("a semaphore's slot stays taken for the lock delay if a restore ends its session [slow]", () =>
  runScenario({ seed: 1, servers: 1, clients: 0, featureNames: ["restores"] }, async (world) => {
    const server = world.getAgent(0);
    const createSession = async () =>
      (await server.http("PUT", "/v1/session/create")).json<{ ID: string }>().ID;
    const put = async (name: string, query: string, body: object | string = "") =>
      (await server.http("PUT", `/v1/kv/jobs/${name}?flags=${SEMAPHORE_FLAGS}&${query}`, { body }))
        .text;
    const waiter = await createSession();
    const snapshot = (await world.saveSnapshot(server)) ?? assert.fail();
    const holder = await createSession();
    await put(holder, `acquire=${holder}`);
    await put(".lock", "cas=0", { Limit: 1, Holders: { [holder]: true } });

    assert.equal((await world.restoreSnapshot(server, snapshot)).outcome, "ok");
    assert.match((await server.http("GET", "/v1/kv/jobs/.lock?raw")).text, new RegExp(holder));
    assert.match(await put(holder, `acquire=${waiter}`), /false/);
    await world.scheduler.sleep(15_000);
    assert.match(await put(holder, `acquire=${waiter}`), /true/);
  }));
