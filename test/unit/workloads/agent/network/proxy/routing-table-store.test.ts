import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { join } from "node:path";
import { it } from "node:test";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { describeWithLoopbackRange } from "../../../../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../../../../support/processes.ts";
import { until } from "../../../../../support/until.ts";
import { PublishedService, Task } from "./published-service.ts";
import { buildEndpoint, HTTP_PORT, TestRouter } from "./test-router.ts";

describeWithLoopbackRange("RoutingTableStore", { timeout: 60_000 }, () => {
  it("serves ports from the saved table when no server is reachable, unless the file is corrupt or from a newer version [slow]", async () => {
    const directory = createTempDirectory("traffic");
    const file = join(directory, "traffic");
    const host = `${await freeLoopback()}.1`;
    await using task = await Task.start("a", host, (socket) => socket.end("a"));
    {
      await using before = await PublishedService.create({ host, file });
      before.setTasks([task]);
      await before.open();
    }
    const intact = readFileSync(file, "utf8");
    {
      await using alone = await PublishedService.create({ host, file, away: true });
      await alone.open();
      assert.equal(await alone.roundTrip("x"), "a");
      assert(
        alone.log.some((line) =>
          line.includes("No server has responded yet; using the saved routing table: services=1"),
        ),
      );
    }
    for (const [damaged, reason] of [
      [intact.replace("web", "wen"), "its checksum is wrong"],
      [intact.replace('"version":1', '"version":2'), "version 2 is not 1"],
      [intact.slice(0, 20), "JSON"],
    ] as const) {
      writeFileSync(file, damaged);
      await using alone = await PublishedService.create({ host, file, away: true });
      await until("the error is logged", () =>
        alone.log.some(
          (line) =>
            line.includes("Failed to read the saved routing table") && line.includes(reason),
        ),
      );
      alone.away = false;
      alone.setTasks([task]);
      await alone.open();
    }
    removeDirectory(directory);
  });

  it("keeps redirecting to HTTPS when a node starts from the saved table [slow]", async (t) => {
    const directory = createTempDirectory("traffic");
    t.after(() => removeDirectory(directory));
    const file = join(directory, "traffic");
    const host = `${await freeLoopback()}.1`;
    {
      await using scope = new Scope();
      await new TestRouter(scope, host, { file }).set([buildEndpoint("web", [])], {
        routes: [{ host: "shop.test", path: "/", match: "prefix" }],
        httpsHosts: ["shop.test"],
      });
    }
    await using scope = new Scope();
    const node = new TestRouter(scope, host, { file });
    node.isCutOff = true;
    await node.waitForLog("Opened an ingress port");
    const request = get({ host, port: HTTP_PORT, headers: { Host: "shop.test" }, agent: false });
    const [response] = await once(request, "response");
    assert.equal(response.resume().headers.location, "https://shop.test/");
  });
});
