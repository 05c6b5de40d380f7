import {
  type Client,
  HistoryClient,
  KvClient,
  type Query,
  type RestoreEntry,
} from "../../api/client/index.ts";
import { BadRequestError, ignoreOperationalError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import {
  CLIENT_FLAGS,
  getIdempotencyOptions,
  getMessageOptions,
  IDEMPOTENCY_KEY_FLAG,
  MESSAGE_FLAG,
  NAMESPACE_FLAG,
  SERVER_FLAGS,
} from "../api-flags.ts";
import { decodeBase64 } from "../base64.ts";
import type { Command, Terminal } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import type { FlagSet } from "../flags.ts";
import { fileExists, readBytesArgument } from "../input.ts";
import { prepareRolloutWait, WAIT_FLAGS } from "../rollout-wait.ts";

/** The read only serves a warning, so it must not delay the command for long. */
const HISTORY_TIMEOUT_MS = 2_000;
const NO_FILE_MESSAGE =
  "DATA begins with @, but names no file. To store such a value, pass it on standard input with -";

export const kvPutCommand: Command = {
  usage: "kv put [options] KEY [DATA]",
  writes: true,
  mayBeEmpty: "[DATA]",
  argumentMessages: { prefix: "Error! ", hidesStray: (_flags, terminal) => !terminal.isOutputTty },
  help: "Writes a key. DATA is a literal value, @FILE to read a file, or - for standard input. If it is omitted, the value is empty.\n\n    $ kvorum kv put config/limit 10\n    $ kvorum kv put config/logo @logo.png\n    $ date | kvorum kv put config/changed -\n\nWith -cas, the key is written only if its ModifyIndex matches -modify-index:\n\n    $ kvorum kv put -cas -modify-index=844 config/limit 11",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "acquire",
      kind: "bool",
      help: "Acquires a lock on the key for -session, creating the key if necessary.",
    },
    { name: "base64", kind: "bool", help: "Decodes DATA as base64." },
    {
      name: "cas",
      kind: "bool",
      help: "Writes only if the key has not changed since -modify-index.",
    },
    { name: "detailed", kind: "bool", help: "Also prints the key's new ModifyIndex." },
    {
      name: "expires-after",
      kind: "string",
      help: "Deletes the key after this time, such as 30s.",
    },
    { name: "flags", kind: "uint", help: "Application-defined number to store with the key." },
    IDEMPOTENCY_KEY_FLAG,
    MESSAGE_FLAG,
    { name: "modify-index", kind: "uint", help: "The ModifyIndex that -cas expects." },
    NAMESPACE_FLAG,
    { name: "release", kind: "bool", help: "Releases the lock that -session holds on the key." },
    { name: "session", kind: "string", help: "Session ID for -acquire and -release." },
    ...WAIT_FLAGS,
  ],
  async run(flags, terminal) {
    const [key = "", data = ""] = flags.rest;
    if (flags.bool("cas") && (flags.big("modify-index") ?? 0n) === 0n)
      return failCommand(terminal, "Must specify -modify-index with -cas!");
    if ((flags.bool("acquire") || flags.bool("release")) && flags.string("session") === "") {
      return failCommand(terminal, "Error! Missing -session (required with -acquire and -release)");
    }
    const ignored = describeIgnoredCondition(flags);
    if (ignored !== undefined) return failCommand(terminal, `Error! ${ignored}`);
    let value: Buffer;
    try {
      value = await readValue(data, flags, terminal);
    } catch (error) {
      if (error instanceof FileError) {
        // DATA may be a password that begins with @, which must not reach a job's log.
        const path = data.slice(1);
        const isShown = terminal.isOutputTty || /^\.{0,2}\//.test(path) || fileExists(path);
        return failCommand(
          terminal,
          `Error! Failed to read file: ${isShown ? error.message : NO_FILE_MESSAGE}`,
        );
      }
      if (error instanceof BadRequestError)
        return failCommand(terminal, `Error! Cannot base 64 decode data: ${error.message}`);
      throw error;
    }
    return withApiClient(
      { flags, terminal, errorPrefix: "Error! Failed writing data" },
      async (client) => {
        const subject = { Kind: "key", Name: key.replace(/^\//, "") } as const;
        const wait = await prepareRolloutWait(client, { flags, terminal }, subject);
        const written = await new KvClient(client).putIndexed(key, value, buildPutQuery(flags), {
          ...getIdempotencyOptions(flags),
          ...getMessageOptions(flags),
        });
        const code = report(key, written.value, flags, terminal);
        const index = written.value ? Number(written.index) : 0;
        if (flags.has("expires-after") && index > 0 && (await wasPermanent(client, key, index)))
          terminal.error(
            `Warning: ${key} was permanent. It will be deleted after ${flags.string("expires-after")}, and its earlier value will not return. To keep the key, write it again without -expires-after`,
          );
        if (written.value && flags.bool("detailed"))
          terminal.print(`ModifyIndex      ${written.index === "0" ? "-" : written.index}`);
        return code || (await wait([subject]));
      },
    );
  },
};

/** Reports whether the write at `index` replaced a permanent key, as far as the history shows. */
async function wasPermanent(client: Client, key: string, index: number): Promise<boolean> {
  const before: RestoreEntry | undefined = await new HistoryClient(client)
    .get(key, index - 1, { timeoutMs: HISTORY_TIMEOUT_MS })
    .catch(ignoreOperationalError);
  return before !== undefined && before.expiresAfterMs === undefined;
}

/** Returns an error message for a condition that the write would not apply. */
function describeIgnoredCondition(flags: FlagSet): string | undefined {
  const [condition, other] = ["cas", "acquire", "release"].filter((name) => flags.bool(name));
  if (other !== undefined) return `Cannot combine -${condition} with -${other}`;
  if (flags.has("modify-index") && condition !== "cas") return "-modify-index requires -cas";
  if (flags.has("session") && condition !== "acquire" && condition !== "release")
    return "-session requires -acquire or -release";
  return undefined;
}

async function readValue(data: string, flags: FlagSet, terminal: Terminal): Promise<Buffer> {
  const bytes = await readBytesArgument(data, terminal);
  return flags.bool("base64") ? decodeBase64(bytes.toString("latin1")) : bytes;
}

function buildPutQuery(flags: FlagSet): Query {
  const kvFlags = flags.big("flags") ?? 0n;
  const expiresAfter = flags.has("expires-after") ? flags.string("expires-after") : undefined;
  const common: Query = { flags: kvFlags === 0n ? undefined : kvFlags, expiresAfter };
  if (flags.bool("cas")) return { ...common, cas: flags.big("modify-index") };
  if (flags.bool("acquire")) return { ...common, acquire: flags.string("session") };
  return flags.bool("release") ? { ...common, release: flags.string("session") } : common;
}

function report(key: string, written: boolean, flags: FlagSet, terminal: Terminal): number {
  const [failed, done] = flags.bool("cas")
    ? [`Error! Did not write to ${key}: CAS failed`, `Success! Data written to: ${key}`]
    : flags.bool("acquire")
      ? ["Error! Did not acquire lock", `Success! Lock acquired on: ${key}`]
      : flags.bool("release")
        ? ["Error! Did not release lock", `Success! Lock released on: ${key}`]
        : [`Error! Did not write to ${key}`, `Success! Data written to: ${key}`];
  if (!written) return failCommand(terminal, failed);
  terminal.print(done);
  return 0;
}
