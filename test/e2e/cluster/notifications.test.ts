import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, describe, it } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { SERVER_CERT, SERVER_KEY, TEST_CA_CERT } from "../../support/tls.ts";
import { until } from "../../support/until.ts";

const PYTHON = "/usr/bin/python3";
const CHECK = "service/web/check-failing";
const OUTPUT = "disk full\r\nBcc: other@example.com";

/** Starts aiosmtpd with STARTTLS and with implicit TLS. Both need a login, and print their port. */
const MAIL_SERVER = `
import asyncio, ssl, sys
from aiosmtpd.handlers import Mailbox
from aiosmtpd.smtp import SMTP, AuthResult
directory = sys.argv[1]
tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
tls.load_cert_chain(directory + "/server.pem")
def check(server, session, envelope, mechanism, data):
    return AuthResult(success=(data.login, data.password) == (b"ops@example", b"hidden-password"), handled=False)
mailbox = Mailbox(directory + "/mail")
async def main():
    loop = asyncio.get_running_loop()
    login = dict(hostname="mail", authenticator=check, auth_required=True)
    plain = await loop.create_server(lambda: SMTP(mailbox, tls_context=tls, require_starttls=True, **login), "127.0.0.1", 0)
    secure = await loop.create_server(lambda: SMTP(mailbox, auth_require_tls=False, **login), "127.0.0.1", 0, ssl=tls)
    print("ports", plain.sockets[0].getsockname()[1], secure.sockets[0].getsockname()[1], flush=True)
    await plain.serve_forever()
asyncio.run(main())
`;

interface Entry {
  readonly ID: string;
  readonly Details: readonly string[];
  readonly URL: string;
}

