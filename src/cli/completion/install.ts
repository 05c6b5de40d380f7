import { existsSync } from "node:fs";
import { mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { FileError, toFileError } from "../../lib/util/file-error.ts";
import { buildBashCompletion, buildFishCompletion, buildZshrcSnippet } from "./scripts.ts";

interface Shell {
  /**
   * Paths under the home directory that indicate this shell is in use. The first existing path is
   * used.
   */
  readonly markers: readonly string[];
  /** File to write the completion script to. Defaults to the detected path. */
  readonly file?: string;
  readonly text: (program: string) => string;
  /** Matches an installed completion script, regardless of the executable's path. */
  readonly installedPattern: RegExp;
}

const SHELLS: readonly Shell[] = [
  {
    markers: [".bashrc", ".bash_profile", ".bash_login", ".profile"],
    text: buildBashCompletion,
    installedPattern: /^complete .* kvorum\n/m,
  },
  {
    markers: [".zshrc"],
    text: buildZshrcSnippet,
    installedPattern: /^autoload -U \+X bashcompinit && bashcompinit\ncomplete .* kvorum\n/m,
  },
  {
    markers: [".config/fish"],
    file: ".config/fish/completions/kvorum.fish",
    text: buildFishCompletion,
    installedPattern: /^[\s\S]+$/,
  },
];

/**
 * Installs completion for `program` in the user's shells, like Consul's `-autocomplete-install`,
 * and returns the changed files. Rejects with `FileError` on failure or if it is already installed.
 */
export async function installCompletion(home: string, program: string): Promise<readonly string[]> {
  const changed = await editShellConfigs(home, ({ text, installedPattern: ours }, before) => {
    if (ours.test(before)) return before;
    return `${before}${before === "" || before.endsWith("\n") ? "" : "\n"}${text(program)}`;
  });
  if (changed.length === 0) throw new FileError("Shell completion is already installed");
  return changed;
}

/** Reverts `installCompletion` and returns the changed files. */
export async function uninstallCompletion(home: string): Promise<readonly string[]> {
  const changed = await editShellConfigs(home, ({ installedPattern: ours }, before) =>
    before.replace(ours, ""),
  );
  if (changed.length === 0) throw new FileError("Shell completion is not installed");
  return changed;
}

async function editShellConfigs(
  home: string,
  edit: (shell: Shell, before: string) => string,
): Promise<readonly string[]> {
  const changed: string[] = [];
  const found = SHELLS.flatMap((shell) => {
    const marker = shell.markers.find((name) => existsSync(join(home, name)));
    return marker === undefined ? [] : [{ shell, path: join(home, shell.file ?? marker) }];
  });
  if (found.length === 0)
    throw new FileError(`No bash, zsh or fish configuration found in ${home}`);
  for (const { shell, path } of found) {
    try {
      const before = existsSync(path) ? await readFile(path, "utf8") : "";
      const after = edit(shell, before);
      if (after === before) continue;
      await mkdir(dirname(path), { recursive: true });
      await (after === "" && shell.file !== undefined ? rm(path) : writeFile(path, after));
      changed.push(path);
    } catch (error) {
      throw toFileError(error, "open", path);
    }
  }
  return changed;
}
