import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { TLSSocket } from "node:tls";
import { realClock } from "../../../../src/lib/platform/index.ts";
import { NodeOutboundHttpClient } from "../../../../src/lib/platform/net/http-client.ts";
import type { ReceiverSpec } from "../../../../src/model/index.ts";
import type { Delivery } from "../../../../src/server/notify/courier.ts";
import type { Notice } from "../../../../src/server/notify/planner.ts";
import { MessageSender } from "../../../../src/server/notify/sender.ts";
import { toNotifiedProblem } from "../../../../src/server/notify/sightings.ts";
import { validateReceiver } from "../../../../src/server/notify/validate.ts";
import { SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";

const MARKUP = "<!channel> @here <https://a.example|b> ``` & \u001b[31mred\r\nBcc: c@example.com";
const SPEC: ReceiverSpec = {
  type: "webhook",
  url: "http://example.com/hook",
  delayMs: 60_000,
  severity: "warning",
  uiUrl: "https://ui.example/ui/",
};

function buildNotice(Service: string, output: string, phase: Notice["phase"] = "starting"): Notice {
  const problem = toNotifiedProblem({
    ID: `service/${Service}/check-failing`,
    Code: "check-failing",
    Severity: "critical",
    Service,
    Node: "",
    Check: output,
    Message: output,
    Count: 1,
    Since: 1,
  });
  return { phase, problem };
}

describe("a message", () => {
  const sender = new MessageSender(new NodeOutboundHttpClient(), "dc1", realClock);
  let origin = "";
  let last = { url: "", headers: {} as IncomingHttpHeaders, body: "" };
  const server = createServer(async (request, response) => {
    const { url = "", headers } = request;
    last = { url, headers, body: await text(request) };
    if (url.startsWith("/drop")) request.socket.destroy();
    else if (url.startsWith("/moved")) response.writeHead(307, { Location: "/" }).end();
    else if (url.startsWith("/echo"))
      response.writeHead(404).end(`${url} ${headers.authorization}`);
    else if (url === "/short" && JSON.parse(last.body).text.length > 2_000)
      response.writeHead(400).end();
    else if (url.startsWith("/busy?"))
      response.writeHead(429, { "Retry-After": decodeURI(url.slice("/busy?".length)) }).end();
    else response.end("ok");
  });
  before(async () => {
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    origin = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  });
  after(() => server.close());
  const send = (
    { url = "/", ...spec }: Partial<ReceiverSpec>,
    notices = [buildNotice("web", MARKUP)],
  ): Promise<Delivery> =>
    sender.send({ ...SPEC, ...spec, url: origin + url }, notices, new AbortController().signal);

  it("reaches a webhook with the reason, a link and an ID that a retry repeats", async () => {
    const notices = [buildNotice("db", "slow", "ending"), buildNotice("web", "refused")];
    assert.deepEqual(await send({ secret: "s3" }, notices), {
      Delivered: true,
      Response: "200 OK: ok",
    });
    const { ID, Title, Problems, Resolved } = JSON.parse(last.body);
    assert.equal(last.headers.authorization, "Bearer s3");
    assert.equal(Title, "[dc1] 1 new problem, 1 resolved");
    assert.deepEqual(Problems[0].Details, ["refused"]);
    assert.match(Problems[0].URL, /^https:\/\/ui\.example\/ui\/dc1\/services\/web/);
    assert.equal(Resolved[0].Headline, "db: Health check failing");
    assert.equal(Resolved[0].ID, "service/db/check-failing");
    await send({}, notices);
    assert.equal(JSON.parse(last.body).ID, ID);
    await send({}, notices.slice(1));
    assert.notEqual(JSON.parse(last.body).ID, ID);
  });

  it("has no mention, link or markup from a workload in Slack's format", async () => {
    await send({ type: "slack" });
    const message: string = JSON.parse(last.body).text;
    assert.match(message, /&lt;!channel&gt;/);
    assert.equal(message.match(/</g)?.length, 1);
    assert.equal(message.match(/`/g)?.length, 8);
    assert.doesNotMatch(message, /@here|https:\/\/a|\[31m|\r/);
  });

  it("goes to ntfy as JSON with a one-line title, within its size limit", async () => {
    await send({ type: "ntfy", url: "/base/alerts?auth=x" });
    const { topic, title, priority } = JSON.parse(last.body);
    assert.deepEqual([last.url, topic, priority], ["/base/?auth=x", "alerts", 4]);
    assert.doesNotMatch(title, /\p{Cc}/u);
    const many = Array.from({ length: 30 }, (_, at) => buildNotice(`s${at}`, "я".repeat(500)));
    await send({ type: "ntfy", url: "/alerts" }, many);
    assert.ok(Buffer.byteLength(JSON.parse(last.body).message) <= 4_096);
  });

  it("describes ten problems and counts the others", async () => {
    await send(
      { type: "slack" },
      Array.from({ length: 25 }, (_, at) => buildNotice(`s${at}`, "")),
    );
    assert.match(JSON.parse(last.body).text, /And 15 more: \S+\/overview$/);
  });

  it("stores little about a service with a very long name, under a unique ID", () => {
    const [first, second] = ["a", "b"].map(
      (end) => buildNotice("s".repeat(50_000) + end, "").problem,
    );
    assert.ok(JSON.stringify(first).length < 2_000);
    assert.notEqual(first?.id, second?.id);
  });

  it("is shortened for a receiver that refuses more than 2,000 characters", async () => {
    const notices = Array.from({ length: 100 }, (_, at) => buildNotice(`s${at}`, "x".repeat(150)));
    assert.equal((await send({ type: "slack", url: "/short" }, notices)).Delivered, true);
    assert.match(JSON.parse(last.body).text, /And 95 more/);
  });

  it("yields the receiver's Retry-After, from seconds or a date", async () => {
    const getMinutes = async (value: string): Promise<number> =>
      Math.round(((await send({ url: `/busy?${value}` })).retryAfterMs ?? 0) / 60_000);
    const values = ["60", new Date(Date.now() + 600_000).toUTCString(), "soon", "-5"];
    assert.deepEqual(await Promise.all(values.map(getMinutes)), [1, 10, 0, 0]);
  });

  it("delivers through a local relay with an untrusted certificate, and reports a refused recipient", async (t) => {
    const replies = [
      [/^EHLO [\w-]+\./, "250-relay\r\n250 STARTTLS"],
      [/^EHLO/, "421 not a domain"],
      [/^STARTTLS/, "220 ready"],
      [/^RCPT TO:<late/, "451 try later"],
      [/^DATA/, "354 continue"],
      [/^MAIL|^RCPT|\.\r\n$/, "250 ok"],
    ] as const;
    const serve = (socket: Socket): Socket =>
      socket
        .on("error", () => undefined)
        .on("data", (data) => {
          const [, reply] = replies.find(([pattern]) => pattern.test(String(data))) ?? [];
          if (reply !== undefined) socket.write(`${reply}\r\n`);
          if (reply === "220 ready")
            serve(new TLSSocket(socket, { isServer: true, cert: SERVER_CERT, key: SERVER_KEY }));
        });
    const relay = createTcpServer((socket) => serve(socket).write("220 relay\r\n"));
    await once(relay.listen(0, "127.0.0.1"), "listening");
    t.after(() => relay.close());
    const url = `smtp://127.0.0.1:${(relay.address() as AddressInfo).port}`;
    const to = ["ops@example.com", "late@example.com"];
    const spec = { ...SPEC, type: "email", url, from: "kvorum@example.com", to } as const;
    assert.deepEqual(
      await sender.send(spec, [buildNotice("web", "")], new AbortController().signal),
      {
        Delivered: true,
        isPartial: true,
        Response: "250 ok, but refused late@example.com: 451 try later",
      },
    );
  });

  it("is not redirected", async () => {
    const result = await send({ url: "/moved" });
    assert.deepEqual(result, { Delivered: false, Response: "307 Temporary Redirect" });
  });

  for (const path of ["/echo", "/drop"])
    it(`fails without showing the URL or the secret, for ${path}`, async () => {
      const result = await send({ url: `${path}/hidden-1?key=hidden-2`, secret: "hidden-3" });
      assert.equal(result.Delivered, false);
      assert.notEqual(result.Response, "");
      assert.doesNotMatch(result.Response, /hidden-/);
    });
});

describe("a receiver", () => {
  const email = { type: "email", url: "smtp://mail", from: "a@b", to: ["c@d"] } as const;
  const cases: readonly (readonly [Partial<ReceiverSpec>, RegExp])[] = [
    [{ url: "example.com/hidden" }, /must start with http/],
    [{ delayMs: 0 }, /delay must be/],
    [{ secret: "hidden\r\nX: y" }, /one line/],
    [{ secret: "hidden-я" }, /ASCII/],
    [{ to: ["a@b"] }, /Only an email receiver/],
    [{ uiUrl: "ui.example" }, /address of the web UI/],
    [{ type: "ntfy", url: "https://ntfy.example/" }, /end with the topic/],
    [{ ...email, url: "smtp://u:hidden@mail?debug=true" }, /must look like smtp/],
    [{ ...email, secret: "hidden" }, /both a user/],
    [{ ...email, to: [] }, /needs a sender/],
    [{ ...email, to: ["a@b, c@d"] }, /not an email address/],
  ];
  for (const [change, message] of cases)
    it(`is refused with ${JSON.stringify(change)}`, () =>
      assert.throws(
        () => validateReceiver("ops", { ...SPEC, ...change }),
        (error: Error) => message.test(error.message) && !error.message.includes("hidden"),
      ));

  it("is refused if its name has a slash", () =>
    assert.throws(() => validateReceiver("a/b", SPEC), /name must have/));
});
