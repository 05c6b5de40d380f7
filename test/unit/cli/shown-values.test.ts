import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { agent, json, ROOT, useAclAgent } from "../api/consul/acl-agent.ts";
import { kvorum, listCommands } from "./support.ts";

const run = (line: string, input = "", isTerminal = false) =>
  kvorum(line.split(" "), {
    env: { CONSUL_HTTP_ADDR: agent.httpAddress, CONSUL_HTTP_TOKEN: ROOT },
    input,
    isTerminal,
  });

const EXPORT = JSON.stringify([{ key: "db/password", value: btoa("secret-3") }]);

/** Arguments and input with which each command changes or shows `db/password`. */
const SAMPLES: Readonly<Record<string, readonly (readonly [string, string?])[]>> = {
  "kv apply": [
    ["-yes db/ -", "password: secret-3"],
    ["-yes -document db/password -", "a: secret-3"],
  ],
  "kv history": [["db/"], ["-diff db/"], ["-limit=1 db/password"]],
  "kv import": [["-atomic -", EXPORT]],
  "kv restore": [["-yes -at=INDEX db/"]],
  "kv undo": [["-yes db/password"]],
};

describe("a command that prints changes [slow]", () => {
  useAclAgent();

  /** Writes two versions of a key, and returns the index of the first. */
  async function writeVersions(): Promise<string> {
    await json("PUT kv/db/password", { a: "secret-1" });
    const [{ ModifyIndex }] = await json("GET kv/db/password");
    await json("PUT kv/db/password", { a: "secret-2" });
    return String(ModifyIndex);
  }

  it("shows values only on a terminal, unless -hide-values decides", async () => {
    for (const [name, { load }] of listCommands()) {
      const { flags = [] } = await load();
      if (!flags.some((flag) => flag.name === "hide-values")) continue;
      for (const [args, input] of SAMPLES[name] ?? assert.fail(`no sample of ${name}`))
        for (const [options, isTerminal, isShown] of [
          ["", false, false],
          [" -dry-run", false, false],
          [" -oneline", false, false],
          [" -hide-values=false", false, true],
          ["", true, true],
          [" -hide-values", true, false],
        ] as const) {
          const flagName = /\w[\w-]*/.exec(options)?.[0];
          if (flagName && !flags.some((flag) => flag.name === flagName)) continue;
          const line = `${name}${options} ${args.replace("INDEX", await writeVersions())}`;
          const { code, out, err } = await run(line, input, isTerminal);
          assert.equal(code, 0, err);
          assert.match(out, /db\/password/, line);
          assert.equal(/secret-\d/.test(out + err), isShown, `${line}\n${out}${err}`);
        }
    }
  });

  it("keeps the changed paths of a history, and its values in JSON unless they are hidden", async () => {
    await writeVersions();
    const { out, err } = await run("kv history -limit=1 -diff db/password");
    assert.match(out, /db\/password +~ a\b.*\n +~ a\n/);
    assert.match(err, /add -hide-values=false/);
    const readRow = async (option: string) =>
      JSON.parse((await run(`kv history -format=json${option} db/password`)).out)[0];
    assert.match(atob((await readRow("")).Value), /secret-2/);
    const { Value, ValueHidden } = await readRow(" -hide-values");
    assert.deepEqual([Value, ValueHidden], [undefined, true]);
  });

  it("quotes neither an invalid source nor a stray argument without a terminal", async () => {
    for (const [line, input] of [
      ["kv apply -yes db/ -", "a: |secret-1"],
      ["kv apply -yes db/ password: secret-1"],
      ["kv apply -yes db/ password:secret-1"],
      ["kv import [ secret-1"],
    ] as const) {
      const { code, err } = await run(line, input);
      assert.equal(code, 1, line);
      assert.doesNotMatch(err, /secret-1/, line);
    }
  });

  it("repeats -hide-values in the command that undoes it", async () => {
    for (const option of ["", " -hide-values", " -hide-values=false"]) {
      await writeVersions();
      const { err } = await run(`kv apply -yes${option} db/ -`, "password: secret-3");
      assert.match(err, new RegExp(`To undo: kvorum kv undo -change=\\w+${option} db/\n`));
    }
  });
});
