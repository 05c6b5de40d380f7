import { type CommandGroup, fromModule } from "../tree.ts";

const fromContext = fromModule(() => import("./commands.ts"));

export const contextCommandGroup: CommandGroup = {
  kind: "group",
  synopsis: "Saves the address and token of each cluster",
  usage: "context <subcommand> [options] [args]",
  help: "A context holds an agent's address, TLS settings and a token, in ~/.config/kvorum/contexts.json. Flags and environment\nvariables take precedence. If they name another address, the context is not used.\n\n    $ kvorum context set prod --http-addr https://10.0.0.1:8501 --ca-file ca.pem --token-file token.txt\n    $ kvorum context use prod\n    $ kvorum members -context=staging",
  commands: {
    ls: fromContext("contextListCommand", "List contexts"),
    rm: fromContext("contextRemoveCommand", "Remove contexts"),
    set: fromContext("contextSetCommand", "Create or replace a context"),
    use: fromContext("contextUseCommand", "Choose the context of later commands"),
  },
};
