// Runs Compose projects of plain processes on an in-process development agent.
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { type Agent, loadConfig, startAgent } from "../../../src/index.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { kvorum } from "../../unit/cli/support.ts";

describe("kvorum compose", { timeout: 300_000 }, () => {
  const directory = createTempDirectory("compose");
  let agent: Agent | undefined;
  before(async () => {
    agent = await startAgent({
      config: await loadConfig({
        dev: true,
        settings: { engine: "none", enable_process_tasks: true },
      }),
    });
  });
  after(async () => {
    await agent?.[Symbol.asyncDispose]();
    removeDirectory(directory);
  });

  const run = (...args: readonly string[]) =>
    kvorum(args, { env: { KVORUM_HTTP_ADDR: agent?.httpAddress ?? "" } });
  /** Writes a project, and returns a function that runs `kvorum compose` on it. */
  const define = (name: string, document: object) => {
    const file = join(directory, `${name}.yaml`);
    writeFileSync(file, JSON.stringify({ name, ...document }, undefined, 1));
    return (...args: readonly string[]) => run("compose", "-f", file, ...args);
  };
  const succeed = async (outcome: ReturnType<typeof run>): Promise<string> => {
    const { code, out, err } = await outcome;
    assert.equal(code, 0, out + err);
    return out;
  };
  const shell = (script: string, more: object = {}): object => ({
    image: "process",
    command: ["sh", "-c", script.replaceAll("$", "$$$$")],
    working_dir: directory,
    ...more,
  });
  const readLines = (name: string): string[] =>
    readFileSync(join(directory, name), "utf8").trim().split("\n");
  const listNames = async (kind: string, prefix: string): Promise<string[]> =>
    (await succeed(run(kind, "ls", "--format", "{{.Name}}")))
      .split("\n")
      .filter((name) => name.startsWith(prefix));
  const AFTER_MIGRATION = {
    depends_on: { migrate: { condition: "service_completed_successfully" } },
  };

  it("fails a deployment that is superseded, and rolls back to the last one that it confirmed", async () => {
    const release = (version: number, more: object = {}) =>
      define("race", { services: { app: shell(`exec sleep 100${version}`, more) } });
    const readSpec = () => succeed(run("service", "inspect", "-f", "{{json .Spec}}", "race_app"));
    for (const version of [1, 2]) await succeed(release(version)("up", "--wait"));
    const unplaceable = { deploy: { placement: { constraints: ["node.id==none"] } } };
    const third = release(3, unplaceable)("up", "--wait");
    await until("version 3 is stored", async () => (await readSpec()).includes("sleep 1003"));
    const fourth = run("service", "update", "--env-add", "FOURTH=1", "race_app");
    await until("version 4 is stored", async () => (await readSpec()).includes("FOURTH"));
    const compose = release(5);
    await succeed(compose("up", "--wait"));
    for (const { code, err } of await Promise.all([third, fourth])) {
      assert.match(err, /superseded/);
      assert.equal(code, 1);
    }
    const { code, err } = await run("service", "rollback", "race_app");
    assert.equal(code, 0, err);
    assert.match(err, /the previous version never became healthy/);
    assert.match(await readSpec(), /sleep 1002/);
    await succeed(compose("down"));
  });

  it("runs a job once per change, before starting the service that depends on the job", async () => {
    const release = (version: number) =>
      define("order", {
        services: {
          app: shell(
            `echo app ${version} >> order.log; echo serving; exec sleep 1000`,
            AFTER_MIGRATION,
          ),
          migrate: shell(`sleep 1; echo migrate ${version} >> order.log`),
        },
      });
    assert.match(await succeed(release(1)("up", "--dry-run")), /Would create service order_app/);
    assert.deepEqual(await listNames("service", "order"), []);
    await succeed(release(1)("up", "--wait"));
    assert.match(await succeed(release(1)("up", "-d")), /order_migrate is up to date/);
    const compose = release(2);
    await succeed(compose("up", "--wait"));
    assert.match(await succeed(compose("logs", "app")), /^app-1 +\| serving$/m);
    assert.deepEqual(readLines("order.log"), ["migrate 1", "app 1", "migrate 2", "app 2"]);
    assert.match(
      await succeed(compose("ps", "-a")),
      /order_app\.1 .* Up .*\norder_migrate\.1 .* Exited \(0\)/,
    );
    await succeed(compose("down"));
    assert.deepEqual(
      [await listNames("service", "order"), await listNames("network", "order")],
      [[], []],
    );
  });

  it("fails if an awaited job fails, and retries the job on the next deployment", async () => {
    const compose = define("retry", {
      services: {
        app: shell("exec sleep 1000", AFTER_MIGRATION),
        migrate: shell("test -e retry.ok"),
      },
    });
    const { code, err } = await compose("up", "-d");
    assert.equal(code, 1);
    assert.match(err, /retry_migrate failed/);
    writeFileSync(join(directory, "retry.ok"), "");
    await succeed(compose("up", "-d"));
    await succeed(compose("down"));
  });

  it("runs a one-off process only in the background, and warns of its misspelled label", async () => {
    const app = shell("echo ran > once.log", { labels: { "kvorum.keys.reed": "a/" } });
    const compose = define("once", { services: { app } });
    assert.match((await compose("run", "app")).err, /cannot attach.*--detach/);
    const { code, err } = await compose("run", "--detach", "app");
    assert.equal(code, 0, err);
    assert.match(err, /Unknown label kvorum.keys.reed/);
    await until("the command has run", () => readLines("once.log")[0] === "ran");
  });

  it("fails if an update is rolled back", async () => {
    const deploy = { update_config: { failure_action: "rollback" } };
    const release = (script: string) =>
      define("back", {
        services: {
          app: shell(script, {
            deploy,
            healthcheck: { test: "test -e back.$$V", interval: "200ms" },
            environment: { V: script.length },
          }),
        },
      });
    const good = "touch back.$V; exec sleep 1000";
    await succeed(release(good)("up", "--wait"));
    const { code, err } = await release("exit 1")("up", "--wait");
    assert.equal(code, 1);
    assert.match(err, /back_app was rolled back/);
    await succeed(release(good)("up", "--wait"));
    await succeed(release(good)("down"));
  });

  it("rolls out a changed secret, and retains only the versions that a rollback needs", async () => {
    const release = (value: string, monitor: string) => {
      writeFileSync(join(directory, "token.txt"), `${value}\n`);
      const script = "cat $SECRETS_DIR/token >> rotate.log; exec sleep 1000";
      const app = shell(script, { secrets: ["token"], deploy: { update_config: { monitor } } });
      return define("rotate", { services: { app }, secrets: { token: { file: "token.txt" } } });
    };
    const inspect = ["service", "inspect", "-f", "{{.UpdateStatus.State}}", "rotate_app"];
    await succeed(release("one", "1ms")("up", "--wait"));
    await succeed(release("two", "1ms")("up", "--wait"));
    await until("the update ends", async () => (await run(...inspect)).out === "completed\n");
    // `up --wait` confirms this version, so a rollback returns to it even within its monitor period.
    await succeed(release("three", "1h")("up", "--wait"));
    assert.equal((await listNames("secret", "rotate")).length, 2);
    const compose = release("four", "1h");
    await succeed(compose("up", "--wait"));
    const refused = await run("service", "rollback", "-d", "--to", "1", "rotate_app");
    assert.match(refused.err, /secret not found: rotate_token/);
    await succeed(run("service", "rollback", "-d", "rotate_app"));
    await until("the restored version runs", () => readLines("rotate.log").length === 5);
    await succeed(compose("down"));
    assert.deepEqual(readLines("rotate.log"), ["one", "two", "three", "four", "three"]);
    assert.deepEqual(await listNames("secret", "rotate"), []);
  });

  it("changes nothing and reports the line number if the leader rejects one service", async () => {
    const invalid = shell("true", { deploy: { placement: { constraints: ["nonsense"] } } });
    const compose = define("reject", { services: { a: shell("true"), b: invalid } });
    const stack = run("stack", "deploy", "-c", join(directory, "reject.yaml"), "reject");
    for (const { code, err } of [await stack, await compose("up", "-d")]) {
      assert.equal(code, 1);
      assert.match(err, /reject\.yaml:\d+: services\.b: /);
    }
    assert.deepEqual(
      [await listNames("service", "reject"), await listNames("network", "reject")],
      [[], []],
    );
  });

  it("follows the logs in the foreground, and stops the project when the named service exits", async () => {
    const compose = define("attach", {
      services: {
        db: shell("exec sleep 1000"),
        tests: shell("echo done; sleep 1; exit 3", { restart: "no" }),
      },
    });
    const { code, out, err } = await compose("up", "--exit-code-from", "tests");
    assert.equal(code, 3, out + err);
    assert.match(out, /^tests-1 +\| done$/m);
    assert.equal(await succeed(compose("ps", "-q")), "");
    await succeed(compose("up", "--wait", "db"));
    await succeed(compose("down"));
  });

  for (const [name, command, expected] of [
    ["down", "down", ["app", "db"]],
    ["scale", "scale db=0", ["db"]],
    ["orphan", "up -d --remove-orphans", ["app"]],
    ["update", "up --wait --force-recreate db", ["db"]],
  ] as const)
    it(`returns from ${command} only after the old tasks have ended`, async () => {
      const log = `${name}.log`;
      writeFileSync(join(directory, log), "");
      const stopSlowly = (key: string, seconds: number): object =>
        shell(
          `trap 'sleep ${seconds}; echo ${key} >> ${log}; exit' TERM; echo up >> ${log}; sleep 1000 & wait`,
        );
      const db = stopSlowly("db", 1);
      const app = { ...stopSlowly("app", 2), depends_on: ["db"] };
      await succeed(define(name, { services: { db, app } })("up", "--wait"));
      await until("both handle the signal", () => readLines(log).length === 2);
      const compose = define(name, { services: { db } });
      await succeed(compose(...command.split(" ")));
      const ended = readLines(log).filter((line) => line !== "up");
      assert.deepEqual(ended, expected);
      await succeed(compose("down", "-t", "0"));
    });

  it("keeps volumes unless down is asked to delete them", async () => {
    const compose = define("data", {
      services: { db: { image: "db", volumes: ["files:/f"] } },
      volumes: { files: {} },
    });
    assert.match((await compose("up", "-d")).err, /data_db is not started yet/);
    assert.doesNotMatch(await succeed(compose("down")), /volume/);
    assert.match(await succeed(compose("down", "-v")), /Removing volume data_files/);
  });

  it("waits for a stack with --detach=false, and reports a failed job", async () => {
    const deploy = { mode: "replicated-job", restart_policy: { condition: "none" } };
    define("stack", { services: { job: shell("exit 1", { deploy }) } });
    const { code, err } = await run(
      "stack",
      "deploy",
      "--detach=false",
      "-c",
      join(directory, "stack.yaml"),
      "stack",
    );
    assert.equal(code, 1);
    assert.match(err, /job failed/);
    await succeed(run("stack", "rm", "--detach=false", "stack"));
  });
});
