import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, describe, it } from "node:test";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum } from "./support.ts";

const CREATE = "create -service-identity web";

const run = (line: string, isTerminal = false) =>
  kvorum(["acl", "token", ...line.split(" ")], {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
    isTerminal,
  });

describe("the commands that write a token [slow]", () => {
  const directory = createTempDirectory("sink");
  const sink = join(directory, "web.token");
  useAclAgent();
  after(() => removeDirectory(directory));

  it("write the secret only to the sink file, which only its owner can read", async () => {
    const { AccessorID } = await json("PUT acl/token", {});
    for (const line of [CREATE, `${CREATE} -format=json`, `clone -id ${AccessorID}`]) {
      writeFileSync(sink, "old", { mode: 0o644 });
      const { code, out, err } = await run(`${line} -token-sink-file ${sink}`, true);
      assert.equal(code, 0, err);
      const token = await json("GET acl/token/self", undefined, readFileSync(sink, "utf8"));
      assert.ok(out.includes(token.AccessorID) && !out.includes(token.SecretID), out);
      assert.equal(statSync(sink).mode & 0o777, 0o600);
    }
  });

  it("create no token for a wrong path, and keep the file after a failure", async () => {
    const tokens = await json("GET acl/tokens");
    writeFileSync(sink, "old");
    assert.equal((await run(`${CREATE} -token-sink-file ${directory}/none/a`)).code, 1);
    assert.equal((await run(`${CREATE} -token-sink-file ${directory}`)).code, 1);
    assert.match((await run(`create -policy-name none -token-sink-file ${sink}`)).err, /No such/);
    assert.deepEqual(await json("GET acl/tokens"), tokens);
    assert.deepEqual([readdirSync(directory), readFileSync(sink, "utf8")], [["web.token"], "old"]);
  });

  it("print a new secret into a pipe, but a known one only on a terminal or as JSON", async () => {
    assert.match((await run(CREATE)).out, /^SecretID: +\S{36}$/m);
    const secret = randomUUID();
    const created = await run(`${CREATE} -secret ${secret}`);
    const update = `update -id ${/AccessorID: +(\S+)/.exec(created.out)?.[1]} -description a`;
    const outputs = [
      created,
      await run(update),
      await run(update, true),
      await run(`${update} -format=json`),
    ];
    assert.deepEqual(
      outputs.map(({ code, out }) => code === 0 && (out.includes(secret) ? "shown" : "hidden")),
      ["hidden", "hidden", "shown", "shown"],
    );
  });

  it("give a clone a new lifetime only with -expires-ttl, and otherwise warn", async () => {
    const original = JSON.parse(
      (await run(`${CREATE} -expires-ttl 1h -description web -format=json`)).out,
    );
    const clone = `clone -id ${original.AccessorID} -format=json`;
    const plain = await run(clone);
    assert.equal(JSON.parse(plain.out).ExpirationTime, original.ExpirationTime);
    assert.match(plain.err, /like the original, the clone expires/);
    const renewed = JSON.parse((await run(`${clone} -expires-ttl 48h`)).out);
    const gainedMs = Date.parse(renewed.ExpirationTime) - Date.parse(original.ExpirationTime);
    assert.equal(Math.round(gainedMs / 3_600_000), 47);
    assert.deepEqual(
      [renewed.Description, renewed.ServiceIdentities],
      ["web", original.ServiceIdentities],
    );
  });
});
