import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { describe, it } from "node:test";
import {
  findSocketOwner,
  getConnectionOwner,
  markAsHealthCheckConnection,
  SUPPORTS_SOCKET_OWNER_LOOKUP,
} from "../../../../src/lib/platform/net/connection-owner.ts";

describe("the owner of a TCP connection", () => {
  async function identify(prepare: (client: Socket) => unknown): Promise<string> {
    const server = createServer({ allowHalfOpen: true }).listen(0, "127.0.0.1");
    await once(server, "listening");
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    const [[accepted]] = (await Promise.all([
      once(server, "connection"),
      once(client, "connect"),
    ])) as [[Socket], unknown];
    try {
      await prepare(client);
      return (await getConnectionOwner(accepted)).kind;
    } finally {
      for (const socket of [client, accepted]) socket.destroy();
      server.close();
    }
  }

  it("is privileged when it is the agent's own user", async () => {
    assert.equal(
      await identify(() => undefined),
      SUPPORTS_SOCKET_OWNER_LOOKUP ? "privileged" : "unsupported",
    );
  });

  it("is unknown once the client has closed its socket", async () => {
    assert.equal(
      await identify((client) => once(client.destroy(), "close")),
      SUPPORTS_SOCKET_OWNER_LOOKUP ? "unknown" : "unsupported",
    );
  });

  it("is not privileged when a health check opened the connection", async () => {
    assert.equal(await identify(markAsHealthCheckConnection), "health-check");
  });

  const line = (local: string, remote: string, uid: number, inode: number): string =>
    `   7: ${local} ${remote} 01 00000000:00000000 00:00000000 00000000  ${uid}        0 ${inode} 1 0000000000000000 20 4 30 10 -1`;
  const loopback6 = "00000000000000000000000001000000";
  const mapped = "0000000000000000FFFF00000100007F";
  const tables = [
    line("0100007F:2134", "0100007F:9C40", 0, 11),
    line("0100007F:9C40", "0200007F:2134", 0, 12),
    line("0100007F:9C40", "0100007F:2134", 1000, 13),
    line("0100007F:9C41", "0100007F:2134", 0, 0),
    line(`${loopback6}:9C42`, `${loopback6}:2134`, 1002, 14),
    line(`${mapped}:9C43`, `${mapped}:2134`, 1003, 15),
  ].join("\n");
  for (const [what, client, server, uid] of [
    ["the client's end of an IPv4 connection", "127.0.0.1:40000", "127.0.0.1:8500", 1000],
    ["no owner for a closed socket", "127.0.0.1:40001", "127.0.0.1:8500", undefined],
    ["an IPv6 connection", "::1:40002", "::1:8500", 1002],
    ["an IPv4 connection from an IPv6 socket", "127.0.0.1:40003", "127.0.0.1:8500", 1003],
  ] as const)
    it(`is read from the kernel's table: ${what}`, () =>
      assert.equal(findSocketOwner(tables, client, server), uid));
});
