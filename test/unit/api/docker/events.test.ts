import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import type { ClusterEvent } from "../../../../src/model/index.ts";
import { until } from "../../../support/until.ts";
import { Door } from "./support.ts";

const made = (type: ClusterEvent["type"], name: string): ClusterEvent => ({ type, action: "create", id: `id-${name}`, attributes: { name } });
const names = (text: string): readonly string[] =>
  text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => (JSON.parse(line) as { Actor: { Attributes: { name: string } } }).Actor.Attributes.name);

describe("events", () => {
  it("of the cluster are kept, and found by kind, name and scope", async () => {
    await using door = await Door.open();
    for (const event of [made("service", "web"), made("secret", "key"), made("service", "db")]) door.swarm.tell(event);
    const asked = async (filters: object): Promise<readonly string[]> =>
      names((await door.ask("GET", `/events?since=1&until=${Date.now() / 1000 + 0.01}&filters=${JSON.stringify(filters)}`)).text);
    assert.deepEqual(await asked({}), ["web", "key", "db"]);
    assert.deepEqual(await asked({ type: ["service"] }), ["web", "db"]);
    assert.deepEqual(await asked({ service: { "id-w": true } }), ["web"]);
    assert.deepEqual(await asked({ scope: ["local"] }), []);
    assert.deepEqual(await asked({ nosuch: ["1"] }), ["web", "key", "db"]);
  });

  it("come with those of the engine, in the order of their times", async () => {
    const local = (name: string, at: number): string =>
      `{"Type":"container","Action":"start","Actor":{"ID":"1","Attributes":{"name":"${name}"}},"timeNano":${at}}\n`;
    await using door = await Door.open((request, response) => {
      const isPast = request.url?.startsWith("/v1.41/events?since=1.000000000&until=") === true;
      response.end(isPast ? local("first", 1_000_000_001) + local("last", 9_007_199_254_740_991_000) : "");
    });
    door.swarm.tell(made("service", "web"));
    assert.deepEqual(names((await door.ask("GET", `/events?since=1&until=${Date.now() / 1000 + 0.01}`)).text), ["first", "web"]);
  });

  it("go to whoever listens until the client has gone", async () => {
    await using door = await Door.open();
    const socket = door.raw();
    socket.write("GET /events?filters=%7B%22type%22%3A%5B%22secret%22%5D%7D HTTP/1.1\r\nHost: docker\r\n\r\n");
    await once(socket, "data");
    let heard = "";
    socket.on("data", (chunk) => {
      heard += String(chunk);
    });
    door.swarm.tell(made("service", "web"));
    door.swarm.tell(made("secret", "key"));
    await until("the secret's event", () => heard.includes("id-key"));
    assert.doesNotMatch(heard, /id-web/);
  });

  it("are refused for times that are none", async () => {
    await using door = await Door.open();
    assert.equal((await door.ask("GET", "/events?since=x")).text, '{"message":"strconv.ParseInt: parsing \\"x\\": invalid syntax"}\n');
    assert.deepEqual((await door.ask("GET", "/events?since=5&until=4")).json, { message: "`since` time (5) cannot be after `until` time (4)" });
  });
});
