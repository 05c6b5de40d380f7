import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { describe, it, type TestContext } from "node:test";
import { until } from "../../support/until.ts";
import { kvorum } from "./support.ts";

/** The timeout of a probe, and the first pauses. */
const PROBE_TIMERS_MS = [5_000, 10_000];

/** Starts a command against an agent whose responses the test sends. */
async function startCommand(t: TestContext) {
  const responses: ServerResponse[] = [];
  const server = createServer((_request, response) => responses.push(response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  const started = t.mock.method(globalThis, "setTimeout").mock;
  const cleared = t.mock.method(globalThis, "clearTimeout").mock;
  const expireTimers = (): void => {
    for (const { arguments: args, result } of started.calls) {
      const isCleared = cleared.calls.some((call) => call.arguments[0] === result);
      if (isCleared || !PROBE_TIMERS_MS.includes(Number(args[1]))) continue;
      clearTimeout(result);
      (args[0] as () => void)();
    }
  };
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(server.address() as AddressInfo).port}` };
  const outcome = kvorum(["catalog", "datacenters"], { env });
  const response = await until("the request arrives", () => responses.shift());
  return {
    expireTimers,
    waitForProbe() {
      expireTimers();
      return until("a probe arrives", () => responses.shift());
    },
    finish() {
      response.end('["dc1"]');
      return outcome;
    },
  };
}

describe("a command that waits for its agent", () => {
  it("warns once if the agent answers nothing, and succeeds when it resumes", async (t) => {
    const command = await startCommand(t);
    await command.waitForProbe();
    command.expireTimers();
    const { code, out, err } = await command.finish();
    assert.deepEqual([code, out], [0, "dc1\n"]);
    assert.match(err, /^Warning: the agent at \S+ is not responding.*-http-addr.*\n$/);
  });

  it("stays silent if only its own request is slow", async (t) => {
    const command = await startCommand(t);
    for (const status of [404, 200]) {
      const probe = await command.waitForProbe();
      const { socket } = probe.req;
      probe.writeHead(status).end();
      await until("the probe has ended", () => socket.destroyed);
    }
    assert.deepEqual(await command.finish(), { code: 0, out: "dc1\n", err: "" });
  });
});
