import { type CommandGroup, createLeafCommand } from "../tree.ts";

export const notifyCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Sends the cluster's problems to a webhook, Slack, ntfy or email",
  usage: "notify <subcommand> [options] [args]",
  help: "The leader tells each receiver when a problem has lasted a while, and when it ends. For example:\n\n    $ kvorum notify set ops --type slack --url @slack-url.txt\n    $ kvorum notify test ops\n    $ kvorum notify silence web --for 2h",
  commands: {
    ls: createLeafCommand(
      "List receivers",
      async () => (await import("./commands.ts")).notifyListCommand,
    ),
    rm: createLeafCommand(
      "Remove receivers",
      async () => (await import("./commands.ts")).notifyRemoveCommand,
    ),
    set: createLeafCommand(
      "Create or replace a receiver",
      async () => (await import("./commands.ts")).notifySetCommand,
    ),
    silence: createLeafCommand(
      "Hold back notifications for a time",
      async () => (await import("./commands.ts")).notifySilenceCommand,
    ),
    silences: createLeafCommand(
      "List silences",
      async () => (await import("./commands.ts")).notifySilencesCommand,
    ),
    test: createLeafCommand(
      "Send a test message",
      async () => (await import("./commands.ts")).notifyTestCommand,
    ),
    unsilence: createLeafCommand(
      "End a silence",
      async () => (await import("./commands.ts")).notifyUnsilenceCommand,
    ),
  },
};
