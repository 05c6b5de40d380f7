import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { INLINE_CONFIG_VARIABLE, listToolFlags } from "../tool-config/load.ts";
import { runTool } from "../tool-config/session.ts";
import { logLine, prepareTemplateJob } from "./job.ts";
import { TEMPLATE_FLAGS } from "./options.ts";

export const templateCommand: Command = {
  usage: "template [options]",
  writes: false,
  help: `Renders files from consul-template's templates, and keeps them current. The files stay as they are
while a key is missing, a read is denied, the cluster has no leader, or the check fails. SIGHUP reads
the templates and the configuration again.

    $ kvorum template -config=/etc/consul-template.d
    $ kvorum template -once -dry -template=app.conf.ctmpl
    $ kvorum template -check='nginx -t -c "$KVORUM_FILE"' \\
        -template='nginx.conf.ctmpl:/etc/nginx/nginx.conf:nginx -s reload'`,
  api: [
    ...CLIENT_FLAGS,
    // A stale read could replace a file with an older one.
    ...SERVER_FLAGS.filter(({ name }) => name !== "stale"),
  ],
  flags: [...TEMPLATE_FLAGS, ...listToolFlags("template")],
  run: (flags, terminal) =>
    runTool({
      tool: "template",
      flags,
      terminal,
      actsAsTool:
        flags.has("config") || flags.has("exec") || Boolean(terminal.env[INLINE_CONFIG_VARIABLE]),
      errorPrefix: "Error rendering templates",
      log: (message) => logLine(terminal, "ERROR", message),
      prepare: (settings) => prepareTemplateJob(flags, settings, terminal),
    }),
};
