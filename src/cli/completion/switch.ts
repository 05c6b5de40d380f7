import { homedir } from "node:os";
import { FileError } from "../../lib/util/file-error.ts";
import type { Terminal } from "../command.ts";
import { installCompletion, uninstallCompletion } from "./install.ts";

/** Runs `-autocomplete-install` or `-autocomplete-uninstall` and returns the exit code. */
export async function setCompletionInstalled(on: boolean, terminal: Terminal): Promise<number> {
  const home = terminal.env["HOME"] || homedir();
  try {
    const changed = await (on
      ? installCompletion(home, process.argv[1] ?? "kvorum")
      : uninstallCompletion(home));
    terminal.print(
      `Completion is ${on ? "on" : "off"} in new shells: changed ${changed.join(", ")}`,
    );
    return 0;
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
    terminal.error(error.message);
    return 1;
  }
}
