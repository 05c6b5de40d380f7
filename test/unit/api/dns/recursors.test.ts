import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { InstanceWithChecks } from "../../../../src/model/index.ts";
import { queryDns, type TestDnsResponse } from "../../../support/dns/client.ts";
import {
  buildInstances,
  type RecursorHandler,
  reply,
  TestDns,
  TestRecursor,
} from "../../../support/dns/servers.ts";

const GOOD: RecursorHandler = (question) => reply(question, ["192.0.2.1"]);
const SILENT: RecursorHandler = () => undefined;
const FAILING: RecursorHandler = (question) => reply(question, [], { code: 2 });

/** Returns a service with one instance whose address is a host name. */
function external(name: string): readonly InstanceWithChecks[] {
  return buildInstances("ext", 1).map((instance) => ({
    ...instance,
    service: { ...instance.service, address: name },
  }));
}

async function queryWithRecursors(
  handlers: readonly RecursorHandler[],
  text: string,
): Promise<{
  readonly heard: TestDnsResponse | undefined;
  readonly recursors: readonly TestRecursor[];
  readonly failed: number;
}> {
  const recursors = await Promise.all(handlers.map((one) => TestRecursor.start(one)));
  await using dns = await TestDns.start(
    { ext: external("www.example.test") },
    { recursors: recursors.map(({ address }) => address) },
  );
  try {
    const heard = await queryDns({ server: "127.0.0.1", port: dns.port, text });
    return { heard, recursors, failed: await dns.getCounter("recursor_failed") };
  } finally {
    for (const recursor of recursors) await recursor[Symbol.asyncDispose]();
  }
}

