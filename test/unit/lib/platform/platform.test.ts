import assert from "node:assert/strict";
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import {
  createRealPlatform,
  parseAddress,
  type RealPlatform,
} from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { until } from "../../../support/until.ts";

/** This limit is generous, because a heavily loaded test machine can stall for a long time. */
const CONNECT_MS = 30_000;

let directory: string;
let platform: RealPlatform;
const scope = new Scope();
const lines: string[] = [];

before(async () => {
  directory = await mkdtemp(join(tmpdir(), "kvorum-platform-"));
  platform = createRealPlatform(scope, {
    log: { level: "info", write: (text) => void lines.push(text) },
  });
});
after(async () => {
  await scope[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
});

describe("clock", () => {
  it("fires a timer once after its delay, unless it is canceled", async () => {
    const { clock } = platform;
    const begun = clock.now();
    let cancelled = 0;
    for (const ms of [0, 5, 2 ** 40]) clock.after(ms, () => void cancelled++)[Symbol.dispose]();
    await new Promise<void>((resolve) => clock.after(20, resolve));
    assert.ok(clock.now() - begun >= 19);
    await new Promise<void>((resolve) => clock.after(0, resolve));
    await new Promise<void>((resolve) => clock.soon(resolve));
    assert.equal(cancelled, 0);
    assert.ok(Math.abs(clock.wall() - Date.now()) < 1000);
  });
});

describe("random", () => {
  it("returns uniform integers below the bound and the requested number of bytes", () => {
    const counts = new Map([0, 1, 2].map((value) => [value, 0]));
    for (let round = 0; round < 9000; round++) {
      const value = platform.random.int(3);
      counts.set(value, (counts.get(value) ?? 0) + 1);
    }
    assert.deepEqual([...counts.keys()], [0, 1, 2]);
    // These bounds are eight standard deviations from the expected count of 3000.
    for (const count of counts.values())
      assert.ok(count > 2600 && count < 3400, `${count} of 9000`);
    for (let at = 0; at < 1000; at++) assert.ok(platform.random.int(2 ** 48) < 2 ** 48);
    assert.equal(platform.random.int(1), 0);
    for (const count of [0, 1, 16, 1023, 5000])
      assert.equal(platform.random.bytes(count).length, count);
    assert.notDeepEqual(platform.random.bytes(16), platform.random.bytes(16));
    assert.throws(() => platform.random.int(0));
  });
});

describe("network", () => {
  it("transfers data in both directions and reports the close", async () => {
    const events: string[] = [];
    const ends: string[] = [];
    const listener = await platform.network.listen("127.0.0.1:0", (connection) => ({
      onData: (bytes) => {
        events.push(bytes.toString());
        connection.write(Buffer.from("pong"));
      },
      onClose: (error) => void ends.push(`server ${error}`),
    }));
    assert.match(listener.address, /^127\.0\.0\.1:\d+$/);
    const responded = new Promise<string>((resolve, reject) => {
      platform.network
        .connect(
          listener.address,
          (connection) => ({
            onData: (bytes) => {
              resolve(bytes.toString());
              connection.end();
            },
            onClose: (error) => void ends.push(`client ${error}`),
          }),
          CONNECT_MS,
        )
        .then((connection) => {
          assert.equal(connection.remote, listener.address);
          assert.equal(connection.write(Buffer.from("ping")), true);
        }, reject);
    });
    assert.equal(await responded, "pong");
    await listener[Symbol.asyncDispose]();
    await until("both sides report the close", () => ends.length === 2);
    assert.deepEqual(events, ["ping"]);
    assert.deepEqual(ends.sort(), ["client undefined", "server undefined"]);
  });

  it("signals backpressure, reports the buffered size and emits drain", async () => {
    let drained = false;
    let received = 0;
    const count = (bytes: Buffer): void => {
      received += bytes.length;
    };
    const onDrain = (): void => {
      drained = true;
    };
    const listener = await platform.network.listen("127.0.0.1:0", (connection) => {
      connection.pause();
      platform.clock.after(30, () => connection.resume());
      return { onData: count, onClose: () => {} };
    });
    const none = { onData: () => {}, onClose: () => {} };
    const connection = await platform.network.connect(
      listener.address,
      () => ({ ...none, onDrain }),
      CONNECT_MS,
    );
    let sent = 0;
    for (let goesOn = true; goesOn; sent += 1_000_000)
      goesOn = connection.write(Buffer.alloc(1_000_000));
    assert.ok(connection.buffered > 0);
    await until("all data has been received", () => drained && received === sent);
    assert.equal(connection.buffered, 0);
    connection.destroy();
    assert.equal(connection.write(Buffer.from("late")), false);
    await listener[Symbol.asyncDispose]();
  });

  it("rejects a refused connection and an occupied, non-local or malformed address", async () => {
    const handlers = () => ({ onData: () => {}, onClose: () => {} });
    await using listener = await platform.network.listen("127.0.0.1:0", handlers);
    await assert.rejects(platform.network.connect("127.0.0.1:1", handlers, CONNECT_MS), {
      code: "unavailable",
      message: /^Cannot connect to 127\.0\.0\.1:1: /,
    });
    await assert.rejects(platform.network.listen(listener.address, handlers), {
      code: "unavailable",
      message: /EADDRINUSE/,
    });
    await assert.rejects(platform.network.listen("203.0.113.1:0", handlers), {
      code: "unavailable",
    });
    await assert.rejects(platform.network.connect("nonsense", handlers, CONNECT_MS), {
      code: "bad-request",
    });
  });

  it("parses IPv4 and IPv6 addresses", () => {
    assert.deepEqual(parseAddress("10.0.0.1:8300"), { host: "10.0.0.1", port: 8300 });
    assert.deepEqual(parseAddress("[::1]:8300"), { host: "::1", port: 8300 });
    for (const address of ["10.0.0.1", "a:b", "::1:8300", "x:70000", ""])
      assert.throws(() => parseAddress(address), { code: "bad-request" });
  });
});

describe("files", () => {
  it("restricts files and private directories to their owner, including existing directories", async () => {
    const { files } = platform;
    const [open, closed] = [join(directory, "open"), join(directory, "closed")];
    await files.makeDirectory(open);
    await files.makeDirectory(closed);
    await files.makeDirectory(closed, { private: true });
    await files.replace(join(open, "key"), Buffer.from("secret"));
    await files.replace(join(open, "key"), Buffer.from("another"));
    const modes = await Promise.all(
      [closed, join(open, "key")].map(async (path) => (await stat(path)).mode & 0o077),
    );
    assert.deepEqual(modes, [0, 0]);
  });

  it("reads, writes, replaces, lists and removes", async () => {
    const { files } = platform;
    const inner = join(directory, "a", "b");
    await files.makeDirectory(inner);
    const path = join(inner, "file");
    assert.equal(await files.read(path), undefined);
    assert.equal(await files.size(path), undefined);
    const writer = await files.create(path);
    await writer.write(Buffer.from("hello "));
    await writer.write(Buffer.from("world"));
    await writer.sync();
    await writer.close();
    assert.equal((await files.read(path))?.toString(), "hello world");
    assert.equal((await files.readAt(path, 6, 100)).toString(), "world");
    await files.replace(path, Buffer.from("new"));
    assert.equal(await files.size(path), 3);
    await files.rename(path, join(inner, "other"));
    assert.deepEqual(await files.list(inner), ["other"]);
    await files.remove(join(directory, "a"));
    await files.remove(join(directory, "a"));
    assert.deepEqual(await files.list(inner), []);
  });

  it("fails with code disk and the path", async () => {
    const { files } = platform;
    await writeFile(join(directory, "plain"), "");
    await assert.rejects(files.create(join(directory, "none", "x")), {
      code: "disk",
      message: /^Cannot create ".*none\/x": ENOENT/,
    });
    await assert.rejects(files.readAt(join(directory, "none"), 0, 1), {
      code: "disk",
      message: /^Cannot read ".*none": ENOENT/,
    });
    await assert.rejects(files.list(join(directory, "plain")), {
      code: "disk",
      message: /ENOTDIR/,
    });
  });
});

describe("log", () => {
  it("prints lines in Consul's format and applies level changes", () => {
    lines.length = 0;
    const logger = platform.log.logger.named("server").named("raft");
    logger.debug("not seen");
    logger.info("entering follower state", {
      follower: "Node at 1",
      leader: "",
      n: 3,
      none: undefined,
      ok: true,
    });
    platform.setLogLevel("error");
    logger.warn("not seen");
    platform.setLogLevel("trace");
    logger.trace("seen");
    platform.setLogLevel("info");
    assert.equal(lines.length, 2);
    assert.match(
      lines[0] ?? "",
      /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z \[INFO\] {2}agent\.server\.raft: entering follower state: follower="Node at 1" leader= n=3 ok=true\n$/,
    );
    assert.match(lines[1] ?? "", / \[TRACE\] agent\.server\.raft: seen\n$/);
  });

  it("prints JSON with Consul's field names", async () => {
    await using own = new Scope();
    const printed: string[] = [];
    const json = createRealPlatform(own, {
      log: { level: "info", json: true, write: (text) => void printed.push(text) },
    });
    json.log.logger.warn("careful", { service: "a b" });
    const line = JSON.parse(printed[0] ?? "");
    assert.deepEqual(
      { ...line, "@timestamp": 0 },
      {
        "@level": "warn",
        "@message": "careful",
        "@module": "agent",
        "@timestamp": 0,
        service: "a b",
      },
    );
    assert.match(line["@timestamp"], /^\d{4}-.*\.\d{6}Z$/);
  });

  it("delivers lines at a listener's level until it is disposed", () => {
    const events: string[] = [];
    const listening = platform.log.listen(
      "debug",
      (line) => void events.push(`${line.level} ${line.message}`),
    );
    platform.log.logger.debug("one");
    platform.log.logger.trace("two");
    listening[Symbol.dispose]();
    platform.log.logger.error("three");
    assert.deepEqual(events, ["debug one"]);
  });
});

describe("signals", () => {
  it("delivers signals to a listener until it is disposed", async (t) => {
    // Remove the existing SIGHUP listeners, because the test harness would exit on that signal.
    // Restore them afterward, since other test files share this process.
    const otherListeners = process.rawListeners("SIGHUP") as (() => void)[];
    process.removeAllListeners("SIGHUP");
    t.after(() => {
      for (const listener of otherListeners) process.on("SIGHUP", listener);
    });
    const events: string[] = [];
    const listening = platform.signals.onSignal((signal) => void events.push(signal));
    process.kill(process.pid, "SIGHUP");
    await until("the signal is delivered", () => events.length === 1);
    listening[Symbol.dispose]();
    assert.deepEqual(events, ["SIGHUP"]);
    assert.equal(process.listenerCount("SIGHUP"), 0);
  });
});
