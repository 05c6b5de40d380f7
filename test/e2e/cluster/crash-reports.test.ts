import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { until } from "../../support/until.ts";

it("notifies of a crash with log lines only on request", { timeout: 180_000 }, async (t) => {
  const messages: string[] = [];
  const webhook = createServer(async (request, response) => {
    messages.push(`${request.url} ${await text(request)}`);
    response.end();
  });
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  t.after(() => void webhook.close());
  const config = { engine: "none", enable_process_tasks: true };
  await using cluster = await Cluster.form({ servers: 1, config });
  const { api } = await cluster.leader();
  const send = (method: "PUT" | "POST", path: string, body: object): Promise<boolean> =>
    until(`${path} succeeds`, async () => {
      const response = await api.request(method, path, { body: JSON.stringify(body) });
      assert.ok(response.status < 300, String(response.body));
      return true;
    });

  const URL = `http://127.0.0.1:${(webhook.address() as AddressInfo).port}/`;
  await send("PUT", "/v1/notify/receiver/ops", { Type: "webhook", URL, Delay: "1s" });
  const withLogs = { Type: "webhook", URL: `${URL}logs`, Delay: "1s", IncludeLogs: true };
  await send("PUT", "/v1/notify/receiver/logs", withLogs);
  await send("POST", "/v1/engine/services/create", {
    Name: "app",
    TaskTemplate: {
      ContainerSpec: { Image: "process", Command: ["sh", "-c", "echo no database >&2; exit 3"] },
      RestartPolicy: { Condition: "none" },
    },
  });
  const waitForReport = (path: string) =>
    until("the crash is reported", () =>
      messages.find((each) => each.startsWith(`${path} `) && each.includes("exit code 3")),
    );
  assert.match(await waitForReport("/logs"), /"Log: no database"/);
  assert.doesNotMatch(await waitForReport("/"), /no database/);
});
