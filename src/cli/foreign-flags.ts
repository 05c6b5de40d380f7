/** Remedies for the flags that both consul-template and envconsul have, and Kvorum lacks. */
export const COMMON_FOREIGN_FLAGS: readonly (readonly [flag: string, remedy: string])[] = [
  ["config", "The command reads no configuration file. Pass its settings as options: see -help"],
  ["retry", "Omit -retry. A running command retries every failed read"],
  ["log-level", "Omit -log-level. The command logs only changes and errors"],
];
