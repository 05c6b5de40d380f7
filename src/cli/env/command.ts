import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { escapeToSingleLine } from "../escape.ts";
import { LAYER_LISTS_FLAG } from "../keys/tree.ts";
import { listToolFlags } from "../tool-config/load.ts";
import { runTool } from "../tool-config/session.ts";
import { NEEDS_VAULT } from "../tool-config/table.ts";
import { prepareEnvJob } from "./job.ts";
import { SOURCE_FLAGS } from "./key-variables.ts";
import { ROLLOUT_FLAGS } from "./readiness.ts";

export const envCommand: Command = {
  usage: "env [options] [COMMAND...]",
  writes: false,
  help: "Runs a program with settings in its environment, without a shell: db.host becomes DB_HOST. Restarts it when a variable changes, in turns with its other instances, and undoes a change with which it fails. It forwards signals to it, and exits with its status. The program keeps running while the settings are unreadable or invalid:\n\n    $ kvorum env -from=shop/settings -from=optional:shop/override -- python3 app.py\n\nWithout -from, it takes the options and the configuration files of envconsul, and follows its rules:\n\n    $ kvorum env -prefix=shop/config -upcase -sanitize python3 app.py",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [
    {
      name: "allow",
      kind: "strings",
      value: "name",
      help: "Lets a setting replace this inherited variable, or set one that loads code, such as LD_PRELOAD. Can be repeated.",
    },
    { name: "allow-incomplete", kind: "bool", help: "Accepts a list of which ACLs hide a part." },
    {
      name: "cache-file",
      kind: "string",
      value: "path",
      help: "Saves the last settings that worked, and starts from them if the stored ones are unreadable, invalid or not yet proved.",
    },
    {
      name: "from",
      kind: "strings",
      value: "layer",
      help: "A document, or a folder that ends in /. With optional: before its name, it may be missing. Can be repeated, and later layers win.",
    },
    LAYER_LISTS_FLAG,
    {
      name: "prefix",
      kind: "strings",
      help: "With -from, the start of each variable's name, such as SHOP_. Otherwise, as in envconsul, a path whose keys become variables, which can be repeated.",
    },
    ...ROLLOUT_FLAGS,
    ...SOURCE_FLAGS,
    ...listToolFlags("env"),
  ],
  foreignFlags: new Map([["secret", `The option -secret ${NEEDS_VAULT}`]]),
  run(flags, terminal) {
    const log = (message: string): void =>
      terminal.error(`kvorum env: ${escapeToSingleLine(message)}`);
    return runTool({
      tool: "env",
      flags,
      terminal,
      actsAsTool:
        !flags.has("from") && ["config", "prefix", "service-query"].some((it) => flags.has(it)),
      errorPrefix: "Error",
      log,
      prepare: async (settings) => prepareEnvJob({ flags, settings, env: terminal.env, log }),
    });
  },
};
