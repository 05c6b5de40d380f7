import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { freeLoopback } from "../../../../support/addresses.ts";
import { removeFolder, scratchFolder } from "../../../../support/processes.ts";
import { until } from "../../../../support/until.ts";
import { PublishedService, Task } from "./published-service.ts";

describe("SavedTable", { timeout: 60_000 }, () => {
  it("has a node serve its ports when it starts while all servers are away, unless the file is damaged or of a later version", async () => {
    const folder = scratchFolder("traffic");
    const file = join(folder, "traffic");
    const host = `${await freeLoopback()}.1`;
    await using task = await Task.start("a", host, (socket) => socket.end("a"));
    {
      await using before = await PublishedService.begin({ host, file });
      before.tell([task]);
      await before.open();
    }
    const whole = readFileSync(file, "utf8");
    {
      await using alone = await PublishedService.begin({ host, file, away: true });
      await alone.open();
      assert.equal(await alone.ask("x"), "a");
      assert(alone.log.some((line) => line.includes("No server answers yet: bringing traffic to where tasks were: services=1")));
    }
    for (const [damaged, why] of [
      [whole.replace("web", "wen"), "its checksum is wrong"],
      [whole.replace('"version":1', '"version":2'), "version 2 is not 1"],
      [whole.slice(0, 20), "JSON"],
    ] as const) {
      writeFileSync(file, damaged);
      await using alone = await PublishedService.begin({ host, file, away: true });
      await until("the log says so", () => alone.log.some((line) => line.includes("Cannot read where tasks were") && line.includes(why)));
      alone.away = false;
      alone.tell([task]);
      await alone.open();
    }
    removeFolder(folder);
  });
});
