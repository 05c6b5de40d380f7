// The settings of consul-template and envconsul, by their paths in a configuration file. Files,
// options and the help all derive from this table.
import type { ValueType } from "./values.ts";

/** The command that stands in for consul-template, or for envconsul. */
export type Tool = "template" | "env";

export interface Setting {
  /** `blocks` can repeat, and each has settings of its own. `ignored` covers a whole block. */
  readonly type: ValueType | "blocks" | "ignored";
  /** The options that set it, separated by spaces. */
  readonly flags?: string;
  readonly help?: string;
  /** The only command that has it. The settings within a block share that of the block. */
  readonly only?: Tool;
  /** The variable in which commands and programs of `kvorum template` receive it. */
  readonly variable?: string;
}

const IGNORED = { type: "ignored" } as const;

export const SETTINGS = {
  "consul.address": {
    type: "string",
    flags: "consul-addr consul",
    help: "Address of the agent, unless -http-addr is set.",
  },
  "consul.token": {
    type: "string",
    flags: "consul-token",
    help: "ACL token, unless -token is set.",
  },
  "consul.token_file": {
    type: "string",
    flags: "consul-token-file",
    help: "File with the ACL token, unless -token-file is set.",
  },
  "consul.namespace": { type: "string" },
  "consul.auth": {
    type: "string",
    flags: "consul-auth auth",
    help: "USER or USER:PASSWORD for HTTP basic authentication.",
  },
  "consul.auth.enabled": { type: "bool" },
  "consul.auth.username": { type: "string" },
  "consul.auth.password": { type: "string" },
  "consul.ssl.enabled": { type: "bool", flags: "consul-ssl ssl", help: "Connects with HTTPS." },
  "consul.ssl.verify": {
    type: "bool",
    flags: "consul-ssl-verify ssl-verify",
    help: "Verifies the agent's certificate. Defaults to true.",
  },
  "consul.ssl.ca_cert": {
    type: "string",
    flags: "consul-ssl-ca-cert ssl-ca-cert",
    help: "Like -ca-file, and enables HTTPS.",
  },
  "consul.ssl.ca_path": {
    type: "string",
    flags: "consul-ssl-ca-path",
    help: "Like -ca-path, and enables HTTPS.",
  },
  "consul.ssl.cert": {
    type: "string",
    flags: "consul-ssl-cert ssl-cert",
    help: "Like -client-cert, and enables HTTPS.",
  },
  "consul.ssl.key": {
    type: "string",
    flags: "consul-ssl-key",
    help: "Like -client-key, and enables HTTPS.",
  },
  "consul.ssl.server_name": {
    type: "string",
    flags: "consul-ssl-server-name",
    help: "Like -tls-server-name, and enables HTTPS.",
  },

  once: { type: "bool", flags: "once", help: "Reads once, and follows no changes." },
  wait: {
    type: "wait",
    flags: "wait",
    help: "Applies a change only after min without another one, or after max, which defaults to four times min.",
  },
  "wait.min": { type: "duration" },
  "wait.max": { type: "duration" },
  kill_signal: {
    type: "signal",
    flags: "kill-signal",
    help: "Signal that stops the command and its program.",
  },
  reload_signal: {
    type: "signal",
    flags: "reload-signal",
    help: "Signal that reads the configuration again, and restarts the program.",
  },
  pid_file: { type: "string", flags: "pid-file", help: "File to write the process ID to." },

  "exec.command": {
    type: "command",
    flags: "exec",
    help: "Program to run and supervise. A shell reads it if it has several words.",
  },
  "exec.kill_signal": {
    type: "signal",
    flags: "exec-kill-signal",
    help: "Signal that stops the program. Defaults to SIGINT, or to SIGTERM for env -from.",
  },
  "exec.kill_timeout": {
    type: "duration",
    flags: "kill-timeout exec-kill-timeout",
    help: "The time between that signal and SIGKILL, when the program has to stop. Defaults to 30s.",
  },
  "exec.reload_signal": {
    type: "signal",
    flags: "exec-reload-signal",
    help: "Signal that the program gets in place of a restart when a file changes. Has no effect on env.",
  },
  "exec.splay": {
    type: "duration",
    flags: "splay exec-splay",
    help: "Delays each restart or reload of the program by a random time of up to this length.",
  },
  "exec.env.pristine": {
    type: "bool",
    flags: "exec-env-pristine",
    help: "Gives the program only the variables of -exec-env-custom.",
  },
  "exec.env.custom": {
    type: "list",
    flags: "exec-env-custom",
    help: "NAME=VALUE to set for the program. Can be repeated.",
  },
  "exec.env.allowlist": {
    type: "list",
    flags: "exec-env-allowlist",
    help: "Pattern of the only variables that the program gets. Can be repeated.",
  },
  "exec.env.denylist": {
    type: "list",
    flags: "exec-env-denylist",
    help: "Pattern of variables that the program does not get. Can be repeated.",
  },

  "default_delimiters.left": {
    type: "string",
    only: "template",
    flags: "default-left-delimiter",
    help: "Opens an action in a template. Defaults to {{.",
  },
  "default_delimiters.right": {
    type: "string",
    only: "template",
    flags: "default-right-delimiter",
    help: "Closes an action in a template. Defaults to }}.",
  },
  template_error_fatal: {
    type: "bool",
    only: "template",
    flags: "template-error-fatal",
    help: "Exits if a template fails, instead of waiting for the next change.",
  },
  template: { type: "blocks", only: "template" },
  "template.source": { type: "string" },
  "template.contents": { type: "string" },
  "template.destination": { type: "string" },
  "template.left_delimiter": { type: "string" },
  "template.right_delimiter": { type: "string" },
  "template.error_on_missing_key": { type: "bool" },
  "template.error_fatal": { type: "bool" },
  "template.function_denylist": { type: "list" },
  "template.sandbox_path": { type: "string" },
  "template.perms": { type: "mode" },
  "template.user": { type: "string" },
  "template.group": { type: "string" },
  "template.uid": { type: "int" },
  "template.gid": { type: "int" },
  "template.backup": { type: "bool" },
  "template.create_dest_dirs": { type: "bool" },
  "template.wait": { type: "wait" },
  "template.wait.min": { type: "duration" },
  "template.wait.max": { type: "duration" },
  "template.command": { type: "command" },
  "template.command_timeout": { type: "duration" },
  "template.exec.command": { type: "command" },
  "template.exec.timeout": { type: "duration" },
  "template.exec.env.pristine": { type: "bool" },
  "template.exec.env.custom": { type: "list" },
  "template.exec.env.allowlist": { type: "list" },
  "template.exec.env.denylist": { type: "list" },

  pristine: {
    type: "bool",
    only: "env",
    flags: "pristine",
    help: "Gives the program none of the command's own variables.",
  },
  sanitize: {
    type: "bool",
    only: "env",
    flags: "sanitize",
    help: "Replaces all but letters and digits in names with _, as -from always does.",
  },
  upcase: {
    type: "bool",
    only: "env",
    flags: "upcase",
    help: "Turns names into upper case, as -from always does.",
  },
  prefix: { type: "blocks", only: "env" },
  "prefix.path": { type: "string" },
  "prefix.format": { type: "string" },
  "prefix.no_prefix": { type: "bool" },
  service: { type: "blocks", only: "env" },
  "service.query": { type: "string" },
  "service.format_id": { type: "string" },
  "service.format_name": { type: "string" },
  "service.format_address": { type: "string" },
  "service.format_tag": { type: "string" },
  "service.format_port": { type: "string" },

  // The command says at its start that these have no effect.
  "syslog.enabled": { type: "bool", flags: "syslog" },
  "log_file.path": { type: "string", only: "template", flags: "log-file" },

  // Only a secret needs Vault, and every use of one is refused.
  vault: {
    type: "ignored",
    flags: [
      "vault-token vault-agent-token-file vault-namespace vault-client-user-agent",
      "vault-default-lease-duration vault-retry-attempts vault-retry-backoff vault-retry-max-backoff",
      "vault-k8s-auth-role-name vault-k8s-service-account-token vault-k8s-service-mount-path",
      "vault-k8s-service-account-token-path vault-transport-dial-keep-alive",
      "vault-transport-dial-timeout vault-transport-tls-handshake-timeout",
      "vault-transport-max-conns-per-host vault-transport-max-idle-conns-per-host",
    ].join(" "),
  },
  "vault.transport.disable_keep_alives": {
    type: "bool",
    flags: "vault-transport-disable-keep-alives",
  },
  "vault.address": { type: "string", flags: "vault-addr", variable: "VAULT_ADDR" },
  "vault.ssl.cert": { type: "string", flags: "vault-ssl-cert", variable: "VAULT_CLIENT_CERT" },
  "vault.ssl.key": { type: "string", flags: "vault-ssl-key", variable: "VAULT_CLIENT_KEY" },
  "vault.ssl.ca_cert": { type: "string", flags: "vault-ssl-ca-cert", variable: "VAULT_CACERT" },
  "vault.ssl.ca_path": { type: "string", flags: "vault-ssl-ca-path", variable: "VAULT_CAPATH" },
  "vault.ssl.server_name": {
    type: "string",
    flags: "vault-ssl-server-name",
    variable: "VAULT_TLS_SERVER_NAME",
  },
  "vault.ssl.verify": { type: "bool", flags: "vault-ssl-verify" },
  "vault.ssl.enabled": { type: "bool", flags: "vault-ssl" },
  "vault.renew_token": { type: "bool", flags: "vault-renew-token" },
  "vault.unwrap_token": { type: "bool", flags: "vault-unwrap-token" },
  "vault.retry.enabled": { type: "bool", flags: "vault-retry" },

  // None of the following can change a file or a variable.
  "consul.retry": {
    type: "ignored",
    flags: "retry consul-retry-attempts consul-retry-backoff consul-retry-max-backoff",
  },
  "consul.retry.enabled": { type: "bool", flags: "consul-retry" },
  "consul.transport": {
    type: "ignored",
    flags:
      "consul-transport-dial-keep-alive consul-transport-dial-timeout consul-transport-max-idle-conns-per-host consul-transport-tls-handshake-timeout",
  },
  "consul.transport.disable_keep_alives": {
    type: "bool",
    flags: "consul-transport-disable-keep-alives",
  },
  deduplicate: { type: "ignored", only: "template" },
  "deduplicate.enabled": { type: "bool", flags: "dedup" },
  log_level: { type: "ignored", flags: "log-level" },
  log_file: {
    type: "ignored",
    only: "template",
    flags: "log-rotate-bytes log-rotate-duration log-rotate-max-files",
  },
  syslog: { type: "ignored", flags: "syslog-facility syslog-name" },
  max_stale: { type: "ignored", flags: "max-stale" },
  block_query_wait: IGNORED,
  nomad: IGNORED,
  dump_signal: IGNORED,
  path: IGNORED,
  reap: IGNORED,
  "exec.enabled": IGNORED,
  "exec.timeout": { type: "ignored", flags: "timeout" },
  "prefix.key": IGNORED,
  "template.exec.enabled": IGNORED,
  "template.exec.kill_signal": IGNORED,
  "template.exec.kill_timeout": IGNORED,
  "template.exec.reload_signal": IGNORED,
  "template.exec.splay": IGNORED,
} as const satisfies Record<string, Setting>;

export type SettingPath = keyof typeof SETTINGS;

/** Other spellings that configuration files use. */
export const ALIASES: Readonly<Record<string, string>> = {
  auth: "consul.auth",
  retry: "consul.retry",
  ssl: "consul.ssl",
  token: "consul.token",
  splay: "exec.splay",
  timeout: "exec.kill_timeout",
  "exec.env.whitelist": "exec.env.allowlist",
  "exec.env.blacklist": "exec.env.denylist",
  "template.exec.env.whitelist": "template.exec.env.allowlist",
  "template.exec.env.blacklist": "template.exec.env.denylist",
  "template.function_blacklist": "template.function_denylist",
};

export const NEEDS_VAULT = "needs Vault, which Kvorum does not replace";
