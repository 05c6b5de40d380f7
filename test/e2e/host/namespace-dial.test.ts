import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readlinkSync } from "node:fs";
import { it } from "node:test";
import { dialInNamespace } from "../../../src/lib/platform/index.ts";
import { NodeOutboundHttpClient } from "../../../src/lib/platform/net/http-client.ts";
import { cannotRun } from "../../support/missing.ts";
import { findMissingNetworkRequirement } from "../../support/network.ts";

const SERVER = `
require("http").createServer((_, response) => response.end("inside")).listen(80, () => console.log("up"));
process.stdin.on("end", () => process.exit()).resume();`;

it("connects to a server that is reachable only from another network namespace", async (t) => {
  const missing = findMissingNetworkRequirement();
  if (missing !== undefined) return cannotRun(t, missing);
  const script = 'ip link set lo up && exec "$@"';
  const server = spawn("unshare", [
    "--net",
    "sh",
    "-c",
    script,
    "sh",
    process.execPath,
    "-e",
    SERVER,
  ]);
  t.after(() => server.kill());
  await once(server.stdout, "data");
  const own = readlinkSync("/proc/self/ns/net");
  const namespace = `/proc/${server.pid}/ns/net`;
  const limits = { timeoutMs: 60_000, signal: new AbortController().signal };
  const { body } = await new NodeOutboundHttpClient().request({
    ...limits,
    method: "GET",
    url: "http://127.0.0.1/",
    headers: [],
    keepBytes: 100,
    direct: { namespace },
  });
  assert.equal(body.retained.toString(), "inside");
  await assert.rejects(
    dialInNamespace({ host: "127.0.0.1", port: 81, namespace }, limits),
    /connection refused/,
  );
  assert.equal(readlinkSync("/proc/self/ns/net"), own);
});
