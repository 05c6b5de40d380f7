import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { it } from "node:test";
import { cannotRun, describeWithLoopbackRange, IS_LINUX } from "../../../../../support/missing.ts";
import { until } from "../../../../../support/until.ts";
import { PublishedService } from "./published-service.ts";

/** Returns a handler that responds with the task ID and the request once the client half-closes. */
function echoWithId(id: string): (socket: Socket) => void {
  return (socket) => {
    let request = "";
    socket.on("data", (bytes: Buffer) => {
      request += bytes.toString();
    });
    socket.on("end", () => socket.end(`${id}:${request}`));
  };
}

function hex(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, "0");
}

describeWithLoopbackRange("a published TCP port", { timeout: 120_000 }, () => {
  it("balances connections in round-robin order, including half-closed ones", async () => {
    await using web = await PublishedService.create();
    web.setTasks([
      await web.task("a", echoWithId("a")),
      await web.task("b", echoWithId("b")),
      await web.task("c", echoWithId("c")),
    ]);
    await until("the port is open", () => web.roundTrip("x"));
    const responses = [
      await web.roundTrip("1"),
      await web.roundTrip("2"),
      await web.roundTrip("3"),
    ];
    assert.deepEqual(responses.map((response) => response.slice(1)).join(), ":1,:2,:3");
    assert.deepEqual(responses.map((response) => response.slice(0, 1)).sort(), ["a", "b", "c"]);
  });

  it("tries another task when one refuses the connection, and waits when no task is available", async () => {
    await using web = await PublishedService.create();
    const [dead, alive] = [
      await web.task("dead", echoWithId("dead")),
      await web.task("alive", echoWithId("alive")),
    ];
    await dead[Symbol.asyncDispose]();
    web.setTasks([dead, alive]);
    await until("the port is open", () => web.roundTrip("x"));
    for (let count = 0; count < 4; count++) assert.equal(await web.roundTrip("y"), "alive:y");

    await web.setTasksAndWait([]);
    const waiting = web.roundTrip("late");
    await web.setTasksAndWait([alive]);
    assert.equal(await waiting, "alive:late");
  });

  it("applies backpressure to the task and allows the task to half-close before the client [slow]", async () => {
    await using web = await PublishedService.create();
    const total = 64 * 1024 * 1024;
    let sent = 0;
    const big = await web.task("big", (socket) => {
      const chunk = Buffer.alloc(65_536, "x");
      const send = (): void => {
        for (let more = true; more && sent < total; sent += chunk.length)
          more = socket.write(chunk);
        if (sent >= total) socket.end();
      };
      socket.on("drain", send);
      socket.once("data", send);
      socket.on("end", () => undefined);
    });
    web.setTasks([big]);
    const client = connect({ host: web.host, port: await web.open(), allowHalfOpen: true });
    client.write("?");
    await until("the task has started sending", () => sent > 0);
    let before = -1;
    await until("the task is blocked by backpressure", () => {
      const stalled = sent === before;
      before = sent;
      return stalled;
    });
    assert(sent < total / 2, `${sent} bytes are buffered for a client that is not reading`);
    let received = 0;
    client.on("data", (bytes: Buffer) => {
      received += bytes.length;
    });
    await once(client, "end");
    assert.equal(received, total);
    const [socket] = big.sockets;
    assert(socket !== undefined && !socket.readableEnded, "the client can still send");
    client.end("thanks");
    await once(socket, "end");
  });

  it("resets the client's connection when the task resets", async () => {
    await using web = await PublishedService.create();
    const task = await web.task("a", (socket) =>
      socket.once("data", () => socket.resetAndDestroy()),
    );
    web.setTasks([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await assert.rejects(once(client, "end"), { code: "ECONNRESET" });
  });

  it("enables TCP keepalive on both connections", async (t) => {
    if (!IS_LINUX) return cannotRun(t, "Linux, for /proc");
    await using web = await PublishedService.create();
    const task = await web.task("a", (socket) => socket.on("data", () => socket.write("!")));
    web.setTasks([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await once(client, "data");
    const [{ PublishedPort: taskPort = 0 } = {}] = task.info.ports;
    await until("the keepalive timers are running", async () => {
      const connections = (await readFile("/proc/net/tcp", "utf8")).split("\n");
      const [toClient, toTask] = [
        `:${hex(8080)} \\w+:${hex(client.localPort ?? 0)}`,
        `\\w+:\\w+ \\w+:${hex(taskPort)}`,
      ];
      return [toClient, toTask].every((pair) =>
        connections.some((line) => new RegExp(`${pair} 01 \\S+ 02:`).test(line)),
      );
    });
    client.write("?");
    await once(client, "data");
    client.destroy();
  });

  it("closes the task's connection when the client half-closes and then resets", async () => {
    await using web = await PublishedService.create();
    const task = await web.task("a", (socket) => socket.resume());
    web.setTasks([task]);
    const client = connect({ host: web.host, port: await web.open(), allowHalfOpen: true });
    client.end("?");
    await until("the task has received the end of the request", () =>
      [...task.sockets].some((socket) => socket.readableEnded),
    );
    client.resetAndDestroy();
    await until("a write by the task detects the closed connection", () => {
      for (const socket of task.sockets) socket.write("!");
      return task.sockets.size === 0;
    });
  });

  it("reports removed tasks as busy until their requests finish", async () => {
    await using web = await PublishedService.create();
    const task = await web.task("a", (socket) => socket.resume().on("end", () => socket.end()));
    web.setTasks([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await until("the request has arrived", () => task.sockets.size === 1);
    web.setTasks([]);
    await until("the task is reported as busy", () => web.lastRequest.busy.join() === "a");
    for (const socket of task.sockets) socket.write("!");
    await until("the task is no longer reported as busy", () => web.lastRequest.busy.length === 0);
    client.destroy();
    await until("the task's connection has closed", () => task.sockets.size === 0);
  });

  it("records connections, failures, bytes and connect time for its service", async () => {
    await using web = await PublishedService.create();
    web.setTasks([await web.task("a", echoWithId("a"))]);
    await web.open();
    for (let count = 0; count < 3; count++) assert.equal(await web.roundTrip("1234"), "a:1234");
    await until(
      "the bytes are counted",
      async () => (await web.readMetric("bytes_received")) === 12,
    );
    const names = ["connections", "failures", "bytes_sent", "connect_time_count"];
    assert.deepEqual(await Promise.all(names.map((name) => web.readMetric(name))), [3, 0, 18, 3]);
  });

  it("opens once another program releases the port [slow]", async () => {
    await using web = await PublishedService.create();
    const other = createServer().listen(8080, web.host);
    await once(other, "listening");
    web.setTasks([await web.task("a", echoWithId("a"))]);
    await until("the error is logged", () =>
      web.log.some((line) =>
        /Cannot open a published port.* port=8080\/tcp .*EADDRINUSE/.test(line),
      ),
    );
    other.close();
    await until("the port is open", async () => (await web.roundTrip("x")) === "a:x");
  });

  it("sends a PROXY protocol header when the service enables it", async () => {
    await using web = await PublishedService.create();
    const task = await web.task("a", echoWithId("a"));
    web.setTasks([task], { labels: { "kvorum.publish.proxy-protocol": "v1" } });
    await web.open();
    assert.match(
      await web.roundTrip("x"),
      new RegExp(`^a:PROXY TCP4 127\\.0\\.0\\.1 ${web.host} \\d+ 8080\r\nx$`),
    );
  });

  it("listens only on nodes that run a task when kvorum.publish.local is set", async () => {
    await using web = await PublishedService.create();
    const [here, there] = [
      await web.task("here", echoWithId("here")),
      await web.task("there", echoWithId("there")),
    ];
    there.info = { ...there.info, nodeId: "n2" };
    const labels = { "kvorum.publish.local": "true" };
    web.setTasks([here, there], { labels });
    await web.open();
    for (let count = 0; count < 3; count++) assert.equal(await web.roundTrip("x"), "here:x");
    await web.setTasksAndWait([there]);
    await assert.rejects(web.roundTrip("x"), { code: "ECONNREFUSED" });
  });
});
