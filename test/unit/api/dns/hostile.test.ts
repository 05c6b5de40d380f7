import assert from "node:assert/strict";
import dgram from "node:dgram";
import net from "node:net";
import { describe, it } from "node:test";
import dnsPacket from "dns-packet";
import { RECORD_TYPE } from "../../../../src/api/dns/codes.ts";
import { encodeReply } from "../../../../src/api/dns/encode.ts";
import { buildCnameTargetQuestion } from "../../../../src/api/dns/question.ts";
import { buildTxtRecord } from "../../../../src/api/dns/records.ts";
import { createEmptyReply } from "../../../../src/api/dns/reply.ts";
import {
  encodeTestQuery,
  exchangeTcp,
  exchangeUdp,
  queryDns,
} from "../../../support/dns/client.ts";
import { buildInstances, TestDns } from "../../../support/dns/servers.ts";
import { createSeededRandom } from "../../../support/numbers.ts";
import { until } from "../../../support/until.ts";

const WEB = { web: buildInstances("web", 3) };

async function isServing(dns: TestDns, how = ""): Promise<boolean> {
  return (
    (await queryDns({ server: "127.0.0.1", port: dns.port, text: `A web.service.consul${how}` }))
      ?.answer.length === 3
  );
}

describe("DNS under hostile input", () => {
  it("keeps serving after thousands of malformed messages and counts them [slow]", async () => {
    await using dns = await TestDns.start(WEB);
    const next = createSeededRandom(7);
    const socket = dgram.createSocket("udp4");
    const good = encodeTestQuery("SRV web.service.consul edns=1232 subnet=10.0.0.0/8");
    for (let round = 0; round < 3_000; round++) {
      const bytes =
        round % 3 === 0
          ? Buffer.from(Array.from({ length: next(80) }, () => next(256)))
          : Buffer.from(good.subarray(0, 1 + next(good.length)));
      for (let flips = next(4); flips > 0 && bytes.length > 0; flips--)
        bytes[next(bytes.length)] = next(256);
      await new Promise<void>((resolve) =>
        socket.send(bytes, dns.port, "127.0.0.1", () => resolve()),
      );
      if (round % 50 === 0) assert.equal(await isServing(dns), true);
    }
    socket.close();
    assert.equal(await isServing(dns), true);
    assert.ok((await dns.getCounter("malformed")) > 500);
  });

  it("returns SERVFAIL when building a response fails, and serves the next query", async () => {
    const [instance] = buildInstances("bad", 1);
    const bad = { ...instance, service: undefined } as never;
    await using dns = await TestDns.start({ ...WEB, bad: [bad] });
    for (const how of ["", " tcp"]) {
      assert.match(
        (
          await queryDns({
            server: "127.0.0.1",
            port: dns.port,
            text: `SRV bad.service.consul${how}`,
          })
        )?.head ?? "",
        /^SERVFAIL/,
      );
      assert.equal(await isServing(dns, how), true);
    }
  });

  it("serves other clients while connections stall on incomplete messages", async () => {
    await using dns = await TestDns.start(WEB);
    const slow = Array.from({ length: 20 }, () =>
      net.connect({ host: "127.0.0.1", port: dns.port }),
    );
    for (const [at, socket] of slow.entries())
      socket
        .on("error", () => {})
        .write(at % 2 === 0 ? Buffer.from([0xff, 0xff, 1, 2, 3]) : Buffer.from([0]));
    assert.equal(await isServing(dns, " tcp"), true);
    for (const socket of slow) socket.destroy();
  });

  it("responds to a client that half-closes, then closes the connection (RFC 7766 §6.2.4)", async () => {
    await using dns = await TestDns.start(WEB);
    const question = encodeTestQuery("A web.service.consul");
    const framed = Buffer.concat([Buffer.from([0, question.length]), question]);
    const socket = net.connect({ host: "127.0.0.1", port: dns.port, allowHalfOpen: true });
    socket.end(Buffer.concat([framed, framed]));
    const chunks: Buffer[] = [];
    for await (const chunk of socket) chunks.push(chunk as Buffer);
    const got = Buffer.concat(chunks);
    assert.equal(got.length, 2 * (2 + got.readUInt16BE(0)));
  });

  it("handles pipelined queries split at arbitrary offsets [slow]", async () => {
    await using dns = await TestDns.start(WEB);
    const question = encodeTestQuery("A web.service.consul");
    const length = Buffer.alloc(2);
    length.writeUInt16BE(question.length);
    const all = Buffer.concat(Array.from({ length: 300 }, () => [length, question]).flat());
    const socket = net.connect({ host: "127.0.0.1", port: dns.port });
    let got = 0;
    socket.on("data", (bytes: Buffer) => {
      got += bytes.length;
    });
    for (let at = 0; at < all.length; at += 97) socket.write(all.subarray(at, at + 97));
    const one = (await exchangeTcp("127.0.0.1", dns.port, question))?.length ?? 0;
    await until("all responses have arrived", () => got === 300 * (one + 2));
    socket.destroy();
  });

  it("keeps serving other clients when one does not read its responses [slow]", async () => {
    await using dns = await TestDns.start({ ...WEB, many: buildInstances("many", 1_500) });
    const question = encodeTestQuery("SRV many.service.consul");
    const length = Buffer.alloc(2);
    length.writeUInt16BE(question.length);
    const greedy = net.connect({ host: "127.0.0.1", port: dns.port });
    greedy.on("error", () => {}).pause();
    for (let count = 0; count < 200; count++) greedy.write(Buffer.concat([length, question]));
    assert.equal(await isServing(dns, " tcp"), true);
    greedy.destroy();
  });

  it("truncates a large response to a random subset that fits 64 KiB over TCP or the client's UDP buffer [slow]", async () => {
    await using dns = await TestDns.start({ many: buildInstances("many", 5_000) });
    const first = new Set<string>();
    for (let round = 0; round < 3; round++) {
      const bytes = await exchangeTcp(
        "127.0.0.1",
        dns.port,
        encodeTestQuery("SRV many.service.consul edns=1232 subnet=2001:db8::/128"),
      );
      assert.ok(
        bytes !== undefined && bytes.length > 64_000 && bytes.length <= 65_535,
        `${bytes?.length} bytes`,
      );
      const response = await queryDns({
        server: "127.0.0.1",
        port: dns.port,
        text: "SRV many.service.consul tcp",
      });
      assert.equal(response?.head, "NOERROR qr aa tc rd");
      assert.equal(response?.answer.length, response?.additional.length);
      first.add(response?.answer.join() ?? "");
    }
    assert.ok(first.size > 1, "the sample should vary");
    for (const size of [700, 1232, 4096, 65_535]) {
      const bytes = await exchangeUdp(
        "127.0.0.1",
        dns.port,
        encodeTestQuery(`SRV many.service.consul subnet=2001:db8::/128 edns=${size}`),
      );
      assert.ok(
        bytes !== undefined && bytes.length <= size && bytes.length > size / 2,
        `${bytes?.length} bytes for ${size}`,
      );
    }
  });

  it("keeps the low bits of an overflowing TTL like Consul 1.8.7, and omits an oversized TXT record", () => {
    const question = buildCnameTargetQuestion("x.consul", RECORD_TYPE.ANY);
    const reply = createEmptyReply(question);
    reply.answers = [
      buildTxtRecord("x.consul", "e".repeat(80_000), 1),
      buildTxtRecord("x.consul", "short", 2_000_000 * 3_600),
    ];
    const written = encodeReply(reply, true);
    assert.ok(written !== undefined);
    const { answers: kept = [] } = dnsPacket.decode(written);
    assert.deepEqual(
      kept.map((record) => [record.type, "ttl" in record ? record.ttl : undefined]),
      [["TXT", 2_905_032_704]],
    );
  });

  it("shuffles records roughly uniformly [slow]", async () => {
    await using dns = await TestDns.start(WEB);
    const times = new Map<number, number>();
    for (let round = 0; round < 300; round++) {
      const bytes = await exchangeUdp(
        "127.0.0.1",
        dns.port,
        encodeTestQuery("A web.service.consul"),
      );
      const first = bytes?.[12 + 24 + 15] ?? -1; // last byte of the first address
      times.set(first, (times.get(first) ?? 0) + 1);
    }
    assert.deepEqual([...times.keys()].sort(), [0, 1, 2]);
    for (const count of times.values()) assert.ok(count > 60, `${[...times]}`);
  });
});
