import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { until } from "../../support/until.ts";
import { agent, json, ROOT, send, useAclAgent } from "../api/consul/acl-agent.ts";
import { startCommand } from "./running-command.ts";
import { kvorum } from "./support.ts";

/** Records its value in the file `$1`. It fails with `bad`, unless the file `$1.fixed` exists. */
const SCRIPT = 'echo "$A" >> "$1"; [ "$A" = bad ] && ! [ -e "$1.fixed" ] && exit 7; exec sleep 600';

describe("a rollout of settings [slow]", () => {
  let directory = "";
  useAclAgent();
  before(() => {
    directory = createTempDirectory("rollouts");
  });
  after(() => removeDirectory(directory));

  const getEnv = (token = ROOT) => ({
    CONSUL_HTTP_ADDR: agent.httpAddress ?? "",
    CONSUL_HTTP_TOKEN: token,
  });
  const run = (line: string, token = ROOT, input = "") =>
    kvorum(line.split(" "), { env: getEnv(token), input });
  const list = async (query: string, token = ROOT) =>
    (await json(`GET consumers?${query}`, undefined, token)).Consumers;
  const listProblems = async () => (await run("status -format=json")).out.match(/consumer\/\S+/g);

  async function createToken(Rules: string) {
    const { ID } = await json("PUT acl/policy", { Name: randomUUID(), Rules });
    return await json("PUT acl/token", { Policies: [{ ID }] });
  }
  const createReader = (prefix: string) =>
    createToken(`key_prefix "${prefix}" { policy = "read" }`);

  function start(t: TestContext, key: string, token: string, options: readonly string[] = []) {
    const log = join(directory, key);
    const words = ["--", "sh", "-c", SCRIPT, "sh", log];
    const argv = ["env", `-from=${key}`, `-name=${key}`, "-wait=0s", "-trial=500ms", ...options];
    return startCommand(t, [...argv, ...words], getEnv(token));
  }
  const listStarts = (key: string) => {
    const log = join(directory, key);
    return existsSync(log) ? readFileSync(log, "utf8").trim().split("\n") : [];
  };
  const waitUntilCurrent = (key: string, count: number) =>
    until("the instances are current", async () => {
      const states = (await list(`key=${key}`)).map(({ State }: { State: string }) => State);
      return states.join() === Array(count).fill("current").join();
    });

  async function startGroup(t: TestContext, key: string) {
    await run(`kv put ${key} {"a":1}`);
    const { SecretID } = await createReader(key);
    const commands = [1, 2, 3].map(() => start(t, key, SecretID));
    await waitUntilCurrent(key, 3);
    return commands;
  }

  it("reaches every instance before kv put -wait succeeds", async (t) => {
    const commands = await startGroup(t, "good");
    const { code, out, err } = await run('kv put -wait good {"a":2}');
    assert.equal(code, 0, err);
    assert.match(out, /3 of 3/);
    assert.deepEqual(listStarts("good"), ["1", "1", "1", "2", "2", "2"]);
    assert.match(err, /^0 of 3 .*\n(.*\n)*1 of 3 .*\n(.*\n)*2 of 3 /);
    await Promise.all(commands.map((command) => command.stop()));
    await until("the instances have left", async () => (await list("key=good")).length === 0);
  });

  it("stops at the first failure, which fails the job and shows in status", async (t) => {
    await startGroup(t, "stop");
    const apply = () => run("kv apply -wait -yes -document stop -", ROOT, "a: bad");
    for (const { code, err } of [await apply(), await apply()]) {
      assert.equal(code, 1);
      assert.match(err, /0 of 3 .*\n +stop \S+ on \S+: .*change of A \(exit status 7\)/);
    }
    await until("the instance is back", () => listStarts("stop").length === 5);
    assert.deepEqual(listStarts("stop").slice(3), ["bad", "1"]);
    assert.match(String(await listProblems()), /consumer\/stop\/consumer-behind/);
    const { out } = await run("kv watchers stop");
    assert.deepEqual(out.match(/ (failed|waiting) (?= *stop)/g)?.sort(), [
      " failed ",
      " waiting ",
      " waiting ",
    ]);
    assert.doesNotMatch(out, /bad/);

    writeFileSync(join(directory, "stop.fixed"), "");
    const { SecretID } = await createReader("stop");
    assert.match((await run("kv retry stop", SecretID)).err, /Permission denied/);
    assert.equal((await run("kv retry -wait stop")).code, 0);
    assert.deepEqual(listStarts("stop").slice(5), ["bad", "bad", "bad"]);
    assert.doesNotMatch(String(await listProblems()), /stop/);
  });

  it("returns to the saved settings if a start fails with the stored ones", async (t) => {
    await run('kv put saved {"a":1}');
    const options = [`-cache-file=${join(directory, "cache")}`];
    const first = start(t, "saved", ROOT, options);
    await waitUntilCurrent("saved", 1);
    await first.stop();
    await run('kv put saved {"a":"bad"}');
    const second = start(t, "saved", ROOT, options);
    await until("the program is back", () => listStarts("saved").length === 3);
    assert.deepEqual([listStarts("saved"), second.code], [["1", "bad", "1"], undefined]);
  });

  it("fails a wait if the program fails with the previous settings too", async (t) => {
    await run('kv put dead {"a":1}');
    const script = '[ -e "$0" ] && exit 4; touch "$0"; exec sleep 600';
    const options = ["-from=dead", "-wait=0s", "-trial=500ms"];
    const words = ["--", "sh", "-c", script, join(directory, "dead")];
    const command = startCommand(t, ["env", ...options, ...words], getEnv());
    await waitUntilCurrent("dead", 1);
    await run('kv put dead {"a":2}');
    await until("the command ends", () => command.code === 4);
    assert.match((await run('kv put -wait dead {"a":2}')).err, /0 of 1 .*\n.*exit status 4/);
  });

  it("lists an instance that has failed at its start, until the settings change", async (t) => {
    await run('kv put boot {"a":"bad"}');
    const command = start(t, "boot", ROOT, ["-trial=1m"]);
    await until("the command ends", () => command.code === 7);
    await until("status names it", async () => /consumer\/boot/.test(String(await listProblems())));
    assert.match((await run('kv put -wait boot {"a":"bad"}')).err, /before it had proved/);
    assert.equal((await run('kv put -wait boot {"a":1}')).code, 0);
    assert.doesNotMatch(String(await listProblems()), /boot/);
  });

  it("undoes a change with which the program exits with 0", async (t) => {
    await run('kv put zero {"a":1}');
    const options = ["-from=zero", "-wait=0s", "-trial=500ms"];
    const words = ["--", "sh", "-c", '[ "$A" = 2 ] || exec sleep 600'];
    const command = startCommand(t, ["env", ...options, ...words], getEnv());
    await waitUntilCurrent("zero", 1);
    assert.match((await run('kv put -wait zero {"a":2}')).err, /exit status 0/);
    assert.equal(command.code, undefined);
  });

  it("fails a wait whose change is replaced during its trial", async (t) => {
    await run('kv put twice {"a":1}');
    start(t, "twice", ROOT, ["-trial=1m"]);
    await until("the program starts", async () => (await list("key=twice")).length === 1);
    const writer = startCommand(t, ["kv", "put", "-wait", "twice", '{"a":2}'], getEnv());
    await until("the writer waits", () => writer.output.includes("Waiting"));
    await run('kv put twice {"a":1}');
    await until("the wait ends", () => writer.code !== undefined);
    assert.deepEqual([writer.code, /later write has replaced/.test(writer.output)], [1, true]);
  });

  it("reports a token that is deleted while its program runs", async (t) => {
    await run('kv put revoked {"a":1}');
    const { AccessorID, SecretID } = await createReader("revoked");
    start(t, "revoked", SecretID);
    await waitUntilCurrent("revoked", 1);
    await json(`DELETE acl/token/${AccessorID}`);
    await until("status names it", async () =>
      /consumer\/revoked/.test(String(await listProblems())),
    );
    assert.equal((await list("key=revoked"))[0].Problem.Cause, "denied");
  });

  it("lists the library's settings, without the message of their schema", async () => {
    await run('kv put lib/app {"a":1}');
    using client = agent.client({ token: ROOT });
    const schema = (value: { readonly a?: unknown }) => {
      if (value.a !== 1) throw new Error(`Received ${value.a}`);
      return value;
    };
    await using _ = await client.mirrorSettings("lib/app", schema, { name: "shop", onError() {} });
    await waitUntilCurrent("lib/app", 1);
    await run('kv put lib/app {"a":"secret"}');
    await until("it fails", async () => (await list("key=lib/app"))[0].State === "failed");
    const listed = JSON.stringify(await client.listWatchers("lib/"));
    assert.match(listed, /"Name":"shop".*"Cause":"invalid"/);
    assert.doesNotMatch(listed, /secret/);
  });

  it("takes and shows only the inputs that a token may read", async () => {
    const path = `consumer/${randomUUID()}`;
    const Inputs = ["open/a", "closed/a"].map((Name) => ({ Kind: "key", Name, InUse: 0, Seen: 0 }));
    const Problem = { Cause: "check", Message: "closed/a" };
    const body = {
      Sequence: 1,
      Report: { Kind: "template", Name: "t", Instance: "1", Inputs, Problem },
    };
    const { SecretID } = await createReader("open/");
    assert.equal((await send(`PUT ${path}`, body, SecretID)).status, 403);
    await json(`PUT ${path}`, body);
    await until("it is listed", async () => (await list("key=closed/a")).length === 1);
    for (const query of ["", "prefix=", "key=open/a"]) {
      const listed = JSON.stringify(await list(query, SecretID));
      assert.match(listed, /open\/a/);
      assert.doesNotMatch(listed, /closed/);
    }
    assert.equal((await send("GET consumers?key=closed/a", undefined, SecretID)).status, 403);
    await json(`DELETE ${path}`);
  });

  it("writes nothing if the token could not wait for the result", async () => {
    const { SecretID } = await createReader("other");
    const { code, err } = await run("kv put -wait blind 1", SecretID);
    assert.deepEqual([code, /Nothing was changed/.test(err)], [1, true]);
  });

  it("lets maint -wait return only when a template has dropped the instance", async (t) => {
    await json("PUT agent/service/register", { Name: "web", ID: "web-1" });
    const [source, output] = [join(directory, "in"), join(directory, "out")];
    writeFileSync(source, 'up:{{ range service "web" }}{{ .ID }}{{ end }}');
    startCommand(t, ["template", "-wait=500ms", `-template=${source}:${output}`], getEnv());
    await until("it reports", async () => (await list("service=web"))[0]?.State === "current");
    for (const [mode, content] of [
      ["enable", "up:"],
      ["disable", "up:web-1"],
    ]) {
      const { code, err } = await run(`maint -${mode} -service=web-1 -wait`);
      assert.deepEqual([code, readFileSync(output, "utf8")], [0, content], err);
    }
  });
});
