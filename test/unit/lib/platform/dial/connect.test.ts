import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import net from "node:net";
import { describe, it } from "node:test";
import { connectTo, connectToAny } from "../../../../../src/lib/platform/dial/connect.ts";
import { listening } from "../../../../support/listening.ts";
import { until } from "../../../../support/until.ts";

const attempt = (timeoutMs: number) => ({ deadline: performance.now() + timeoutMs, signal: new AbortController().signal, socket: undefined });

/** Connections that the system has turned away since its queue was full. */
function overflows(): number {
  const [names = [], values = []] = readFileSync("/proc/net/netstat", "utf8")
    .split("\n")
    .filter((line) => line.startsWith("TcpExt:"))
    .map((line) => line.split(" "));
  return Number(values[names.indexOf("ListenOverflows")]);
}

describe("connecting", () => {
  it("takes whichever address answers, of either family, and tells what the first one said when none does", async () => {
    const port = Number((await listening(net.createServer((socket) => socket.end()))).split(":")[1]);
    for (const refusing of ["127.0.0.77", "::1"]) {
      const socket = await connectToAny([refusing, "127.0.0.1"], port, attempt(60_000));
      assert.equal(socket.remoteAddress, "127.0.0.1");
      socket.destroy();
    }
    await assert.rejects(connectToAny(["127.0.0.77", "127.0.0.78"], port, attempt(60_000)), { address: "127.0.0.77", code: "ECONNREFUSED" });
  });

  it("waits for an address that takes a second, though the next one refuses at once", async () => {
    const script = "const s=require('net').createServer(c=>c.end()).listen({port:0,host:'127.0.0.1',backlog:1},()=>console.log(s.address().port))";
    const busy = spawn(process.execPath, ["-e", script], { stdio: ["ignore", "pipe", "inherit"] });
    const fillers: net.Socket[] = [];
    try {
      const [said] = await once(busy.stdout, "data");
      const port = Number(String(said));
      busy.kill("SIGSTOP");
      for (let number = 0; number < 2; number++) {
        const filler = net.connect(port, "127.0.0.1");
        fillers.push(filler);
        await once(filler, "connect");
      }
      const before = overflows();
      const connected = connectToAny(["127.0.0.1", "127.0.0.77"], port, attempt(60_000));
      await until("the queue is full", () => overflows() > before);
      busy.kill("SIGCONT");
      const socket = await connected;
      assert.equal(socket.remoteAddress, "127.0.0.1");
      socket.destroy();
    } finally {
      for (const filler of fillers) filler.destroy();
      busy.kill("SIGKILL");
    }
  });

  it("ends when it is given up", async () => {
    const end = new AbortController();
    const given = connectTo("localhost", 1, { timeoutMs: 60_000, signal: end.signal });
    end.abort(new Error("enough"));
    await assert.rejects(given, { message: "enough" });
  });
});
