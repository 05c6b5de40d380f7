import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, beforeEach, describe, it } from "node:test";
import { COMMANDS } from "../../../src/cli/commands.ts";
import {
  buildBashCompletion,
  buildFishCompletion,
  buildZshCompletion,
  buildZshrcSnippet,
} from "../../../src/cli/completion/scripts.ts";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, removeDirectory } from "../../support/processes.ts";
import { kvorum } from "../../unit/cli/support.ts";

describe("completion", () => {
  const complete = async (
    line: string,
    env: Readonly<Record<string, string>> = {},
  ): Promise<readonly string[]> =>
    (await kvorum([], { env: { COMP_LINE: line, ...env } })).out.split("\n").slice(0, -1);

  it("completes commands and subcommands", async () => {
    assert.deepEqual(await complete("kvorum "), Object.keys(COMMANDS).sort());
    assert.deepEqual(await complete("kvorum k"), ["keygen", "keyring", "kubeconfig", "kv"]);
    const kvCommands =
      "apply delete export get history import layers purge-history put restore retain retry undo watch watchers";
    assert.deepEqual(await complete("kvorum kv "), kvCommands.split(" "));
    assert.deepEqual(await complete("kvorum operator raft list"), ["list-peers"]);
  });

  it("completes flags with one or two dashes", async () => {
    assert.deepEqual(await complete("kvorum kv get -k"), ["-keys"]);
    assert.deepEqual(await complete("kvorum kv get some/key --http"), ["--http-addr"]);
    assert.deepEqual(await complete("kvorum -auto"), [
      "-autocomplete-install",
      "-autocomplete-uninstall",
    ]);
  });

  it("returns nothing for free-form arguments, so that the shell completes file names", async () => {
    for (const line of ["kvorum validate ", "kvorum no-such ", "kvorum kv get conf"])
      assert.deepEqual(await complete(line), []);
  });

  it("ignores text after the cursor", async () =>
    assert.deepEqual(await complete("kvorum keyg -x", { COMP_POINT: "11" }), ["keygen"]));

  it("includes descriptions for shells that display them", async () => {
    assert.match((await complete("kvorum keyg", { KVORUM_COMP_HELP: "1" })).join(), /^keygen\t\w+/);
  });
});

describe("-autocomplete-install", () => {
  let home = "";
  beforeEach(() => {
    home = createTempDirectory("home");
  });
  afterEach(() => removeDirectory(home));
  const change = (what: string) => kvorum([`-autocomplete-${what}`], { env: { HOME: home } });

  it("edits the existing shell configuration files, and -autocomplete-uninstall reverts them", async () => {
    const before = { ".bashrc": "alias k=kvorum", ".zshrc": "bindkey -e\n" };
    for (const [name, text] of Object.entries(before)) writeFileSync(join(home, name), text);
    mkdirSync(join(home, ".config/fish"), { recursive: true });
    assert.equal((await change("install")).code, 0);
    assert.match(
      readFileSync(join(home, ".bashrc"), "utf8"),
      /^alias k=kvorum\ncomplete .*-C \S+ kvorum\n$/,
    );
    assert.match(readFileSync(join(home, ".zshrc"), "utf8"), /bashcompinit\ncomplete .* kvorum\n$/);
    assert(existsSync(join(home, ".config/fish/completions/kvorum.fish")));
    const again = await change("install");
    assert.deepEqual([again.code, again.err], [1, "Shell completion is already installed\n"]);

    assert.equal((await change("uninstall")).code, 0);
    for (const [name, text] of Object.entries(before))
      assert.equal(readFileSync(join(home, name), "utf8").trimEnd(), text.trimEnd());
    assert(!existsSync(join(home, ".config/fish/completions/kvorum.fish")));
    assert.equal((await change("uninstall")).code, 1);
  });

  it("reports an error when no shell configuration exists", async () =>
    assert.match((await change("install")).err, /^No bash, zsh or fish configuration found in /));
});

describe("shell integration", () => {
  const program = join(ROOT, "bin/kvorum");
  let directory = "";
  before(() => {
    directory = createTempDirectory("shells");
    writeFileSync(join(directory, "kept.json"), "");
    writeFileSync(join(directory, "kvorum.bash"), buildBashCompletion(program));
    writeFileSync(join(directory, "kvorum.fish"), buildFishCompletion(program));
    writeFileSync(join(directory, "_kvorum"), buildZshCompletion(program));
    writeFileSync(join(directory, ".zshrc"), buildZshrcSnippet(program));
  });
  after(() => removeDirectory(directory));

  /** Runs a script in `shell` and returns its output. */
  const runScript = (shell: string, script: string): string =>
    execFileSync(shell, ["-c", script], {
      cwd: directory,
      encoding: "utf8",
      timeout: 20_000,
      env: { ...process.env, HOME: directory, PATH: `${join(ROOT, "bin")}:${process.env["PATH"]}` },
    });
  const shellTest = (shell: string, name: string, run: () => void): void => {
    it(`${shell} ${name}`, (t) =>
      isInstalled(shell) ? run() : cannotRun(t, `${shell} (completing commands)`));
  };

  shellTest("bash", "delegates completion to the binary", () => {
    assert.match(
      runScript("bash", ". ./kvorum.bash; complete -p kvorum"),
      /^complete -o default -C '?[^' ]+\/bin\/kvorum'? kvorum\n$/,
    );
  });

  shellTest("fish", "completes commands with descriptions, and file names", () => {
    const completed = (line: string) =>
      runScript("fish", `source kvorum.fish; complete -C "${line}"`).trim();
    assert.match(completed("kvorum keyg"), /^keygen\t\w.*$/);
    assert.equal(completed("kvorum validate kep"), "kept.json");
  });

  /** Types a line and a tab into zsh with the given settings, and returns the completed line. */
  const completeInZsh = (settings: string, line: string): string => {
    const setup = `PS1=; autoload -U compinit; compinit -u -C; ${settings}\nshow() { echo "<$BUFFER>" }; zle -N show; bindkey '^G' show`;
    writeFileSync(join(directory, "setup.zsh"), setup);
    const script = `zmodload zsh/zpty; zpty -b z zsh -f -i; zpty -w z ". ./setup.zsh; echo READ''Y"; zpty -r -m z out '*READY*'
      zpty -w -n z $'${line}\\t\\a'; zpty -r -m z out '*<*>*'; print -r -- $out; zpty -d z`;
    return /<(.*)>/.exec(runScript("zsh", script))?.[1] ?? "";
  };

  shellTest(
    "zsh",
    "completes commands and files through both .zshrc and the completion function",
    () => {
      for (const settings of [
        "source ./.zshrc",
        "fpath=(. $fpath); autoload -U _kvorum; compdef _kvorum kvorum",
      ]) {
        assert.equal(completeInZsh(settings, "kvorum keyg"), "kvorum keygen ");
        assert.equal(completeInZsh(settings, "kvorum validate kep"), "kvorum validate kept.json ");
      }
    },
  );
});

function isInstalled(name: string): boolean {
  return spawnSync(name, ["--version"]).error === undefined;
}
