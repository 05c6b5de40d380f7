import { join } from "node:path";
import { DataEncryption } from "../../cluster/storage/index.ts";
import { exportConsulDirectory } from "../../daemon/migration/takeover/index.ts";
import { createRealPlatform } from "../../lib/platform/index.ts";
import { Scope } from "../../lib/util/scope.ts";
import type { Command } from "../command.ts";
import { failCommand, reportCommandError } from "../command-helpers.ts";

const STILL_ACTIVE_MESSAGE =
  "Error exporting: Kvorum is the active store, so a Consul agent would use outdated data. " +
  'Run "kvorum migrate cutover -to=consul" first. If this agent missed that cutover, use -force';

export const migrateExportCommand: Command = {
  usage: "migrate export -data-dir=PATH -consul-data-dir=PATH [options]",
  writes: true,
  help: "Replaces the services, checks, maintenance flags, tokens and gossip keys in Consul's data directory with those of this host's\nagent. Run it after Kvorum has stopped and before Consul starts.",
  flags: [
    { name: "consul-data-dir", kind: "string", help: "Consul's data directory." },
    { name: "data-dir", kind: "string", help: "Kvorum's data directory." },
    { name: "data-key-file", kind: "string", help: "File with the data directory's key." },
    { name: "force", kind: "bool", help: "Exports even if the last cutover was to Kvorum." },
  ],
  async run(flags, terminal) {
    const directory = flags.string("data-dir");
    const consulDirectory = flags.string("consul-data-dir");
    if (directory === "" || consulDirectory === "")
      return failCommand(terminal, "Error exporting: -data-dir and -consul-data-dir are required");
    await using scope = new Scope();
    const platform = createRealPlatform(scope, {
      log: { level: "warn", write: (text) => terminal.error(text.trimEnd()) },
    });
    try {
      const keyFile = flags.string("data-key-file");
      const { files } = await DataEncryption.open({ platform, directory, keyFile });
      const record = await files.read(join(directory, "migration-record.json"));
      if (record?.includes('"store":"kvorum"') && !flags.bool("force"))
        return failCommand(terminal, STILL_ACTIVE_MESSAGE);
      const options = { platform: { ...platform, files }, directory, consulDirectory };
      if (await exportConsulDirectory(options)) terminal.print(`Exported to ${consulDirectory}`);
      else terminal.print("Nothing to export: Kvorum has not run since the last export");
      return 0;
    } catch (error) {
      return reportCommandError(error, "Error exporting", terminal);
    }
  },
};
