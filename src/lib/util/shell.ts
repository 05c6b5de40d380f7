/** Login shells of non-interactive accounts. systemd, su and others still put them in `SHELL`. */
const NON_INTERACTIVE_SHELLS = /(^|\/)(nologin|false|true|sync|git-shell)$/;

/**
 * Returns the shell for running scripts: `$SHELL` as in Consul if it is a real shell, and `/bin/sh`
 * otherwise.
 */
export function selectShell({
  SHELL: shell = "",
}: Readonly<Record<string, string | undefined>>): string {
  return shell === "" || NON_INTERACTIVE_SHELLS.test(shell) ? "/bin/sh" : shell;
}
