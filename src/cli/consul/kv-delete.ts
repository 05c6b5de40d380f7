import { KvClient } from "../../api/client/index.ts";
import {
  CLIENT_FLAGS,
  getIdempotencyOptions,
  getMessageOptions,
  IDEMPOTENCY_KEY_FLAG,
  MESSAGE_FLAG,
  NAMESPACE_FLAG,
  SERVER_FLAGS,
} from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { ALL_KEYS_FLAG } from "../keys/whole-store.ts";

export const kvDeleteCommand: Command = {
  usage: "kv delete [options] KEY_OR_PREFIX",
  writes: true,
  argumentMessages: { missing: "Error! Missing KEY argument" },
  help: "Deletes a key. Succeeds even if the key does not exist. With -recurse, deletes all keys with the prefix, or with -all / every key:\n\n    $ kvorum kv delete config/limit\n    $ kvorum kv delete -recurse config/",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    ALL_KEYS_FLAG,
    {
      name: "cas",
      kind: "bool",
      help: "Deletes only if the key has not changed since -modify-index.",
    },
    IDEMPOTENCY_KEY_FLAG,
    MESSAGE_FLAG,
    { name: "modify-index", kind: "uint", help: "The ModifyIndex that -cas expects." },
    NAMESPACE_FLAG,
    { name: "recurse", kind: "bool", help: "Deletes all keys with this prefix." },
  ],
  async run(flags, terminal) {
    const recurse = flags.bool("recurse");
    const cas = flags.bool("cas");
    const index = flags.big("modify-index") ?? 0n;
    const key = (flags.rest[0] ?? "").replace(/^\//, "");
    if (key === "" && !recurse) return failCommand(terminal, "Error! Missing KEY argument");
    if (cas && index === 0n) return failCommand(terminal, "Must specify -modify-index with -cas!");
    if (!cas && flags.has("modify-index"))
      return failCommand(terminal, "Cannot specify -modify-index without -cas!");
    if (cas && recurse) return failCommand(terminal, "Cannot specify both -cas and -recurse!");
    const error = recurse
      ? `Error! Did not delete prefix ${key}`
      : cas
        ? `Error! Did not delete key ${key}`
        : `Error deleting key ${key}`;
    return withApiClient({ flags, terminal, errorPrefix: error }, async (client) => {
      const query = { recurse, all: flags.bool("all"), ...(cas ? { cas: index } : {}) };
      const done = await new KvClient(client).delete(key || "/", query, {
        ...getIdempotencyOptions(flags),
        ...getMessageOptions(flags),
      });
      if (cas && !done)
        return failCommand(terminal, `Error! Did not delete key ${key}: CAS failed`);
      terminal.print(
        recurse ? `Success! Deleted keys with prefix: ${key}` : `Success! Deleted key: ${key}`,
      );
      if (!recurse && key.endsWith("/"))
        terminal.error("Any keys under this prefix remain. To delete them too, use -recurse.");
      return 0;
    });
  },
};
