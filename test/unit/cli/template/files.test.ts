import assert from "node:assert/strict";
import {
  chmodSync,
  existsSync,
  lstatSync,
  promises,
  readdirSync,
  statSync,
  symlinkSync,
} from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { describe, it } from "node:test";
import { until } from "../../../support/until.ts";
import { useAclAgent } from "../../api/consul/acl-agent.ts";
import { kvorum } from "../support.ts";
import { TemplateSite, writeKeys } from "./support.ts";

const LOG_RELOAD = 'cat "$DIR/out" >> "$DIR/reloads"';

describe("the files and commands of kvorum template [slow]", () => {
  useAclAgent();
  const getMode = (path: string): string => (statSync(path).mode & 0o777).toString(8);

  it("creates a private file, keeps the mode of an old one, and applies -mode", async (t) => {
    const site = new TemplateSite(t, "a");
    await site.render();
    assert.equal(getMode(site.path("out")), "600");
    chmodSync(site.path("out"), 0o664);
    site.write("in", "b");
    assert.deepEqual([await site.render(), getMode(site.path("out"))], ["b", "664"]);
    await site.render("-mode=0640");
    assert.equal(getMode(site.path("out")), "640");
    assert.deepEqual(readdirSync(site.directory).sort(), ["in", "out"]);
  });

  it("writes through a link, and creates missing folders", async (t) => {
    const site = new TemplateSite(t, "a");
    symlinkSync("new/real", site.path("out"));
    assert.equal(await site.render(), "a");
    assert.ok(lstatSync(site.path("out")).isSymbolicLink());
  });

  it("reads a template with a BOM, CRLF or UTF-16 like a clean one", async (t) => {
    for (const encoding of ["utf8", "utf16le"] as const) {
      const site = new TemplateSite(t, Buffer.from("\ufeffé {{ 1 }}\r\n", encoding));
      assert.equal(await site.render(), "é 1\n");
    }
  });

  it("prints with -dry, and neither writes nor runs anything", async (t) => {
    const site = new TemplateSite(t, "a\n");
    const { code, out } = await site.run("-dry", site.flag('touch "$DIR/ran"'), "-check=false");
    assert.deepEqual([code, out], [0, `> ${site.path("out")}\na\n`]);
    assert.deepEqual(readdirSync(site.directory), ["in"]);
  });

  it("escapes control characters only for a terminal", async (t) => {
    const site = new TemplateSite(t, '{{ "\\x1b[2J" }}');
    const argv = ["template", "-once", "-dry", `-template=${site.path("in")}`];
    assert.equal((await kvorum(argv, { isTerminal: true })).out, "> \n\\u001b[2J");
  });

  it("runs a shared command once after all swaps, and only for a change", async (t) => {
    const site = new TemplateSite(t, "a");
    const command = 'cat "$DIR/out" "$DIR/second" >> "$DIR/log:1"';
    const flags = [site.flag(command), site.flag(command, "in", "second")];
    await site.render(...flags);
    await site.render(...flags);
    assert.equal(site.read("log:1"), "aa");
  });

  it("changes no file if the check rejects one, or a template is invalid", async (t) => {
    const site = new TemplateSite(t, "good");
    site.write("out", "old");
    const flags = [site.flag(), site.flag("", "other", "second")];
    site.write("other", "bad");
    await site.assertRefused(
      /rejected the new .*second/,
      ...flags,
      '-check=grep -q good "$KVORUM_FILE"',
    );
    site.write("other", "{{ caRoots }}");
    await site.assertRefused(/"caRoots" is not supported/, ...flags);
    assert.deepEqual(readdirSync(site.directory).sort(), ["in", "other", "out"]);
  });

  it("logs a check's output without values, and passes no value to a shell", async (t) => {
    const site = new TemplateSite(t, 'maxconn {{ key "check/value" }}');
    await writeKeys({ "check/value": `7 hunter2 $(touch ${site.path("ran")})` });
    const check = 'echo "$KVORUM_FILE:7: invalid: $(cut -c-15 "$KVORUM_FILE")" >&2; exit 3';
    const log = await site.assertRefused(/exit status 3/, `-check=${check}`);
    assert.ok(log.endsWith("out:7: invalid: maxconn *** ***\n"), log);
    assert.equal(site.read("ran"), undefined);
  });

  it("empties a file only with -allow-empty", async (t) => {
    await writeKeys({ "blank/a": "" });
    for (const space of ["", " \t\n"]) {
      const site = new TemplateSite(t, `{{ key "blank/a" }}${space}`);
      assert.equal(await site.render(), space);
      site.write("out", "old");
      await site.assertRefused(/out would become empty.*-allow-empty/);
      assert.equal(await site.render("-allow-empty"), space);
    }
  });

  it("shows a check all new files under their own names, beside the other files", async (t) => {
    const site = new TemplateSite(t, "new");
    site.write("out", "old");
    site.write("static", "new");
    const flags = [site.flag(), site.flag("", "in", "parts/second")];
    const check = `-check=cd "$(dirname "$KVORUM_FILE")"; [ -e out ] || cd ..
      echo "$PWD" > "$DIR/view"; cmp out parts/second && cmp out "../\${DIR##*/}/static"`;
    assert.equal(await site.render(...flags, check), "new");
    assert.deepEqual([site.read("parts/second"), site.read("static")], ["new", "new"]);
    assert.equal(existsSync(site.read("view")?.trim() ?? "/"), false);
  });

  it("hides the old and new values of all files in a check's output", async (t) => {
    const site = new TemplateSite(t, 'one {{ key "mask/a" }} ');
    site.write("other", 'two {{ key "mask/b" }} ');
    site.write("last", 'three {{ key "mask/c" }} ');
    const flags = [site.flag(), site.flag("", "other", "second"), site.flag("", "last", "third")];
    await writeKeys({ "mask/a": "alpha", "mask/b": "beta", "mask/c": "gamma" });
    await site.render(...flags);
    await writeKeys({ "mask/a": "delta", "mask/b": "omega" });
    const check = `-check=cd "$DIR"; cat out second third .*.second; echo "$KVORUM_FILE:7"; false`;
    const log = await site.assertRefused(/exit status 1/, ...flags, check);
    assert.ok(log.endsWith(`one *** two *** three *** two *** ${site.path("out")}:7\n`), log);
  });

  it("retries a failed check and a failed command without another change", async (t) => {
    const site = new TemplateSite(t, "a");
    site.start(site.flag(`test -e "$DIR/up" && ${LOG_RELOAD}`), '-check=test -e "$DIR/ok"');
    await site.waitForLog(/The check rejected the new .*out: exit status 1/);
    assert.equal(site.read(), undefined);
    site.write("ok", "");
    await site.waitForLog(/The command for .*out failed: exit status 1/);
    site.write("up", "");
    await site.waitForLog(/The files are up to date/);
    assert.equal(site.read("reloads"), "a");
  });

  it("runs the command that an earlier run has left pending", async (t) => {
    const site = new TemplateSite(t, "a");
    assert.equal((await site.run(site.flag("false"))).code, 1);
    await site.render(site.flag(LOG_RELOAD));
    assert.equal(site.read("reloads"), "a");
    assert.deepEqual(readdirSync(site.directory).sort(), ["in", "out", "reloads"]);
  });

  it("stops a running check when it is interrupted", async (t) => {
    const site = new TemplateSite(t, "a");
    const command = site.start('-check=touch "$DIR/began"; sleep 600');
    await site.waitFor("", "began");
    assert.equal(await command.stop(), 0);
    assert.deepEqual(readdirSync(site.directory).sort(), ["began", "in"]);
  });

  it("holds back changes during -wait, but not the first rendering", async (t) => {
    await writeKeys({ "wait/a": "1" });
    const site = new TemplateSite(t, '{{ key "wait/a" }}');
    site.start(site.flag(), "-wait=1h");
    await site.waitFor("1");
    await writeKeys({ "wait/a": "2" });
    await writeKeys({ "wait/a": "3" });
    // The command has seen both changes by the time that another one has rendered the last.
    site.start(site.flag("", "in", "eager"));
    await site.waitFor("3", "eager");
    await writeKeys({ "wait/a": undefined });
    await site.waitForLog(/Waiting for the key/);
    assert.equal(site.read(), "1");
  });

  it("writes after the maximum of -wait while changes continue", async (t) => {
    await writeKeys({ "wait/b": "0" });
    const site = new TemplateSite(t, '{{ key "wait/b" }}');
    site.start("-wait=500ms:600ms");
    await site.waitFor("0");
    let count = 0;
    await until("the file changes", async () => {
      await writeKeys({ "wait/b": String(++count) });
      return site.read() !== "0";
    });
  });

  const misuses: readonly (readonly [args: readonly string[], message: RegExp])[] = [
    [["-pristine"], /not defined: -pristine/],
    [["-stale"], /not defined: -stale/],
    [["-template=a"], /needs IN:OUT/],
    [["-template=a:b", "-template=c:./b"], /another template's file/],
    [["-template=a:a"], /also a template/],
    [["-template=/nonexistent:b"], /open \/nonexistent: no such file/],
    [["-template=/dev/zero:b"], /limit of 1048576 bytes/],
    [["-check="], /-check takes one value/],
    [["-check=true", "-check=false"], /-check takes one value/],
    [["-mode=rw"], /three octal digits/],
    [["-wait=2s:1s"], /MIN:MAX/],
    [["-wait=5"], /MIN:MAX/],
  ];
  for (const [args, message] of misuses)
    it(`refuses ${args.join(" ")}`, async (t) => {
      await new TemplateSite(t, "a").assertRefused(message, ...args);
    });

  it("says to mount the directory if a file is a mount point", async (t) => {
    const site = new TemplateSite(t, "a");
    const { rename } = promises;
    // A real mount needs privileges.
    const mocked = t.mock.method(promises, "rename", async (from: string, to: string) => {
      if (to === site.path("out")) throw Object.assign(new Error("busy"), { code: "EBUSY" });
      await rename(from, to);
    });
    syncBuiltinESMExports();
    t.after(() => {
      mocked.mock.restore();
      syncBuiltinESMExports();
    });
    await site.assertRefused(/out is a mount point. Mount its directory/);
  });

  it("refuses to replace anything but a regular file", async (t) => {
    const site = new TemplateSite(t, "a");
    await site.assertRefused(/not a regular file/, site.flag("", "in", "."));
  });
});
