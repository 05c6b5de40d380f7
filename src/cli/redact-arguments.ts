import { readFileSync, writeFileSync } from "node:fs";

/** File that holds the main thread's name, which `pidof`, `killall` and `top` use. */
const THREAD_NAME = "/proc/self/comm";
const HIDDEN = "***";
/** The options with secrets that come from consul-template and envconsul. */
const TOOL_SECRETS = [
  ...["auth", "consul-auth", "consul-token", "exec-env-custom"],
  ...["vault-token", "vault-k8s-service-account-token"],
];

/**
 * Flags with secret values, by command. The empty key applies to all commands. `-hcl` is included
 * because it may contain secrets.
 */
const SECRETS: { readonly [command: string]: readonly string[] } = {
  "": ["token"],
  acl: ["secret", "kubernetes-service-account-jwt"],
  agent: ["encrypt", "hcl"],
  env: TOOL_SECRETS,
  keyring: ["install", "remove", "use"],
  notify: ["url", "secret"],
  template: TOOL_SECRETS,
};

/** Matches an auto-join entry with credentials, and captures the flag before it, if any. */
const AUTO_JOIN_SECRET = /^(--?retry-join(?:-wan)?=)?.*\b(?:secret_access_key|session_token)\b/s;

/**
 * Returns the command line with secrets redacted, or `undefined` if it has none. File names are not
 * redacted.
 */
export function redactSecretArguments(argv: readonly string[]): readonly string[] | undefined {
  const flags = new Set([...(SECRETS[""] ?? []), ...(SECRETS[argv[0] ?? ""] ?? [])]);
  const isFlag = (word: string): boolean =>
    flags.has(word.replace(/^--?/, "")) && word.startsWith("-");
  const last = argv[0] === "acl" && argv[1] === "set-agent-token" ? argv.length - 1 : undefined;
  const redacted = argv.map((word, at) => {
    if (/^(@|-|$)/.test(word) && !word.includes("=")) return word;
    if (at === last || isFlag(argv[at - 1] ?? "")) return HIDDEN;
    const entry =
      argv[0] === "agent" && !/^--?hcl=/.test(word) ? AUTO_JOIN_SECRET.exec(word) : null;
    if (entry !== null) return `${entry[1] ?? ""}${HIDDEN}`;
    const [, flag = "", value = ""] = /^([^=]*)=(.*)$/s.exec(word) ?? [];
    return isFlag(flag) && !/^(@|-$|$)/.test(value) ? `${flag}=${HIDDEN}` : word;
  });
  return redacted.some((word, at) => word !== argv[at]) ? redacted : undefined;
}

/** Redacts secrets from the process title, which any local user can read. */
export function redactProcessTitle(argv: readonly string[]): void {
  const redacted = redactSecretArguments(argv);
  if (redacted === undefined) return;
  const thread = readThreadName();
  process.title = [
    process.argv0,
    ...process.execArgv,
    ...process.argv.slice(1, process.argv.length - argv.length),
    ...redacted,
  ].join(" ");
  if (thread !== undefined) writeFileSync(THREAD_NAME, thread);
}

/**
 * Returns the thread name, which setting the process title overwrites. Returns `undefined` if it is
 * unavailable.
 */
function readThreadName(): string | undefined {
  try {
    return readFileSync(THREAD_NAME, "utf8").trim();
  } catch {
    return undefined; // The file exists only on Linux.
  }
}
