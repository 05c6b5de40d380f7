import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect, createServer, type Socket } from "node:net";
import { describe, it } from "node:test";
import { until } from "../../../../support/until.ts";
import { PublishedService } from "./published-service.ts";

/** Answers with its name and the question when the client has finished speaking. */
function naming(id: string): (socket: Socket) => void {
  return (socket) => {
    let question = "";
    socket.on("data", (bytes: Buffer) => {
      question += bytes.toString();
    });
    socket.on("end", () => socket.end(`${id}:${question}`));
  };
}

function hex(port: number): string {
  return port.toString(16).toUpperCase().padStart(4, "0");
}

describe("a published TCP port", { timeout: 120_000 }, () => {
  it("gives connections to the tasks in turns, also when their clients have finished speaking", async () => {
    await using web = await PublishedService.begin();
    web.tell([await web.task("a", naming("a")), await web.task("b", naming("b")), await web.task("c", naming("c"))]);
    await until("the port is open", () => web.ask("x"));
    const answers = [await web.ask("1"), await web.ask("2"), await web.ask("3")];
    assert.deepEqual(answers.map((answer) => answer.slice(1)).join(), ":1,:2,:3");
    assert.deepEqual(answers.map((answer) => answer.slice(0, 1)).sort(), ["a", "b", "c"]);
  });

  it("tries another task when one does not take the connection, and waits for one when there is none", async () => {
    await using web = await PublishedService.begin();
    const [dead, alive] = [await web.task("dead", naming("dead")), await web.task("alive", naming("alive"))];
    await dead[Symbol.asyncDispose]();
    web.tell([dead, alive]);
    await until("the port is open", () => web.ask("x"));
    for (let count = 0; count < 4; count++) assert.equal(await web.ask("y"), "alive:y");

    await web.told([]);
    const waiting = web.ask("late");
    await web.told([alive]);
    assert.equal(await waiting, "alive:late");
  });

  it("lets a task finish speaking first, and reads from it no faster than the client does", async () => {
    await using web = await PublishedService.begin();
    const total = 64 * 1024 * 1024;
    let sent = 0;
    const big = await web.task("big", (socket) => {
      const piece = Buffer.alloc(65_536, "x");
      const send = (): void => {
        for (let more = true; more && sent < total; sent += piece.length) more = socket.write(piece);
        if (sent >= total) socket.end();
      };
      socket.on("drain", send);
      socket.once("data", send);
      socket.on("end", () => undefined);
    });
    web.tell([big]);
    const client = connect({ host: web.host, port: await web.open(), allowHalfOpen: true });
    client.write("?");
    await until("the task has begun", () => sent > 0);
    let before = -1;
    await until("the task has to wait", () => {
      const stands = sent === before;
      before = sent;
      return stands;
    });
    assert(sent < total / 2, `${sent} bytes are held for a client that reads nothing`);
    let received = 0;
    client.on("data", (bytes: Buffer) => {
      received += bytes.length;
    });
    await once(client, "end");
    assert.equal(received, total);
    const [socket] = big.sockets;
    assert(socket !== undefined && !socket.readableEnded, "the client may still speak");
    client.end("thanks");
    await once(socket, "end");
  });

  it("breaks a client's connection when the task breaks", async () => {
    await using web = await PublishedService.begin();
    const task = await web.task("a", (socket) => socket.once("data", () => socket.resetAndDestroy()));
    web.tell([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await assert.rejects(once(client, "end"), { code: "ECONNRESET" });
  });

  it("has the system look after idle connections, on both sides", async () => {
    await using web = await PublishedService.begin();
    const task = await web.task("a", (socket) => socket.on("data", () => socket.write("!")));
    web.tell([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await once(client, "data");
    const [{ PublishedPort: taskPort = 0 } = {}] = task.shown.ports;
    await until("the system asks", async () => {
      const connections = (await readFile("/proc/net/tcp", "utf8")).split("\n");
      const [toClient, toTask] = [`:${hex(8080)} \\w+:${hex(client.localPort ?? 0)}`, `\\w+:\\w+ \\w+:${hex(taskPort)}`];
      return [toClient, toTask].every((pair) => connections.some((line) => new RegExp(`${pair} 01 \\S+ 02:`).test(line)));
    });
    client.write("?");
    await once(client, "data");
    client.destroy();
  });

  it("leaves a task whose client has finished speaking and then gone", async () => {
    await using web = await PublishedService.begin();
    const task = await web.task("a", (socket) => socket.resume());
    web.tell([task]);
    const client = connect({ host: web.host, port: await web.open(), allowHalfOpen: true });
    client.end("?");
    await until("the task has heard all", () => [...task.sockets].some((socket) => socket.readableEnded));
    client.resetAndDestroy();
    await until("the task learns it when it speaks", () => {
      for (const socket of task.sockets) socket.write("!");
      return task.sockets.size === 0;
    });
  });

  it("tells the leader which tasks still answer when they get no new connections", async () => {
    await using web = await PublishedService.begin();
    const task = await web.task("a", (socket) => socket.resume().on("end", () => socket.end()));
    web.tell([task]);
    const client = connect(await web.open(), web.host);
    client.write("?");
    await until("the question has arrived", () => task.sockets.size === 1);
    web.tell([]);
    await until("it is busy", () => web.asked.busy.join() === "a");
    for (const socket of task.sockets) socket.write("!");
    await until("it is idle", () => web.asked.busy.length === 0);
    client.destroy();
    await until("its end has arrived", () => task.sockets.size === 0);
  });

  it("is counted for its service: connections, failures, bytes and the time to connect", async () => {
    await using web = await PublishedService.begin();
    web.tell([await web.task("a", naming("a"))]);
    await web.open();
    for (let count = 0; count < 3; count++) assert.equal(await web.ask("1234"), "a:1234");
    await until("the bytes are counted", async () => (await web.counted("bytes_received")) === 12);
    const names = ["connections", "failures", "bytes_sent", "connect_time_count"];
    assert.deepEqual(await Promise.all(names.map((name) => web.counted(name))), [3, 0, 18, 3]);
  });

  it("is opened as soon as another program has left it", async () => {
    await using web = await PublishedService.begin();
    const other = createServer().listen(8080, web.host);
    await once(other, "listening");
    web.tell([await web.task("a", naming("a"))]);
    await until("the log says so", () => web.log.some((line) => /Cannot open a published port.* port=8080\/tcp .*EADDRINUSE/.test(line)));
    other.close();
    await until("the port is open", async () => (await web.ask("x")) === "a:x");
  });

  it("tells tasks who the client is where their service asks for it", async () => {
    await using web = await PublishedService.begin();
    const task = await web.task("a", naming("a"));
    web.tell([task], { labels: { "kvorum.publish.proxy-protocol": "v1" } });
    await web.open();
    assert.match(await web.ask("x"), new RegExp(`^a:PROXY TCP4 127\\.0\\.0\\.1 ${web.host} \\d+ 8080\r\nx$`));
  });

  it("is open only on nodes with a task where its service asks for it", async () => {
    await using web = await PublishedService.begin();
    const [here, there] = [await web.task("here", naming("here")), await web.task("there", naming("there"))];
    there.shown = { ...there.shown, nodeId: "n2" };
    const labels = { "kvorum.publish.local": "true" };
    web.tell([here, there], { labels });
    await web.open();
    for (let count = 0; count < 3; count++) assert.equal(await web.ask("x"), "here:x");
    await web.told([there]);
    await assert.rejects(web.ask("x"), { code: "ECONNREFUSED" });
  });
});
