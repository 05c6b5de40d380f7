import { createInterface } from "node:readline";
import { createStatusError, TransportError } from "../../api/client/index.ts";
import { CLIENT_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, runWithClient } from "../command-helpers.ts";

export const monitorCommand: Command = {
  usage: "monitor [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Streams an agent's log, including levels below the agent's configured log level.",
  api: CLIENT_FLAGS,
  flags: [
    { name: "log-json", kind: "bool", help: "Prints JSON." },
    {
      name: "log-level",
      kind: "string",
      help: "Minimum log level: trace, debug, info, warn or err. Defaults to info.",
    },
  ],
  run: runWithClient("Error starting monitor", async (client, flags, terminal) => {
    const stop = new AbortController();
    using _ = terminal.onInterrupt(() => stop.abort());
    const query = {
      loglevel: flags.string("log-level", "INFO"),
      ...(flags.bool("log-json") ? { logjson: true } : {}),
    };
    const message = await client.open("GET", "/v1/agent/monitor", { query, signal: stop.signal });
    if (message.statusCode !== 200)
      throw createStatusError({
        status: message.statusCode ?? 0,
        body: Buffer.concat(await message.toArray()),
      });
    try {
      for await (const line of createInterface({ input: message })) terminal.print(line);
    } catch (error) {
      if (!stop.signal.aborted && !(error instanceof TransportError) && !isConnectionError(error))
        throw error;
    }
    if (stop.signal.aborted) return 0;
    return failCommand(
      terminal,
      "\nRemote side ended the monitor! This usually means that the\nremote side has exited or crashed.",
    );
  }),
};

/** Reports whether the error indicates a dropped connection. */
function isConnectionError(error: unknown): boolean {
  return error instanceof Error && "code" in error;
}
