import assert from "node:assert/strict";
import { it } from "node:test";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../../../support/missing.ts";
import { until } from "../../../../../support/until.ts";
import { PublishedService } from "./published-service.ts";

it("does not reopen a published port when a change arrives during shutdown", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using node = await PublishedService.create();
  const task = await node.task("a", (socket) => socket.end("a"));
  await node.setTasksAndWait([task]);
  await node.open();

  await node.traffic[Symbol.asyncDispose]();
  await node.setTasksAndWait([task]);

  // An open listener would keep the process alive.
  await assert.rejects(node.roundTrip("x"), { code: "ECONNREFUSED" });
});

it("closes published ports when the node is removed, then requests the full routing table", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using node = await PublishedService.create();
  const task = await node.task("a", (socket) => socket.end("a"));
  await node.setTasksAndWait([task]);
  await node.open();

  node.away = true;
  node.traffic.forget();
  await assert.rejects(node.roundTrip("x"), { code: "ECONNREFUSED" });

  node.setTasks([task]);
  await until("the node requests the whole table", () => node.lastRequest.seen === "");
  node.away = false;
  await until("the port is open again", async () => (await node.roundTrip("x")) === "a");
});
