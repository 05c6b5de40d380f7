/**
 * Matches the placeholder login shells of non-interactive accounts. Tools such as systemd and su
 * set `SHELL` to these programs even though they cannot run scripts.
 */
const NON_INTERACTIVE_SHELLS = /(^|\/)(nologin|false|true|sync|git-shell)$/;

/**
 * Returns the shell for running scripts. As in Consul, this is `$SHELL`. If that variable is empty
 * or names a placeholder such as `nologin`, returns `/bin/sh`.
 */
export function selectShell({
  SHELL: shell = "",
}: Readonly<Record<string, string | undefined>>): string {
  return shell === "" || NON_INTERACTIVE_SHELLS.test(shell) ? "/bin/sh" : shell;
}

/**
 * Returns an environment in which `bash -c` does not read `~/.bashrc`. Node's pipes are sockets,
 * and a top-level bash whose standard input is a socket assumes that it serves a remote login.
 */
export function withNestedShellLevel(
  env: Readonly<Record<string, string | undefined>>,
): Record<string, string | undefined> {
  return { ...env, SHLVL: Number(env["SHLVL"]) >= 1 ? env["SHLVL"] : "1" };
}

/**
 * Splits a command line using shell quoting and backslash rules, without expansion. Throws on an
 * unclosed quote.
 */
export function splitShellWords(line: string): string[] {
  const words: string[] = [];
  let word: string | undefined;
  let quote = "";
  for (let at = 0; at < line.length; at++) {
    const char = line.charAt(at);
    if (char === "\\" && quote !== "'" && at + 1 < line.length) {
      at += 1;
      word = (word ?? "") + line.charAt(at);
    } else if (quote !== "") {
      if (char === quote) quote = "";
      else word = (word ?? "") + char;
    } else if (char === '"' || char === "'") {
      quote = char;
      word ??= "";
    } else if (/\s/.test(char)) {
      if (word !== undefined) words.push(word);
      word = undefined;
    } else word = (word ?? "") + char;
  }
  if (quote !== "") throw new Error("EOF found when expecting closing quote");
  return word === undefined ? words : [...words, word];
}

/** Quotes a word, if necessary, so that a POSIX shell reads it literally. */
export function quoteShellWord(word: string): string {
  return /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
