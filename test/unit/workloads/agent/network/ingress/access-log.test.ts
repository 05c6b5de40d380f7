import assert from "node:assert/strict";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { it } from "node:test";
import { createRealPlatform } from "../../../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../../../src/lib/util/scope.ts";
import { HttpIngressProxy } from "../../../../../../src/workloads/agent/network/ingress/index.ts";
import { listenOnPort } from "../../../../../../src/workloads/agent/network/proxy/index.ts";
import { freeLoopback } from "../../../../../support/addresses.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../../../support/missing.ts";
import { until } from "../../../../../support/until.ts";
import { HTTP_PORT } from "../proxy/test-router.ts";

it("logs a request with its text shortened and escaped, and without its query", async (t) => {
  if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
  await using scope = new Scope();
  const host = `${await freeLoopback()}.1`;
  const lines: string[] = [];
  const { clock, random, log } = createRealPlatform(scope, {
    log: { level: "info", write: (line) => void lines.push(line) },
  });
  const proxy = scope.use(
    new HttpIngressProxy({
      ...{ clock, random, logger: log.logger, hosts: [host], trustedProxies: [] },
      ports: { http: HTTP_PORT, https: -1 },
      listen: listenOnPort,
      findService: () => undefined,
      hasAccessLog: true,
    }),
  );
  await proxy.update({ openPorts: [HTTP_PORT], config: { routes: [], certificates: [] } });
  const socket = connect(HTTP_PORT, host);
  const agent = `\x9b" ${"x".repeat(999)}`;
  socket.write(`GET /a?token=1 HTTP/1.0\r\nHost: a.test\r\nUser-Agent: ${agent}\r\n\r\n`, "latin1");
  await text(socket);
  await until("the request is logged", () => lines.join().includes("Route request"));
  assert.match(lines.join(), /GET host=a.test path=\/a status=404 ms=\d+ agent="%9b\\" x{253}"/);
});
