import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { describe, it } from "node:test";
import {
  connectToAnyAddress,
  connectToHost,
} from "../../../../../src/lib/platform/dial/connect.ts";
import { listenOnFreePort } from "../../../../support/listening.ts";
import { cannotRun, HAS_LOOPBACK_RANGE, LOOPBACK_RANGE } from "../../../../support/missing.ts";
import { until } from "../../../../support/until.ts";

const attempt = (timeoutMs: number) => ({
  deadline: performance.now() + timeoutMs,
  signal: new AbortController().signal,
  socket: undefined,
});

/** Returns the number of connections that the kernel dropped because a listen queue was full. */
function countListenOverflows(): number {
  const [names = [], values = []] = readFileSync("/proc/net/netstat", "utf8")
    .split("\n")
    .filter((line) => line.startsWith("TcpExt:"))
    .map((line) => line.split(" "));
  return Number(values[names.indexOf("ListenOverflows")]);
}

describe("connecting", () => {
  it("connects to any reachable address of either family, and reports the first error if all fail", async (t) => {
    if (!HAS_LOOPBACK_RANGE) return cannotRun(t, LOOPBACK_RANGE);
    const port = Number(
      (await listenOnFreePort(net.createServer((socket) => socket.end()))).split(":")[1],
    );
    for (const refusing of ["127.0.0.77", "::1"]) {
      const socket = await connectToAnyAddress([refusing, "127.0.0.1"], port, attempt(60_000));
      assert.equal(socket.remoteAddress, "127.0.0.1");
      socket.destroy();
    }
    await assert.rejects(connectToAnyAddress(["127.0.0.77", "127.0.0.78"], port, attempt(60_000)), {
      address: "127.0.0.77",
      code: "ECONNREFUSED",
    });
  });

  it("keeps waiting for a slow first address even if the second address refuses the connection [slow]", async () => {
    const script =
      "const s=require('net').createServer(c=>c.end()).listen({port:0,host:'127.0.0.1',backlog:1},()=>console.log(s.address().port))";
    const busy = spawn(process.execPath, ["-e", script], { stdio: ["ignore", "pipe", "inherit"] });
    const fillers: net.Socket[] = [];
    try {
      const [output] = await once(busy.stdout, "data");
      const port = Number(String(output));
      busy.kill("SIGSTOP");
      for (let number = 0; number < 2; number++) {
        const filler = net.connect(port, "127.0.0.1");
        fillers.push(filler);
        await once(filler, "connect");
      }
      const before = countListenOverflows();
      const connected = connectToAnyAddress(["127.0.0.1", "127.0.0.77"], port, attempt(60_000));
      await until("the listen queue overflows", () => countListenOverflows() > before);
      busy.kill("SIGCONT");
      const socket = await connected;
      assert.equal(socket.remoteAddress, "127.0.0.1");
      socket.destroy();
    } finally {
      for (const filler of fillers) filler.destroy();
      busy.kill("SIGKILL");
    }
  });

  it("rejects when aborted", async () => {
    const end = new AbortController();
    const connecting = connectToHost("localhost", 1, { timeoutMs: 60_000, signal: end.signal });
    end.abort(new Error("enough"));
    await assert.rejects(connecting, { message: "enough" });
  });
});
