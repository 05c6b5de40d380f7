/**
 * The commands and groups that run despite a stray argument, because scripts for Consul or for a
 * released version of Kvorum may pass one. New commands do not belong here.
 */
const LENIENT_COMMANDS: readonly string[] = [
  "config delete",
  "config list",
  "config read",
  "info",
  "keygen",
  "keyring",
  "kubeconfig",
  "maint",
  "members",
  "monitor",
  "operator autopilot",
  "operator load",
  "operator raft",
  "operator usage",
  "operator verify",
  "reload",
  "tls ca",
  "tls cert",
  "version",
];

/** The commands and groups in which an ignored word could leave the wrong permissions in place. */
const STRICT_COMMANDS: readonly string[] = ["acl", "login", "logout"];

/** Reports whether a command warns of a stray argument instead of failing. */
export function toleratesStrayArguments(name: string): boolean {
  return isListed(name, LENIENT_COMMANDS);
}

/** Reports whether a command refuses late and repeated options, and unknown output formats. */
export function isStrictCommand(name: string): boolean {
  return isListed(name, STRICT_COMMANDS);
}

function isListed(name: string, commands: readonly string[]): boolean {
  return commands.some((listed) => `${name} `.startsWith(`${listed} `));
}
