import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, createServer, type Socket } from "node:net";
import { pipeline } from "node:stream";
import { it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

const PROXY_PORT = 9301;

it("two dev agents that join each other at the same moment form one cluster", async (t) => {
  await using cluster = await Cluster.plan({ servers: 2 });
  const [first = assert.fail(), second = assert.fail()] = cluster.servers;
  // The first agent's join waits here until the second agent is listening.
  const forward = async (socket: Socket): Promise<void> => {
    socket.on("error", () => socket.destroy());
    await second.waitForHttp();
    pipeline(socket, connect(8301, second.address), socket, () => socket.destroy());
  };
  const proxy = createServer((socket) => void forward(socket));
  t.after(() => void proxy.close());
  await once(proxy.listen(PROXY_PORT, second.address), "listening");
  first.start(["-dev", "-engine=none", `-retry-join=${second.address}:${PROXY_PORT}`]);
  await once(proxy, "connection");
  second.start(["-dev", "-engine=none", `-retry-join=${first.address}`]);
  await cluster.waitForVoters();
  await until("a write succeeds", () => first.api.put("key", "value"));
  assert.equal(await second.api.get("key"), "value");
});
