import { type CommandGroup, fromModule } from "../tree.ts";

const fromNotify = fromModule(() => import("./commands.ts"));

export const notifyCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Sends the cluster's problems to a webhook, Slack, ntfy or email",
  usage: "notify <subcommand> [options] [args]",
  help: "The leader tells each receiver when a problem has lasted a while, and when it ends. For example:\n\n    $ kvorum notify set ops --type slack --url @slack-url.txt\n    $ kvorum notify test ops\n    $ kvorum notify silence web --for 2h",
  commands: {
    ls: fromNotify("notifyListCommand", "List receivers"),
    rm: fromNotify("notifyRemoveCommand", "Remove receivers"),
    set: fromNotify("notifySetCommand", "Create or replace a receiver"),
    silence: fromNotify("notifySilenceCommand", "Hold back notifications for a time"),
    silences: fromNotify("notifySilencesCommand", "List silences"),
    test: fromNotify("notifyTestCommand", "Send a test message"),
    unsilence: fromNotify("notifyUnsilenceCommand", "End a silence"),
  },
};
