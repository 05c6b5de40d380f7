import assert from "node:assert/strict";
import dgram from "node:dgram";
import { after, describe, it } from "node:test";
import { type Answer, decode, encode, type Question } from "dns-packet";
import {
  expandSearchNames,
  parseResolvConf,
} from "../../../../../src/lib/platform/dial/names/resolv-conf.ts";
import {
  HostResolver,
  parseHosts,
  sortAddressesByPrecedence,
} from "../../../../../src/lib/platform/dial/names/resolver.ts";

const open: dgram.Socket[] = [];
after(() => open.map((socket) => socket.close()));

/** Starts a DNS server for `names` and returns its address. Without `names`, it never responds. */
async function startNameServer(
  names?: Readonly<Record<string, string>>,
  queries: string[] = [],
): Promise<string> {
  const socket = dgram.createSocket("udp4");
  open.push(socket);
  socket.on("message", (bytes, from) => {
    const { id, questions = [] } = decode(bytes);
    const [question] = questions as readonly Question[];
    if (question === undefined || names === undefined) return;
    queries.push(`${question.name} ${question.type}`);
    const data = names[question.name];
    const responses: Answer[] =
      data !== undefined && question.type === "A"
        ? [{ type: "A", name: question.name, data, ttl: 0 }]
        : [];
    socket.send(
      encode({
        type: "response",
        id: id ?? 0,
        flags: data === undefined ? 3 : 0,
        questions: [question],
        answers: responses,
      }),
      from.port,
      from.address,
    );
  });
  await new Promise<void>((done) => socket.bind(0, "127.0.0.1", done));
  return `127.0.0.1:${socket.address().port}`;
}

const createResolver = (
  server: string,
  conf = "search one.test two.test\noptions timeout:30",
  hosts = "",
): HostResolver =>
  new HostResolver({
    hosts: () => parseHosts(hosts),
    resolvConf: () => ({
      ...parseResolvConf(`${conf}\noptions attempts:1`, "box"),
      servers: [server],
    }),
    elsewhere: async () => [],
  });

describe("host name resolution", () => {
  it("resolves IP addresses, hosts file entries and localhost while the name server is unresponsive [slow]", async () => {
    const names = createResolver(
      await startNameServer(),
      "options timeout:1",
      "10.0.0.1 Shop shop.test # the shop\n10.0.0.2 shop\nnonsense shop",
    );
    let isPending = true;
    const hangs = names.lookUp("gone.test").finally(() => {
      isPending = false;
    });
    assert.deepEqual(await names.lookUp("10.1.2.3"), ["10.1.2.3"]);
    assert.deepEqual(await names.lookUp("SHOP."), ["10.0.0.1", "10.0.0.2"]);
    assert.deepEqual(new Set(await names.lookUp("localhost")), new Set(["127.0.0.1", "::1"]));
    assert(isPending, "the pending lookup must not block the others");
    await assert.rejects(hangs, {
      code: "EAI_AGAIN",
      message: /^lookup gone\.test on 127\.0\.0\.1:\d+: i\/o timeout$/,
    });
  });

  it("cancels a lookup when aborted", async () => {
    const names = createResolver(await startNameServer());
    const end = new AbortController();
    const hangs = names.lookUp("gone.test", end.signal);
    end.abort();
    await assert.rejects(hangs, /i\/o timeout/);
  });

  it("tries the search domains in order, and reports an unknown host", async () => {
    const queries: string[] = [];
    const names = createResolver(await startNameServer({ "shop.two.test": "10.0.0.9" }, queries));
    assert.deepEqual(await names.lookUp("shop"), ["10.0.0.9"]);
    assert.deepEqual(
      queries.filter((each) => each.endsWith(" A")),
      ["shop.one.test A", "shop.two.test A"],
    );
    await assert.rejects(names.lookUp("none"), {
      code: "ENOTFOUND",
      message: /^lookup none on 127\.0\.0\.1:\d+: no such host$/,
    });
  });

  it("parses resolv.conf like the system resolver", () => {
    const conf = parseResolvConf(
      "# ours\nnameserver 10.0.0.1\nnameserver fe80::1\nnameserver x\nsearch a.test. b.test\noptions ndots:2 timeout:99 rotate\n",
      "box",
    );
    assert.deepEqual(conf, {
      servers: ["10.0.0.1:53", "[fe80::1]:53"],
      search: ["a.test", "b.test"],
      ndots: 2,
      timeoutMs: 30_000,
      attempts: 2,
    });
    assert.deepEqual(expandSearchNames("x.y", conf), ["x.y.a.test", "x.y.b.test", "x.y"]);
    assert.deepEqual(expandSearchNames("x.y.z", conf), ["x.y.z", "x.y.z.a.test", "x.y.z.b.test"]);
    assert.deepEqual(expandSearchNames("x.", conf), ["x."]);
    assert.deepEqual(parseResolvConf("", "box.corp.test").search, ["corp.test"]);
  });

  it("prefers destination addresses of the same class as one of the host's own addresses (RFC 6724)", () => {
    const [six, local, four] = ["2001:db8::1", "fd00::1", "10.0.0.1"];
    assert.deepEqual(
      sortAddressesByPrecedence([six, local, four], () => ["10.0.0.5", "::1"]),
      [four, six, local],
    );
    assert.deepEqual(
      sortAddressesByPrecedence([four, six], () => ["10.0.0.5", "2001:db8::5"]),
      [six, four],
    );
    assert.deepEqual(
      sortAddressesByPrecedence(["127.0.0.1", "::1"], () => ["127.0.0.1", "::1"]),
      ["::1", "127.0.0.1"],
    );
  });
});
