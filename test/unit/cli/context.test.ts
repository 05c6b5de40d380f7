import assert from "node:assert/strict";
import { rmSync, statSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { after, before, describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { TEST_CA_CERT } from "../../support/tls.ts";
import { kvorum, type Outcome, ScriptedAgent } from "./support.ts";

describe("kvorum context", () => {
  const HOME = createTempDirectory("context");
  const file = join(HOME, ".config/kvorum/contexts.json");
  let saved: ScriptedAgent;
  let other: ScriptedAgent;
  const run = (line: string, env = {}): Promise<Outcome> =>
    kvorum(line.split(" "), { env: { HOME, ...env } });
  /** Runs a command, and returns which agent received which token. */
  const probe = async (flags: string, env = {}): Promise<string> => {
    for (const { requests } of [saved, other]) requests.length = 0;
    const { err } = await run(`catalog datacenters ${flags}`.trim(), env);
    const [name, agent] = saved.requests.length > 0 ? ["saved", saved] : ["other", other];
    const [request] = agent.requests;
    return request === undefined ? err : `${name} ${request.headers["x-consul-token"]}`;
  };

  before(async () => {
    [saved, other] = [await ScriptedAgent.start([]), await ScriptedAgent.start([])];
    await run(`context set prod --http-addr ${saved.address} --token hidden`);
    await run("context use prod");
  });
  after(async () => {
    for (const agent of [saved, other]) await agent[Symbol.asyncDispose]();
    removeDirectory(HOME);
  });

  it("supplies the address and token, from a file that only its owner can read", async () => {
    assert.equal(await probe(""), "saved hidden");
    assert.equal(statSync(file).mode & 0o777, 0o600);
    await run("node ls");
    assert.equal(saved.requests.at(-1)?.headers["x-consul-token"], "hidden");
  });

  it("yields to a token in a flag or the environment", async () => {
    assert.equal(await probe("-token=flag"), "saved flag");
    assert.equal(await probe("", { CONSUL_HTTP_TOKEN: "variable" }), "saved variable");
  });

  it("never sends its token to another address", async () => {
    assert.equal(await probe(`-http-addr=${other.address}`), "other undefined");
    assert.equal(await probe("", other.env), "other undefined");
    assert.match(await probe("-context=prod", other.env), /Context prod is for .* Use only one/);
    await run(`node ls --engine-api tcp://${other.address}`);
    assert.deepEqual(
      other.requests.map(({ headers }) => headers["x-consul-token"]),
      [undefined],
    );
  });

  it("saves the environment's token only with the environment's address", async () => {
    const env = { ...other.env, KVORUM_HTTP_TOKEN: "variable" };
    await run("context set here", env);
    await run(`context set there --http-addr ${saved.address}`, env);
    assert.equal(await probe("", { KVORUM_CONTEXT: "here" }), "other variable");
    assert.equal(await probe("-context=there"), "saved undefined");
  });

  it("follows its token file through a rotation, and yields to any other token", async () => {
    const path = join(HOME, "token.txt");
    writeFileSync(path, "first\n");
    await run(`context set file --http-addr ${saved.address} --token-file ${relative(".", path)}`);
    writeFileSync(path, "second\n");
    assert.equal(await probe("-context=file"), "saved second");
    rmSync(path);
    assert.ok((await probe("-context=file")).includes(path));
    assert.equal(await probe("-context=file -token=flag"), "saved flag");
    assert.equal(await probe("-context=file", { CONSUL_HTTP_TOKEN: "variable" }), "saved variable");
  });

  it("reads its TLS files by their absolute paths", async () => {
    const path = join(HOME, "ca.pem");
    writeFileSync(path, TEST_CA_CERT);
    await run(`context set tls --http-addr ${saved.address} --ca-file ${relative(".", path)}`);
    rmSync(path);
    const error = await probe("-context=tls");
    assert.ok(error.includes(`open ${path}:`), error);
  });

  it("lists and completes names without tokens, even if the selected one is missing", async () => {
    const { out } = await run("context ls --format json", { KVORUM_CONTEXT: "gone" });
    const prod = { Name: "prod", Current: true, Address: saved.address, HasToken: true };
    assert.deepEqual(JSON.parse(out)[0], prod);
    assert.equal((await run("", { COMP_LINE: "kvorum context use p" })).out, "prod\n");
    assert.match(await probe("-context=gone"), /No context is named "gone"/);
  });

  it("is no longer current once it is removed", async () => {
    assert.equal((await run("context rm prod")).code, 0);
    assert.equal(await probe(`-http-addr=${saved.address}`), "saved undefined");
  });

  it("names a damaged file without quoting it", async () => {
    writeFileSync(file, '{"token": hidden}');
    const error = await probe("");
    assert.match(error, /contexts\.json: .* Correct or remove the file/);
    assert.doesNotMatch(error, /hidden/);
  });
});
