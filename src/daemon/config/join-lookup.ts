// Parses one auto-join entry. An entry may hold credentials, so no message quotes its values.
import { splitShellWords } from "../../lib/util/shell.ts";
import { ConfigError } from "./decode.ts";

export interface AwsLookup {
  readonly kind: "aws";
  readonly tagKey: string;
  readonly tagValue: string;
  readonly addressType: "private_v4" | "public_v4" | "public_v6";
  /** This field and the following ones are empty if the entry omits them. */
  readonly region: string;
  readonly endpoint: string;
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken: string;
}

export interface KubernetesLookup {
  readonly kind: "k8s";
  readonly namespace: string;
  readonly usesHostNetwork: boolean;
  /** This field and the following ones are empty if the entry omits them. */
  readonly kubeconfig: string;
  readonly labelSelector: string;
  readonly fieldSelector: string;
}

interface CommandLookup {
  readonly kind: "exec";
  readonly command: readonly string[];
}

export type JoinLookup = (AwsLookup | KubernetesLookup | CommandLookup) & {
  /** The entry as it was configured. */
  readonly entry: string;
  /** The entry without its secrets, for logs and `agent/self`. */
  readonly redacted: string;
};

type Parameters = ReadonlyMap<string, string>;

const PUBLIC_PARAMETERS = [
  ...["provider", "region", "tag_key", "tag_value", "addr_type", "service"],
  ...["kubeconfig", "namespace", "label_selector", "field_selector", "host_network"],
];
const SECRET_PARAMETERS = ["access_key_id", "secret_access_key", "session_token", "endpoint"];

const WORD = String.raw`"(?:[^"\\]|\\.)*"|[^\s"=\\]+`;
const PARAMETER = new RegExp(String.raw`\s*(${WORD})\s*=\s*(${WORD})(?=\s|$)`, "gy");

const ALTERNATIVES =
  "Use exec=COMMAND with a program that prints the servers' IP addresses, or list those addresses or a DNS name that resolves to them";

/** Returns the lookup, or a warning that says why the entry is ignored. */
export function parseJoinLookup(entry: string): JoinLookup | string {
  const text = entry.trim();
  const provider = /(?:^|\s)"?provider"?\s*=\s*"?([\w-]*)/.exec(text)?.[1];
  const isCommand = text.startsWith("exec=");
  const name = isCommand ? "auto-join (exec)" : `cloud auto-join (provider=${provider})`;
  try {
    if (isCommand) return { entry, ...parseCommand(text.slice("exec=".length)) };
    if (provider !== "aws" && provider !== "k8s")
      return `${name} is not supported, and the entry is ignored. ${ALTERNATIVES}`;
    const parameters = parseParameters(text);
    const lookup = provider === "aws" ? readAws(parameters) : readKubernetes(parameters);
    return { ...lookup, entry, redacted: redactParameters(parameters) };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return `${name} is ignored: ${error.message}`;
  }
}

function parseCommand(line: string): CommandLookup & { readonly redacted: string } {
  const command = splitCommand(line);
  const [program = ""] = command;
  if (program === "" || program.includes("="))
    throw new ConfigError("the command must start with a program, because no shell runs it");
  return {
    kind: "exec",
    command,
    redacted: `exec=${program}${command.length > 1 ? " hidden" : ""}`,
  };
}

function splitCommand(line: string): readonly string[] {
  try {
    return splitShellWords(line);
  } catch (error) {
    throw new ConfigError("the command has an unclosed quote", { cause: error });
  }
}

/** Parses `key=value` pairs, in which either side may be a double-quoted string. */
function parseParameters(text: string): Parameters {
  const parameters = new Map<string, string>();
  let end = 0;
  for (const [pair, quotedKey = "", value = ""] of text.matchAll(PARAMETER)) {
    const key = unquote(quotedKey);
    if (parameters.has(key))
      throw new ConfigError(`parameter ${parameters.size + 1} is a duplicate`);
    parameters.set(key, unquote(value));
    end += pair.length;
  }
  if (end < text.length)
    throw new ConfigError(
      `parameter ${parameters.size + 1} is not key=value. Put double quotes around a value that has a space, an equals sign, a backslash or a quote`,
    );
  return parameters;
}

function unquote(word: string): string {
  if (!word.startsWith('"')) return word;
  try {
    return String(JSON.parse(word));
  } catch {
    throw new ConfigError("a quoted value has an invalid escape sequence");
  }
}

function redactParameters(parameters: Parameters): string {
  const pairs = [...parameters].flatMap(([key, value]) => {
    if (SECRET_PARAMETERS.includes(key)) return `${key}=hidden`;
    if (!PUBLIC_PARAMETERS.includes(key)) return [];
    return `${key}=${/^[^\s"=\\]+$/.test(value) ? value : JSON.stringify(value)}`;
  });
  return pairs.join(" ");
}

function readAws(parameters: Parameters): AwsLookup {
  const get = (key: string): string => parameters.get(key) ?? "";
  if (get("service") === "ecs")
    throw new ConfigError(`service=ecs is not supported. ${ALTERNATIVES}`);
  if (get("tag_key") === "" || !parameters.has("tag_value"))
    throw new ConfigError("tag_key and tag_value are required");
  if ((get("access_key_id") === "") !== (get("secret_access_key") === ""))
    throw new ConfigError("set both access_key_id and secret_access_key, or neither");
  const type = get("addr_type");
  return {
    kind: "aws",
    tagKey: get("tag_key"),
    tagValue: get("tag_value"),
    // Like Consul, treat an unknown `addr_type` as `private_v4`.
    addressType: type === "public_v4" || type === "public_v6" ? type : "private_v4",
    region: get("region"),
    endpoint: get("endpoint"),
    accessKeyId: get("access_key_id"),
    secretAccessKey: get("secret_access_key"),
    sessionToken: get("session_token"),
  };
}

function readKubernetes(parameters: Parameters): KubernetesLookup {
  const get = (key: string): string => parameters.get(key) ?? "";
  const usesHostNetwork = /^(1|t|true)$/i.test(get("host_network"));
  if (!usesHostNetwork && !/^(0|f|false|)$/i.test(get("host_network")))
    throw new ConfigError("host_network must be true or false");
  return {
    kind: "k8s",
    namespace: get("namespace") || "default",
    usesHostNetwork,
    kubeconfig: get("kubeconfig"),
    labelSelector: get("label_selector"),
    fieldSelector: get("field_selector"),
  };
}
