import assert from "node:assert/strict";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { it } from "node:test";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { PublishedService, type Task } from "./published-service.ts";

describeWithLoopbackRange("a published UDP port", { timeout: 60_000 }, () => {
  it("pins each client to one task, balances clients across tasks and returns large responses intact", async () => {
    await using dns = await PublishedService.create({
      published: { PublishedPort: 5300, TargetPort: 53, Protocol: "udp" },
    });
    const tasks: Task[] = [];
    for (const id of ["a", "b"]) {
      const task = await dns.task(id, () => undefined);
      const socket = createSocket("udp4", (bytes, from) =>
        socket.send(Buffer.concat([Buffer.from(id), bytes]), from.port, from.address),
      );
      dns.scope.defer(() => void socket.close());
      socket.bind(0, dns.host);
      await once(socket, "listening");
      task.info = {
        ...task.info,
        ports: [{ PublishedPort: socket.address().port, TargetPort: 53, Protocol: "udp" }],
      };
      tasks.push(task);
    }
    dns.setTasks(tasks);
    const port = await dns.open();
    const clients = [createSocket("udp4"), createSocket("udp4")];
    const large = Buffer.alloc(20_000, "x");
    const responses: string[] = [];
    for (const client of [...clients, ...clients]) {
      client.send(large, port, dns.host);
      const [response] = (await once(client, "message")) as [Buffer];
      assert.equal(response.length, large.length + 1);
      responses.push(response.toString("latin1", 0, 1));
    }
    for (const client of clients) client.close();
    assert.deepEqual(responses.slice(0, 2).sort(), ["a", "b"]);
    assert.deepEqual(responses.slice(2), responses.slice(0, 2));
  });
});
