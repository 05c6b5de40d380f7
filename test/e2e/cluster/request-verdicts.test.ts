// Rolls out bad releases of a routed process while a visitor alternates between two pages.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { get } from "node:http";
import { after, before, describe, it } from "node:test";
import { promisify } from "node:util";
import { freeLoopback } from "../../support/addresses.ts";
import { oldProgram, PREVIOUS_BUILD } from "../../support/old-builds.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";

const INGRESS_PORT = 18_081;
const VISIT_INTERVAL_MS = 50;
const WAIT_MS = 90_000;
/** Spoils `/list` as `RELEASE` says. It exits with the test's directory. */
const TASK_SCRIPT = `
  const { PORT_80, RELEASE } = process.env;
  http.createServer(({ url }, response) => {
    if (url !== "/list" || RELEASE.startsWith("good")) response.end("ok");
    else if (RELEASE === "breaks") response.write("half", () => response.destroy());
    else if (RELEASE === "refuses") response.writeHead(400).end();
  }).listen(PORT_80);
  setInterval(() => fs.existsSync(process.argv[1]) || process.exit(), 200);`;

describe("the verdicts of a rollout", { timeout: 600_000 }, () => {
  const directory = createTempDirectory("verdicts");
  let server: ServerProcess;
  let visitor: NodeJS.Timeout | undefined;
  let visits = 0;
  let successes = 0;

  function run(program: string, ...args: readonly string[]) {
    const env = { ...process.env, KVORUM_HTTP_ADDR: `${server.address}:8500` };
    return promisify(execFile)(program, args, { env });
  }

  function deploy(release: string, program = PROGRAM) {
    return run(program, "service", "update", `--env-add=RELEASE=${release}`, "web");
  }

  function visit(): void {
    const path = visits++ % 2 === 0 ? "/" : "/list";
    get({ host: server.address, port: INGRESS_PORT, path, agent: false }, (response) => {
      if (response.resume().on("error", () => undefined).statusCode === 200) successes++;
    }).on("error", () => undefined);
  }

  before(async () => {
    const address = `${await freeLoopback()}.1`;
    const config = { bootstrap: true, engine: "none", ingress_http_port: INGRESS_PORT };
    const flags = ["-enable-process-tasks"];
    server = new ServerProcess({ program: PROGRAM, name: "a", address, directory, config, flags });
    server.start();
    await server.waitForHttp();
    await run(
      PROGRAM,
      ...["service", "create", "--name=web", "--replicas=2", "--env=RELEASE=good"],
      ...["--publish=18080:80", "--label=kvorum.route=:80", "--label=kvorum.publish.drain=1s"],
      ...["--update-order=start-first", "--update-monitor=1s", "--health-cmd=true"],
      ...["--health-interval=1s", "process", process.execPath, "-e", TASK_SCRIPT, directory],
    );
    visitor = setInterval(visit, VISIT_INTERVAL_MS);
    // These requests span the node's reporting interval, so the leader knows about the traffic.
    await until("visitors have come", () => successes >= 250, WAIT_MS);
  });
  after(async () => {
    clearInterval(visitor);
    await server.kill();
    removeDirectory(directory);
  });

  it("rejects a release whose page hangs", async () => {
    const counts = /; (\d+) of \d+ requests failed on the new revision \(\1 hung\), and 0 of/;
    await assert.rejects(deploy("hangs"), counts);
  });

  it("prints a good release's request counts, and keeps Docker's update message", async () => {
    assert.match((await deploy("good-2")).stderr, /^0 of \d+ requests failed on the new revision/);
    const [service] = JSON.parse((await run(PROGRAM, "service", "inspect", "web")).stdout);
    assert.equal(service.UpdateStatus.Message, "update completed");
  });

  it("reports a broken body in status, once such a release is forced", async () => {
    await assert.rejects(deploy("breaks"), /paused because the new revision failed/);
    await run(PROGRAM, "service", "update", "--update-failure-action=continue", "web");
    const readStatus = () => run(PROGRAM, "status").catch((error: { stdout: string }) => error);
    const isReported = async () => /broke off its response/.test((await readStatus()).stdout);
    await until("status reports the responses", isReported, WAIT_MS, 1_000);
    await deploy("good-3");
  });

  it("rejects a 4xx in the strict comparison, and tells the previous release's CLI", async (t) => {
    const program = await oldProgram(t, PREVIOUS_BUILD);
    if (program === undefined) return;
    const strict = ["--label-add=kvorum.update.compare=20s", "--update-failure-action=pause"];
    await run(PROGRAM, "service", "update", "--detach", ...strict, "web");
    const verdict = /paused because the new revision failed \d+%.*; \d+ of \d+ requests failed/;
    await assert.rejects(deploy("refuses", program), verdict);
  });
});
