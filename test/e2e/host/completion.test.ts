import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, beforeEach, describe, it } from "node:test";
import { COMMANDS } from "../../../src/cli/commands.ts";
import { bashScript, fishScript, zshLines, zshScript } from "../../../src/cli/completion/scripts.ts";
import { ROOT } from "../../architecture/files.ts";
import { cannotRun } from "../../support/missing.ts";
import { removeFolder, scratchFolder } from "../../support/processes.ts";
import { kvorum } from "../../unit/cli/support.ts";

describe("completion", () => {
  const words = async (line: string, env: Readonly<Record<string, string>> = {}): Promise<readonly string[]> =>
    (await kvorum([], { env: { COMP_LINE: line, ...env } })).out.split("\n").slice(0, -1);

  it("offers commands, then their commands", async () => {
    assert.deepEqual(await words("kvorum "), Object.keys(COMMANDS).sort());
    assert.deepEqual(await words("kvorum k"), ["keygen", "keyring", "kv"]);
    assert.deepEqual(await words("kvorum kv "), ["delete", "export", "get", "import", "put"]);
    assert.deepEqual(await words("kvorum operator raft list"), ["list-peers"]);
  });

  it("offers the flags of a command, with one dash or two", async () => {
    assert.deepEqual(await words("kvorum kv get -k"), ["-keys"]);
    assert.deepEqual(await words("kvorum kv get some/key --http"), ["--http-addr"]);
    assert.deepEqual(await words("kvorum -auto"), ["-autocomplete-install", "-autocomplete-uninstall"]);
  });

  it("offers nothing where only the user can know, so that the shell offers files", async () => {
    for (const line of ["kvorum validate ", "kvorum no-such ", "kvorum kv get conf"]) assert.deepEqual(await words(line), []);
  });

  it("looks at the line up to the cursor", async () => assert.deepEqual(await words("kvorum keyg -x", { COMP_POINT: "11" }), ["keygen"]));

  it("explains each word to shells that show it", async () => {
    assert.match((await words("kvorum keyg", { KVORUM_COMP_HELP: "1" })).join(), /^keygen\t\w+/);
  });
});

describe("-autocomplete-install", () => {
  let home = "";
  beforeEach(() => {
    home = scratchFolder("home");
  });
  afterEach(() => removeFolder(home));
  const change = (what: string) => kvorum([`-autocomplete-${what}`], { env: { HOME: home } });

  it("changes the settings of the shells that the user has, and -autocomplete-uninstall changes them back", async () => {
    const before = { ".bashrc": "alias k=kvorum", ".zshrc": "bindkey -e\n" };
    for (const [name, text] of Object.entries(before)) writeFileSync(join(home, name), text);
    mkdirSync(join(home, ".config/fish"), { recursive: true });
    assert.equal((await change("install")).code, 0);
    assert.match(readFileSync(join(home, ".bashrc"), "utf8"), /^alias k=kvorum\ncomplete .*-C \S+ kvorum\n$/);
    assert.match(readFileSync(join(home, ".zshrc"), "utf8"), /bashcompinit\ncomplete .* kvorum\n$/);
    assert(existsSync(join(home, ".config/fish/completions/kvorum.fish")));
    const again = await change("install");
    assert.deepEqual([again.code, again.err], [1, "Completion is on already\n"]);

    assert.equal((await change("uninstall")).code, 0);
    for (const [name, text] of Object.entries(before)) assert.equal(readFileSync(join(home, name), "utf8").trimEnd(), text.trimEnd());
    assert(!existsSync(join(home, ".config/fish/completions/kvorum.fish")));
    assert.equal((await change("uninstall")).code, 1);
  });

  it("says so when there is no shell to change", async () => assert.match((await change("install")).err, /^Found no settings of bash, zsh or fish in /));
});

describe("shells", () => {
  const program = join(ROOT, "bin/kvorum");
  let folder = "";
  before(() => {
    folder = scratchFolder("shells");
    writeFileSync(join(folder, "kept.json"), "");
    writeFileSync(join(folder, "kvorum.bash"), bashScript(program));
    writeFileSync(join(folder, "kvorum.fish"), fishScript(program));
    writeFileSync(join(folder, "_kvorum"), zshScript(program));
    writeFileSync(join(folder, ".zshrc"), zshLines(program));
  });
  after(() => removeFolder(folder));

  /** What `shell` prints for a script. */
  const printed = (shell: string, script: string): string =>
    execFileSync(shell, ["-c", script], {
      cwd: folder,
      encoding: "utf8",
      timeout: 20_000,
      env: { ...process.env, HOME: folder, PATH: `${join(ROOT, "bin")}:${process.env["PATH"]}` },
    });
  const story = (shell: string, name: string, tell: () => void): void => {
    it(`${shell} ${name}`, (t) => (isProgram(shell) ? tell() : cannotRun(t, `${shell} (completing commands)`)));
  };

  story("bash", "asks the program", () => {
    assert.match(printed("bash", ". ./kvorum.bash; complete -p kvorum"), /^complete -o default -C '?[^' ]+\/bin\/kvorum'? kvorum\n$/);
  });

  story("fish", "completes commands with their help, then files", () => {
    const completed = (line: string) => printed("fish", `source kvorum.fish; complete -C "${line}"`).trim();
    assert.match(completed("kvorum keyg"), /^keygen\t\w.*$/);
    assert.equal(completed("kvorum validate kep"), "kept.json");
  });

  /** Types a line and a tab into a zsh with these settings, and gives the line as it stands then. */
  const typed = (settings: string, line: string): string => {
    const setup = `PS1=; autoload -U compinit; compinit -u -C; ${settings}\nshow() { echo "<$BUFFER>" }; zle -N show; bindkey '^G' show`;
    writeFileSync(join(folder, "setup.zsh"), setup);
    const script = `zmodload zsh/zpty; zpty -b z zsh -f -i; zpty -w z ". ./setup.zsh; echo READ''Y"; zpty -r -m z out '*READY*'
      zpty -w -n z $'${line}\\t\\a'; zpty -r -m z out '*<*>*'; print -r -- $out; zpty -d z`;
    return /<(.*)>/.exec(printed("zsh", script))?.[1] ?? "";
  };

  story("zsh", "completes commands and files, by the lines in .zshrc and by the function", () => {
    for (const settings of ["source ./.zshrc", "fpath=(. $fpath); autoload -U _kvorum; compdef _kvorum kvorum"]) {
      assert.equal(typed(settings, "kvorum keyg"), "kvorum keygen ");
      assert.equal(typed(settings, "kvorum validate kep"), "kvorum validate kept.json ");
    }
  });
});

function isProgram(name: string): boolean {
  return spawnSync(name, ["--version"]).error === undefined;
}