describe("Recursors", () => {
  it("forwards external names over the client's transport and relays the response", async () => {
    for (const transport of ["udp", "tcp"]) {
      const { heard, recursors } = await queryWithRecursors(
        [GOOD],
        `A www.example.test${transport === "tcp" ? " tcp" : ""}`,
      );
      assert.equal(heard?.head, "NOERROR qr ra");
      assert.deepEqual(heard?.answer, ["www.example.test 77 IN A 192.0.2.1"]);
      assert.deepEqual(recursors[0]?.queries, [`${transport} www.example.test`]);
    }
  });

  it("tries the next recursor after a timeout or error, and counts each failure [slow]", async () => {
    const { heard, failed } = await queryWithRecursors(
      [SILENT, FAILING, GOOD],
      "A www.example.test",
    );
    assert.deepEqual(heard?.answer, ["www.example.test 77 IN A 192.0.2.1"]);
    assert.equal(failed, 2);
  });

  it("reports silent recursors as a job until one answers", async () => {
    await using silent = await TestRecursor.start(SILENT);
    await using good = await TestRecursor.start(GOOD);
    await using dns = await TestDns.start(
      {},
      { recursors: [silent.address], recursorTimeoutMs: 10 },
    );
    const query = { server: "127.0.0.1", port: dns.port, text: "A www.example.test" };
    await queryDns(query);
    assert.equal(
      await dns.jobs.waitForError("DNS forwarding"),
      `recursor ${silent.address}: no response in 10 ms`,
    );
    dns.configure({ recursors: [good.address], recursorTimeoutMs: 5_000 });
    await queryDns(query);
    assert.deepEqual(dns.jobs.listOverdue(), []);
  });

  it("reports errors for different names as a job, but not those of one name", async () => {
    await using failing = await TestRecursor.start(FAILING);
    await using dns = await TestDns.start({}, { recursors: [failing.address] });
    const ask = (text: string) => queryDns({ server: "127.0.0.1", port: dns.port, text });
    for (const text of ["A a.test", "AAAA a.test", "A A.test"]) await ask(text);
    assert.deepEqual(dns.jobs.listOverdue(), []);
    await ask("A b.test");
    assert.match(await dns.jobs.waitForError("DNS forwarding"), /different names with an error/);
  });

  it("reports a recursor that refuses the agent as a job", async () => {
    await using refusing = await TestRecursor.start((query) => reply(query, [], { code: 5 }));
    await using dns = await TestDns.start({}, { recursors: [refusing.address] });
    await queryDns({ server: "127.0.0.1", port: dns.port, text: "A a.test" });
    assert.match(await dns.jobs.waitForError("DNS forwarding"), /refuses the queries/);
  });

  it("reports a forwarding loop as a job [slow]", async () => {
    await using dns = await TestDns.start({}, {});
    dns.configure({ recursors: [`127.0.0.1:${dns.port}`], recursorTimeoutMs: 30_000 });
    await queryDns({ server: "127.0.0.1", port: dns.port, text: "A a.test" });
    assert.match(await dns.jobs.waitForError("DNS forwarding"), /forwards them back/);
  });

  it("spreads queries over the recursors with the random strategy", async () => {
    await using first = await TestRecursor.start(GOOD);
    await using second = await TestRecursor.start(GOOD);
    const recursors = [first.address, second.address];
    await using dns = await TestDns.start({}, { recursors, recursorStrategy: "random" });
    for (let sent = 0; sent < 40; sent++)
      await queryDns({ server: "127.0.0.1", port: dns.port, text: `A n${sent}.example.test` });
    assert.ok(first.queries.length > 0 && second.queries.length > 0);
  });

  it("accepts NXDOMAIN without trying the next recursor", async () => {
    const { heard, recursors } = await queryWithRecursors(
      [(question) => reply(question, [], { code: 3 }), GOOD],
      "A www.example.test",
    );
    assert.equal(heard?.head, "NXDOMAIN qr ra");
    assert.deepEqual(recursors[1]?.queries, []);
  });

  it("returns SERVFAIL with the client's EDNS parameters when all recursors fail (Consul 1.8.7) [slow]", async () => {
    const { heard } = await queryWithRecursors([SILENT, FAILING], "A www.example.test edns=1232");
    assert.equal(heard?.head, "SERVFAIL qr rd ra");
    assert.deepEqual(heard?.additional, ["OPT 1232 0 0 0"]);
  });

  it("ignores a response with a mismatched ID or question (RFC 5452) [slow]", async () => {
    const other: RecursorHandler = (question) =>
      reply(question, ["192.0.2.66"], { id: ((question.id ?? 0) + 1) & 0xffff });
    const { heard } = await queryWithRecursors([other, GOOD], "A www.example.test");
    assert.deepEqual(heard?.answer, ["www.example.test 77 IN A 192.0.2.1"]);
    const wrongQuestion: RecursorHandler = (question) =>
      reply({ ...question, questions: [{ type: "A", name: "elsewhere.test" }] }, ["192.0.2.66"]);
    assert.deepEqual(
      (await queryWithRecursors([wrongQuestion, GOOD], "A www.example.test")).heard?.answer,
      ["www.example.test 77 IN A 192.0.2.1"],
    );
  });

  it("sets the TC bit when a response exceeds the client's UDP buffer", async () => {
    const long: RecursorHandler = (question) =>
      reply(
        question,
        Array.from({ length: 60 }, (_, n) => `192.0.2.${n}`),
      );
    const { heard } = await queryWithRecursors([long], "A www.example.test");
    assert.equal(heard?.head, "NOERROR qr tc ra");
    assert.deepEqual(heard?.question, ["www.example.test IN A"]);
    assert.equal(
      (await queryWithRecursors([long], "A www.example.test tcp")).heard?.answer.length,
      60,
    );
    assert.equal(
      (await queryWithRecursors([long], "A www.example.test edns=4096")).heard?.answer.length,
      60,
    );
  });

  it("resolves a service's external host name, retrying over TCP after truncation", async () => {
    const short: RecursorHandler = (question, transport) =>
      reply(question, transport === "udp" ? [] : ["192.0.2.7", "192.0.2.8"], {
        truncated: transport === "udp",
      });
    const { heard, recursors } = await queryWithRecursors([short], "A ext.service.consul");
    assert.deepEqual(heard?.answer, [
      "ext.service.consul 0 IN CNAME www.example.test",
      "www.example.test 0 IN A 192.0.2.7",
      "www.example.test 0 IN A 192.0.2.8",
    ]);
    assert.deepEqual(recursors[0]?.queries, ["udp www.example.test", "tcp www.example.test"]);
  });

  it("applies recursor changes on reload, and refuses external names without recursors", async () => {
    await using recursor = await TestRecursor.start(GOOD);
    await using dns = await TestDns.start({});
    const text = "A www.example.test";
    assert.equal(
      (await queryDns({ server: "127.0.0.1", port: dns.port, text }))?.head,
      "REFUSED qr rd",
    );
    dns.configure({ recursors: [recursor.address] });
    assert.equal(
      (await queryDns({ server: "127.0.0.1", port: dns.port, text }))?.head,
      "NOERROR qr ra",
    );
    dns.configure({});
    assert.equal(
      (await queryDns({ server: "127.0.0.1", port: dns.port, text }))?.head,
      "REFUSED qr rd",
    );
  });
});
