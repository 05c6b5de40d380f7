import assert from "node:assert/strict";
import { once } from "node:events";
import { describe, it } from "node:test";
import type { ClusterEvent } from "../../../../../src/model/workload/index.ts";
import { until } from "../../../../support/until.ts";
import { Door } from "./support.ts";

const createEvent = (type: ClusterEvent["type"], name: string): ClusterEvent => ({
  type,
  action: "create",
  id: `id-${name}`,
  attributes: { name },
});
const names = (text: string): readonly string[] =>
  text
    .split("\n")
    .filter((line) => line !== "")
    .map(
      (line) =>
        (JSON.parse(line) as { Actor: { Attributes: { name: string } } }).Actor.Attributes.name,
    );

describe("events", () => {
  it("retains cluster events and filters them by type, name and scope", async () => {
    await using api = await Door.open();
    for (const event of [
      createEvent("service", "web"),
      createEvent("secret", "key"),
      createEvent("service", "db"),
    ])
      api.swarm.emit(event);
    const query = async (filters: object): Promise<readonly string[]> =>
      names(
        (
          await api.send(
            "GET",
            `/events?since=1&until=${Date.now() / 1000 + 0.01}&filters=${JSON.stringify(filters)}`,
          )
        ).text,
      );
    assert.deepEqual(await query({}), ["web", "key", "db"]);
    assert.deepEqual(await query({ type: ["service"] }), ["web", "db"]);
    assert.deepEqual(await query({ service: { "id-w": true } }), ["web"]);
    assert.deepEqual(await query({ scope: ["local"] }), []);
    assert.deepEqual(await query({ nosuch: ["1"] }), ["web", "key", "db"]);
  });

  it("merges cluster and engine events in time order", async () => {
    const local = (name: string, at: number): string =>
      `{"Type":"container","Action":"start","Actor":{"ID":"1","Attributes":{"name":"${name}"}},"timeNano":${at}}\n`;
    await using api = await Door.open((request, response) => {
      const isPast = request.url?.startsWith("/v1.41/events?since=1.000000000&until=") === true;
      response.end(
        isPast ? local("first", 1_000_000_001) + local("last", 9_007_199_254_740_991_000) : "",
      );
    });
    api.swarm.emit(createEvent("service", "web"));
    assert.deepEqual(
      names((await api.send("GET", `/events?since=1&until=${Date.now() / 1000 + 0.01}`)).text),
      ["first", "web"],
    );
  });

  it("streams live events that match the filter", async () => {
    await using api = await Door.open();
    const socket = api.raw();
    socket.write(
      "GET /events?filters=%7B%22type%22%3A%5B%22secret%22%5D%7D HTTP/1.1\r\nHost: docker\r\n\r\n",
    );
    await once(socket, "data");
    let received = "";
    socket.on("data", (chunk) => {
      received += String(chunk);
    });
    api.swarm.emit(createEvent("service", "web"));
    api.swarm.emit(createEvent("secret", "key"));
    await until("the secret's event arrives", () => received.includes("id-key"));
    assert.doesNotMatch(received, /id-web/);
  });

  it("rejects invalid since and until values", async () => {
    await using api = await Door.open();
    assert.equal(
      (await api.send("GET", "/events?since=x")).text,
      '{"message":"strconv.ParseInt: parsing \\"x\\": invalid syntax"}\n',
    );
    assert.deepEqual((await api.send("GET", "/events?since=5&until=4")).json, {
      message: "`since` time (5) cannot be after `until` time (4)",
    });
  });
});
