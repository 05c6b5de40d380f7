import { limitConnections } from "../../api/client/index.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { runWithClient } from "../command-helpers.ts";
import { COMMON_FOREIGN_FLAGS } from "../foreign-flags.ts";
import { parseTemplateOptions, TEMPLATE_FLAGS } from "./options.ts";
import { TemplateRunner } from "./runner.ts";

export const templateCommand: Command = {
  usage: "template [options]",
  writes: false,
  help: `Renders files from consul-template's templates, and keeps them current. The files stay as they are
while a key is missing, a read is denied, the cluster has no leader, or the check fails. SIGHUP reads
the templates again.

    $ kvorum template -once -dry -template=app.conf.ctmpl
    $ kvorum template -check='nginx -t -c "$KVORUM_FILE"' \\
        -template='nginx.conf.ctmpl:/etc/nginx/nginx.conf:nginx -s reload'`,
  api: [
    ...CLIENT_FLAGS,
    // A stale read could replace a file with an older one.
    ...SERVER_FLAGS.filter(({ name }) => name !== "stale"),
    {
      name: "consul-addr",
      kind: "string",
      value: "address",
      into: "http-addr",
      help: "consul-template's name for -http-addr.",
    },
  ],
  flags: TEMPLATE_FLAGS,
  foreignFlags: new Map(COMMON_FOREIGN_FLAGS),
  run: runWithClient("Error rendering templates", async (client, flags, terminal) => {
    limitConnections(client);
    await using runner = new TemplateRunner(client, parseTemplateOptions(flags), terminal);
    using _ = terminal.onInterrupt((signal) =>
      signal === "SIGHUP" ? runner.reload() : runner.stop(),
    );
    return await runner.run();
  }),
};