describe("notifications in a cluster without workloads", { timeout: 400_000 }, () => {
  const directory = createTempDirectory("notify");
  const messages: { readonly Problems: Entry[]; readonly Resolved: Entry[] }[] = [];
  let heartbeats = 0;
  let origin = "";
  let cluster: Cluster;
  const receiver = createServer(async (request, response) => {
    const body = await text(request);
    if (request.url === "/hidden-hook") messages.push(JSON.parse(body));
    else if (request.url === "/hidden-ping") heartbeats += 1;
    else response.statusCode = 404;
    response.end(response.statusCode === 404 ? `no hook at ${request.url}` : "thanks");
  });

  const count = (id: string, list: "Problems" | "Resolved"): number =>
    messages.flatMap((message) => message[list]).filter(({ ID }) => ID === id).length;
  const readFile = (name: string): string =>
    existsSync(join(directory, name)) ? readFileSync(join(directory, name), "utf8") : "";
  const kvorum = async (line: string): Promise<{ code: number; output: string }> => {
    const env = {
      ...process.env,
      KVORUM_HTTP_ADDR: `${(await cluster.followers())[0]?.address}:8500`,
    };
    return new Promise((resolve) =>
      execFile(PROGRAM, line.split(" "), { env }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
      ),
    );
  };
  const succeed = async (line: string): Promise<string> => {
    const { code, output } = await kvorum(line);
    assert.equal(code, 0, output);
    return output;
  };
  const setCheck = async (Status: string): Promise<void> => {
    const Check = { Name: "disk", ServiceID: "web", Status, Output: OUTPUT };
    const body = JSON.stringify({
      Node: "db",
      Address: "127.0.0.1",
      Service: { Service: "web" },
      Check,
    });
    const { api } = await cluster.leader();
    assert.equal((await api.requestWithRetry("PUT", "/v1/catalog/register", { body })).status, 200);
  };

  before(async () => {
    await new Promise<void>((resolve) => receiver.listen(0, "127.0.0.1", resolve));
    origin = `http://127.0.0.1:${(receiver.address() as { port: number }).port}`;
    writeFileSync(join(directory, "ca.pem"), TEST_CA_CERT);
    process.env["SSL_CERT_FILE"] = join(directory, "ca.pem");
    const watch = { type: "problems", args: ["sh", "-c", `cat >> ${join(directory, "watched")}`] };
    cluster = await Cluster.form({
      servers: 3,
      config: {
        log_level: "debug",
        watches: [watch],
        autopilot: { cleanup_dead_servers: false },
        // The tests count notifications, which an election after a short stall could repeat.
        performance: { raft_multiplier: 3 },
      },
    });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    receiver.close();
    removeDirectory(directory);
  });

  it("report the receiver's real response to a test", async () => {
    await succeed(`notify set hook --url ${origin}/hidden-typo --delay 1s`);
    const refused = await kvorum("notify test hook");
    assert.equal(refused.code, 1);
    assert.match(refused.output, /^Not delivered: 404 Not Found: no hook at <hidden>/);
    await succeed(`notify set hook --url ${origin}/hidden-hook --delay 1s --include-logs`);
    assert.equal(await succeed("notify test hook"), "Delivered: 200 OK: thanks\n");
    assert.match((await kvorum("notify test nobody")).output, /No receiver is named "nobody"/);
  });

  it("send a failing check after its silence, with the reason and a link", async () => {
    await succeed("notify silence web --comment repair");
    assert.match(await succeed("notify silences"), /web .* repair/);
    await setCheck("critical");
    await until("a configured watch has the problem", () => readFile("watched").includes(CHECK));
    assert.equal(
      JSON.parse(await succeed("watch -type=problems -service=web")).Problems[0].ID,
      CHECK,
    );
    assert.equal(count(CHECK, "Problems"), 0);
    await succeed("notify unsilence web");
    await until("the webhook has the problem", () => count(CHECK, "Problems") === 1);
    const entry = messages.flatMap(({ Problems }) => Problems).find(({ ID }) => ID === CHECK);
    assert.equal(entry?.Details[0]?.trim(), "disk full");
    assert.match(entry?.URL ?? "", /^http:\/\/127[\d.]+:8500\/ui\/dc1\/services\/web/);
  });

  it("deliver email through a real SMTP server, with TLS and a login", async (t) => {
    if (spawnSync(PYTHON, ["-c", "import aiosmtpd"]).status !== 0) return cannotRun(t, "aiosmtpd");
    writeFileSync(join(directory, "server.pem"), `${SERVER_CERT}\n${SERVER_KEY}`);
    const logFile = join(directory, "smtp.log");
    const smtp = new RunningProgram({
      command: PYTHON,
      args: ["-c", MAIL_SERVER, directory],
      logFile,
    });
    t.after(() => smtp.kill());
    await until("the mail server listens", () => /ports \d+ \d+\n/.test(readFile("smtp.log")));
    const [, plain, secure] = /ports (\d+) (\d+)/.exec(readFile("smtp.log")) ?? [];
    const setMail = (server: string, options: string): Promise<string> =>
      succeed(
        `notify set mail --type email --url ${server} ${options} --from kvorum@example.com --to ops@example.com`,
      );

    await setMail(`smtps://ops%40example@127.0.0.1:${secure}`, "--secret hidden-wrong");
    assert.match((await kvorum("notify test mail")).output, /^Not delivered: .*535/);
    await setMail(`smtps://ops%40example:hidden-password@127.0.0.1:${secure}`, "--delay 1h");
    assert.match(await succeed("notify test mail"), /^Delivered: 250/);
    const options = "--secret hidden-password --delay 1s --include-logs";
    await setMail(`smtp://ops%40example@127.0.0.1:${plain}`, options);
    const findMail = (): string | undefined =>
      readdirSync(join(directory, "mail/new"))
        .map((name) => readFile(`mail/new/${name}`))
        .find((mail) => mail.includes("disk full"));
    await until("the problem arrives by email", () => findMail() !== undefined);
    const [headers = ""] = findMail()?.split(/\r?\n\r?\n/) ?? [];
    assert.match(headers, /^Subject: \[dc1\] Critical: web: Health check failing/m);
    assert.match(headers, /^X-RcptTo: ops@example.com$/m);
    assert.doesNotMatch(headers, /^Bcc/im);
    assert.doesNotMatch(await succeed("notify ls --format json"), /hidden-/);
    await succeed("notify rm mail");
  });

  it("continue without a repeat after the leader is killed", async () => {
    await succeed(`notify set alive --type heartbeat --url ${origin}/hidden-ping --delay 1s`);
    const leader = await cluster.leader();
    await leader.kill();
    await cluster.leader();
    const before = heartbeats;
    await until("the new leader sends heartbeats", () => heartbeats > before + 1);
    await setCheck("passing");
    await until("the problem is resolved", () => count(CHECK, "Resolved") === 1);
    await until(
      "the server is reported",
      () => count(`node/${leader.name}/node-down`, "Problems") > 0,
    );
    assert.equal(count(CHECK, "Problems"), 1);
  });

  it("report a lost quorum and its end once, while the heartbeat stops", async () => {
    const id = "cluster/no-leader";
    // On a loaded machine, the previous election may have been long enough to be reported.
    await until("no outage is open", () => count(id, "Problems") === count(id, "Resolved"));
    const earlier = count(id, "Problems");
    await (await cluster.leader()).kill();
    const before = heartbeats;
    await until("the loss is reported", () => count(id, "Problems") > earlier);
    assert.ok(heartbeats <= before + 1, "at most the heartbeat in flight has arrived");
    cluster.servers.find(({ running }) => !running)?.start();
    await until("the end is reported", () => count(id, "Resolved") > earlier);
    assert.deepEqual([count(id, "Problems"), count(id, "Resolved")], [earlier + 1, earlier + 1]);
  });

  it("log each problem, and no secret", () => {
    const log = cluster.servers.map((server) => server.logTail(100_000)).join("\n");
    assert.match(log, /Problem started: id=service\/web\/check-failing/);
    assert.match(log, /Problem ended: id=service\/web\/check-failing/);
    assert.doesNotMatch(log, /hidden-/);
  });
});
