import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, Socket } from "node:net";
import { Duplex } from "node:stream";
import { after, before, describe, it } from "node:test";
import { enableSharedReadBuffer } from "../../../../../src/lib/platform/internals/shared-read-buffer.ts";
import { TestLog } from "../../../api/consul/scripted-backend.ts";

describe("enableSharedReadBuffer", () => {
  const log = new TestLog().logger;
  const server = createServer();
  before(() => once(server.listen(0, "127.0.0.1"), "listening"));
  after(() => server.close());

  async function pair(): Promise<{ readonly here: Socket; readonly there: Socket }> {
    const there = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [here] = (await once(server, "connection")) as [Socket];
    return { here, there };
  }

  it("reads all accepted sockets into one buffer and still emits end", async () => {
    const [first, second] = [await pair(), await pair()];
    const buffers = new Set<ArrayBufferLike>();
    for (const { here, there } of [first, second]) {
      const received = new Promise<string>((resolve) => {
        const onRead = (bytes: Buffer): boolean => {
          buffers.add(bytes.buffer);
          resolve(bytes.toString());
          return true;
        };
        assert.equal(
          enableSharedReadBuffer(here, onRead, log),
          true,
          "this Node version supports shared reads",
        );
      });
      there.write("hello");
      assert.equal(await received, "hello");
      there.end();
      await once(here, "end");
      here.destroy();
    }
    assert.equal(buffers.size, 1);
  });

  it("pauses when the callback returns false, until the socket is resumed", async () => {
    const { here, there } = await pair();
    const received: string[] = [];
    const onRead = (bytes: Buffer): boolean => {
      received.push(bytes.toString());
      here.emit("taken");
      return false;
    };
    enableSharedReadBuffer(here, onRead, log);
    there.write("one");
    await once(here, "taken");
    there.write("two");
    const again = once(here, "taken");
    here.resume();
    await again;
    assert.deepEqual(received, ["one", "two"]);
    here.destroy();
    there.destroy();
  });

  it("warns once if Node's private fields are missing", (t) => {
    const warn = t.mock.method(log, "warn");
    const socket = Object.assign(new Socket(), { _handle: {} });
    for (let attempt = 0; attempt < 2; attempt++)
      assert.equal(enableSharedReadBuffer(socket, Boolean, log), false);
    assert.equal(warn.mock.callCount(), 1);
  });

  it("returns false for unsupported sockets", () => {
    const onRead = (): boolean => true;
    for (const other of [new Socket(), new Duplex() as Socket])
      assert.equal(enableSharedReadBuffer(other, onRead, log), false);
  });
});
