/** Shells of accounts that nobody logs in to. systemd, su and others put them into `SHELL` all the same. */
const NO_SHELLS = /(^|\/)(nologin|false|true|sync|git-shell)$/;

/** What runs a line of shell script: `$SHELL` as in Consul where it is a shell, else `/bin/sh`. */
export function shellOf({ SHELL: shell = "" }: Readonly<Record<string, string | undefined>>): string {
  return shell === "" || NO_SHELLS.test(shell) ? "/bin/sh" : shell;
}
