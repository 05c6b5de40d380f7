import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import type { Client } from "../../../src/index.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { agent, json, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum, listCommands } from "./support.ts";

const MESSAGE = "50% für 😀\nUTF-8''a\x1b[31m";
const ESCAPED_MESSAGE = "50% für 😀\\nUTF-8''a\\u001b[31m";
const EXPORT = JSON.stringify(["app/a", "app/b"].map((key) => ({ key, value: btoa("new") })));

/** Arguments and input with which each command changes `app/`. `kv retain` changes no key. */
const COMMANDS: Readonly<Record<string, readonly (readonly [string, string?])[]>> = {
  "kv apply": [["-yes app/ -", "a: new"]],
  "kv delete": [["app/a"], ["-recurse app/"]],
  "kv import": [
    ["-", EXPORT],
    ["-atomic -", EXPORT],
    ["-ignore-locks -", EXPORT],
    ["-ignore-locks -", '[{"key": "app/a", "value": ""}]'],
  ],
  "kv purge-history": [["app/a"]],
  "kv put": [["app/a new"], ["-expires-after=1h app/a new"]],
  "kv restore": [["-yes -at=INDEX app/"]],
  "kv retain": [],
  "kv retry": [],
  "kv undo": [["-yes app/a"]],
};

const METHODS: Readonly<Record<string, (client: Client, message: string) => Promise<unknown>>> = {
  put: ({ kv }, message) => kv.put("app/a", "new", { message }),
  "put with options": ({ kv }, message) => kv.put("app/a", "new", {}, { message }),
  delete: ({ kv }, message) => kv.delete("app/a", { message }),
  transaction: (client, message) =>
    client.transaction([{ verb: "set", key: "app/a", value: "new" }], { message }),
  update: (client, message) =>
    client.update(async (keys) => keys.put("app/a", `${await keys.get("app/a")}!`), { message }),
  restore: async ({ history }, message) =>
    history.restore(await history.planApply("app/", new Map(), { prune: true }), { message }),
  purge: ({ history }, message) => history.purge("app/a", { message }),
};

describe("the message of a write [slow]", () => {
  let client: Client;
  let token = "";
  let home = "";
  useAclAgent();
  before(async () => {
    home = createTempDirectory("messages");
    const Policies = [{ Name: "global-management" }];
    token = (await json("PUT acl/token", { Description: "Deploy\njob", Policies })).SecretID;
    client = agent.client({ token });
  });
  after(() => {
    client[Symbol.dispose]();
    removeDirectory(home);
  });

  const run = (argv: readonly string[], input = "") =>
    kvorum(argv, {
      env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: token, XDG_STATE_HOME: home },
      input,
    });

  /** Writes two versions of a key, and returns the index of the first. */
  async function writeVersions(): Promise<string> {
    const { index } = await client.kv.putIndexed("app/a", "first");
    await client.kv.put("app/a", "second");
    return index;
  }

  async function assertRecorded(label: string): Promise<void> {
    const [latest] = await client.history.versions("app/", { recurse: true, limit: 1 });
    assert.deepEqual([latest?.message, latest?.writerName], [MESSAGE, "Deploy\njob"], label);
  }

  it("reaches the history from every command that writes keys", async () => {
    for (const [name, { load }] of listCommands()) {
      if (!name.startsWith("kv ") || !(await load()).writes) continue;
      for (const [args, input] of COMMANDS[name] ?? assert.fail(`no sample of ${name}`)) {
        const words = args.replace("INDEX", await writeVersions()).split(" ");
        const { code, err } = await run([...name.split(" "), "-message", MESSAGE, ...words], input);
        assert.equal(code, 0, err);
        await assertRecorded(`${name} ${args}`);
      }
    }
  });

  it("reaches the history from the library, unless it is too long", async () => {
    for (const [name, write] of Object.entries(METHODS)) {
      await writeVersions();
      await assert.rejects(write(client, "x".repeat(100_000)), /Shorten it to 500/, name);
      await write(client, MESSAGE);
      await assertRecorded(name);
    }
  });

  it("is shown on one line, with the writer's name", async () => {
    await client.kv.put("shown", "1", { message: MESSAGE });
    for (const line of ["kv history shown", "kv undo -list shown"]) {
      const [header = "", row = ""] = (await run(line.split(" "))).out.split("\n");
      assert.match(header, / Name +Message$/);
      assert.ok(row.endsWith(` Deploy\\njob  ${ESCAPED_MESSAGE}`), row);
    }
    const { out } = await run(["kv", "undo", "-dry-run", "shown"]);
    assert.ok(out.includes(`, Deploy\\njob\nIts message: ${ESCAPED_MESSAGE}\n`), out);
    const [latest] = JSON.parse((await run(["kv", "history", "-format=json", "shown"])).out);
    assert.deepEqual([latest.WriterName, latest.Message], ["Deploy\njob", MESSAGE]);
  });

  it("may be empty, or end in half a character", async () => {
    assert.equal((await run(["kv", "put", "-message=", "odd", "1"])).code, 0);
    await client.kv.put("odd", "2", { message: "a😀".slice(0, 2) });
    const versions = await client.history.versions("odd", { limit: 2 });
    assert.deepEqual(
      versions.map(({ message }) => message),
      ["a\ufffd", undefined],
    );
  });
});
