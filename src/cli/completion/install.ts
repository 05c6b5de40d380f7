import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { FileError, fileError } from "../../lib/util/file-error.ts";
import { bashScript, fishScript, zshLines } from "./scripts.ts";

interface Shell {
  /** Files or folders below the home folder that a user of this shell has; the first one that is there counts. */
  readonly signs: readonly string[];
  /** Where the text goes; the sign itself when not given. */
  readonly file?: string;
  readonly text: (program: string) => string;
  /** What the text looks like, whatever the program's path. */
  readonly ours: RegExp;
}

const SHELLS: readonly Shell[] = [
  { signs: [".bashrc", ".bash_profile", ".bash_login", ".profile"], text: bashScript, ours: /^complete .* kvorum\n/m },
  { signs: [".zshrc"], text: zshLines, ours: /^autoload -U \+X bashcompinit && bashcompinit\ncomplete .* kvorum\n/m },
  { signs: [".config/fish"], file: ".config/fish/completions/kvorum.fish", text: fishScript, ours: /^[\s\S]+$/ },
];

/**
 * Has the shells of this user complete the commands of `program`, as Consul's `-autocomplete-install` does. Gives the files that were changed. Rejects with
 * `FileError`, also when there was nothing to change.
 */
export async function installCompletion(home: string, program: string): Promise<readonly string[]> {
  const changed = await change(home, ({ text, ours }, before) => {
    if (ours.test(before)) return before;
    return `${before}${before === "" || before.endsWith("\n") ? "" : "\n"}${text(program)}`;
  });
  if (changed.length === 0) throw new FileError("Completion is on already");
  return changed;
}

/** Takes back what `installCompletion` did. */
export async function uninstallCompletion(home: string): Promise<readonly string[]> {
  const changed = await change(home, ({ ours }, before) => before.replace(ours, ""));
  if (changed.length === 0) throw new FileError("Completion is not on");
  return changed;
}

async function change(home: string, edit: (shell: Shell, before: string) => string): Promise<readonly string[]> {
  const changed: string[] = [];
  const found = SHELLS.flatMap((shell) => {
    const sign = shell.signs.find((name) => existsSync(join(home, name)));
    return sign === undefined ? [] : [{ shell, path: join(home, shell.file ?? sign) }];
  });
  if (found.length === 0) throw new FileError(`Found no settings of bash, zsh or fish in ${home}`);
  for (const { shell, path } of found) {
    try {
      const before = existsSync(path) ? await readFile(path, "utf8") : "";
      const after = edit(shell, before);
      if (after === before) continue;
      await mkdir(dirname(path), { recursive: true });
      await (after === "" && shell.file !== undefined ? rm(path) : writeFile(path, after));
      changed.push(path);
    } catch (error) {
      throw fileError(error, "open", path);
    }
  }
  return changed;
}
