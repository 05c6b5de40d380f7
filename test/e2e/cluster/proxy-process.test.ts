import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { Agent, get, type IncomingMessage } from "node:http";
import { get as getSecurely } from "node:https";
import { connect } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { freeLoopback } from "../../support/addresses.ts";
import { createTempDirectory, isAlive, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { SERVER_CERT, SERVER_KEY } from "../../support/tls.ts";
import { until } from "../../support/until.ts";

const PUBLISHED_PORT = 18_080;
const INGRESS_PORT = 18_081;
const HTTPS_PORT = 18_082;
/** Answers HTTP and UDP. It exits with the test's directory, because it outlives the agent. */
const TASK_SCRIPT = `
  const { PORT_80, PORT_53 } = process.env;
  http.createServer({ keepAliveTimeout: 0 }, (_, response) => response.end("ok")).listen(PORT_80);
  const udp = dgram.createSocket("udp4").bind(Number(PORT_53), process.argv[2]);
  udp.on("message", (data, from) => udp.send(data, from.port, from.address));
  setInterval(() => fs.existsSync(process.argv[1]) || process.exit(), 200);`;

describe("the proxy process", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("proxy");
  let server: ServerProcess;
  before(async () => {
    const address = `${await freeLoopback()}.1`;
    const ports = { ingress_http_port: INGRESS_PORT, ingress_https_port: HTTPS_PORT };
    const config = { bootstrap: true, engine: "none", ...ports };
    const flags = ["-enable-process-tasks"];
    server = new ServerProcess({ program: PROGRAM, name: "a", address, directory, config, flags });
    server.start();
    await server.waitForHttp();
  });
  after(async () => {
    await server.kill();
    removeDirectory(directory);
  });

  const kvorum = (...args: readonly string[]) =>
    promisify(execFile)(PROGRAM, args, {
      env: { ...process.env, KVORUM_HTTP_ADDR: `${server.address}:8500` },
    });
  const getControlPath = (): string => join(server.dataDirectory, "proxy", "control.sock");
  /** Returns the PID of each proxy that an agent has started or connected to. */
  const listPids = (): readonly number[] =>
    [...server.process.log().matchAll(/(?:Started the|the running) proxy: pid=(\d+)/g)].map(
      ([, pid]) => Number(pid),
    );
  const getPid = (): number => listPids().at(-1) ?? assert.fail("no proxy has started");
  const request = async (port: number, agent: Agent | false = false): Promise<string> => {
    const sent = get({ host: server.address, port, agent });
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    return text(response);
  };
  const waitUntilServed = async (): Promise<void> => {
    for (const port of [PUBLISHED_PORT, INGRESS_PORT])
      await until(`port ${port} responds`, async () => (await request(port)) === "ok");
  };
  const waitForExit = (pid: number) => until("the proxy has exited", () => !isAlive(pid));
  const startAgent = async (...flags: readonly string[]): Promise<void> => {
    const known = listPids().length;
    server.start(flags);
    await until("the agent has a proxy", () => listPids().length > known);
  };

  /** Runs `change`, and checks that no request fails and an open connection survives meanwhile. */
  const assertUninterrupted = async (change: () => Promise<void>): Promise<void> => {
    const held = connect(PUBLISHED_PORT, server.address);
    const answer = text(held);
    await once(held, "connect");
    held.write("GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    const keepAlive = new Agent({ keepAlive: true });
    const results = new Set<string>();
    let isDone = false;
    const send = async (port: number, agent: Agent | false): Promise<void> => {
      for (; !isDone; await sleep(10)) results.add(await request(port, agent).catch(String));
    };
    const load = [
      send(PUBLISHED_PORT, false),
      send(INGRESS_PORT, false),
      send(INGRESS_PORT, keepAlive),
    ];
    await change().finally(() => (isDone = true));
    await Promise.all(load);
    keepAlive.destroy();
    assert.deepEqual([...results], ["ok"]);
    held.write("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n");
    assert.equal((await answer).match(/200 OK/g)?.length, 2);
  };

  it("starts with the first port, and has a private control socket", async () => {
    assert(!existsSync(getControlPath()));
    await until("the service is created", () =>
      kvorum(
        ...["service", "create", "--detach", "--name=web", "--label=kvorum.route=/:80"],
        ...[`--publish=${PUBLISHED_PORT}:80`, `--publish=${PUBLISHED_PORT}:53/udp`],
        ...["process", process.execPath, "-e", TASK_SCRIPT, directory, server.address],
      ),
    );
    await waitUntilServed();
    assert.notEqual(getPid(), server.process.pid);
    assert.equal(statSync(join(getControlPath(), "..")).mode & 0o777, 0o700);
    assert.doesNotMatch(server.process.log(), /MaxListenersExceededWarning/);
  });

  it("stops serving routes on a node that was removed, even if they change later", async (t) => {
    const address = server.address.replace(/1$/, "2");
    const role = { server: false, retry_join: [server.address] };
    const worker = new ServerProcess({
      ...{ program: PROGRAM, name: "b", address, directory: join(directory, "b") },
      config: { ...role, engine: "none", ingress_http_port: INGRESS_PORT },
    });
    t.after(() => worker.stop());
    worker.start();
    const ask = (): Promise<string> =>
      fetch(`http://${address}:${INGRESS_PORT}`).then(
        (response) => response.text(),
        () => "closed",
      );
    await until("the worker serves the route", async () => (await ask()) === "ok");
    await kvorum("node", "rm", "--force", "b");
    await until("the worker's port is closed", async () => (await ask()) === "closed");
    for (const [path, body] of [
      ["/other", "404 Not Found"],
      ["/", "ok"],
    ]) {
      await kvorum("service", "update", "--detach", `--label-add=kvorum.route=${path}:80`, "web");
      await until(
        "the route has changed",
        async () => (await request(INGRESS_PORT)).trim() === body,
      );
    }
    assert.equal(await ask(), "closed");
  });

  it("keeps serving while the agent restarts or crashes, and reports to the next agent", async () => {
    await assertUninterrupted(async () => {
      assert.equal(await server.stop(), 0);
      await startAgent();
      await server.kill();
      await startAgent();
      await until("the metrics count bytes", async () => {
        const url = `http://${server.address}:8500/v1/agent/metrics`;
        return /traffic\.bytes_sent/.test(await (await fetch(url)).text());
      });
    });
    assert.equal(new Set(listPids()).size, 1);
  });

  it("hands its ports to a successor with other settings, and exits once it has drained", async () => {
    const old = getPid();
    await assertUninterrupted(async () => {
      await server.stop();
      await startAgent("-hcl=proxy_processes=2");
      await until("the successor has opened its UDP port", () => {
        return server.process.log().match(/Opened a published port: port=\d+\/udp/g)?.length === 2;
      });
      assert(isAlive(old));
    });
    await waitForExit(old);
    const udp = createSocket("udp4");
    let reply = "";
    udp.on("message", (data) => (reply = String(data))).unref();
    await until("UDP is answered", () => {
      udp.send("ping", PUBLISHED_PORT, server.address);
      return reply === "ping";
    });
    udp.close();
  });

  it("keeps serving through a worker process while the main process is suspended", async () => {
    process.kill(getPid(), "SIGSTOP");
    await waitUntilServed().finally(() => process.kill(getPid(), "SIGCONT"));
  });

  it("is restarted if it dies, and leaves no worker behind", async () => {
    const pid = getPid();
    const worker = Number.parseInt(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"), 10);
    assert(isAlive(worker));
    process.kill(pid, "SIGKILL");
    await waitForExit(worker);
    await until("another proxy runs", () => getPid() !== pid);
    await waitUntilServed();
  });

  it("is adopted by an agent that starts locked, and serves until it is unlocked", async () => {
    const { stdout } = await kvorum("swarm", "update", "--autolock");
    const UnlockKey = /SWMKEY-\S+/.exec(stdout)?.[0];
    const engineUrl = `http://${server.address}:8500/v1/engine`;
    const getState = async (): Promise<string> => (await fetch(`${engineUrl}/info`)).text();
    const pid = getPid();
    await assertUninterrupted(async () => {
      await server.stop();
      await startAgent("-hcl=proxy_processes=2");
      await until("the agent is locked", async () => (await getState()).includes('"locked"'));
      await waitUntilServed();
      const headers = { "Content-Type": "application/json" };
      const body = JSON.stringify({ UnlockKey });
      const response = await fetch(`${engineUrl}/swarm/unlock`, { method: "POST", headers, body });
      assert.equal(response.status, 200);
      await until("the agent is unlocked", async () => (await getState()).includes('"active"'));
    });
    await until("autolock is off", () => kvorum("swarm", "update", "--autolock=false"));
    assert.equal(getPid(), pid);
  });

  it("keeps its certificates while a new agent has only its saved table", async () => {
    const file = join(directory, "tls.pem");
    writeFileSync(file, SERVER_CERT + SERVER_KEY);
    await kvorum("secret", "create", "tls", file);
    await kvorum("service", "update", "--detach", "--label-add=kvorum.route.tls=tls", "web");
    const requestSecurely = async (): Promise<string> => {
      const options = { host: server.address, port: HTTPS_PORT, rejectUnauthorized: false };
      const [response] = await once(getSecurely({ ...options, agent: false }), "response");
      return text(response);
    };
    await until("HTTPS is served", async () => (await requestSecurely()) === "ok");
    await server.stop();
    // As a client, the agent finds no server.
    await startAgent("-hcl=server=false bootstrap=false");
    await until("the agent uses its saved table", () =>
      server.process.log().includes("using the saved routing table"),
    );
    // A stopping agent first finishes its calls to the proxy.
    await server.stop();
    assert.equal(await requestSecurely(), "ok");
  });

  it("exits when the control socket is deleted", async () => {
    await server.stop();
    rmSync(getControlPath());
    await waitForExit(getPid());
  });

  it("exits when its agent does not return within the grace period", async () => {
    await startAgent('-hcl=proxy_grace_period="1s"');
    await server.kill();
    await waitForExit(getPid());
  });

  it("exits when it has no ports left", async () => {
    await startAgent();
    await waitUntilServed();
    const labels = ["--label-rm=kvorum.route", "--label-rm=kvorum.route.tls"];
    const ports = ["--publish-rm=80", "--publish-rm=53/udp"];
    await kvorum("service", "update", "--detach", ...labels, ...ports, "web");
    await waitForExit(getPid());
  });

  it("exits when the agent leaves", async () => {
    await kvorum("service", "update", "--detach", "--label-add=kvorum.route=/:80", "web");
    await until("a proxy runs", () => isAlive(getPid()));
    await kvorum("leave");
    await waitForExit(getPid());
  });
});
