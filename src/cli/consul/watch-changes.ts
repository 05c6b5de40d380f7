import { type ChangeEvent, ChangeFeed } from "../../api/client/index.ts";
import { formatAddress } from "../../lib/platform/index.ts";
import type { KvorumError } from "../../lib/util/errors.ts";
import {
  asJsonObject,
  asString,
  isJsonArray,
  type JsonValue,
  writeJson,
} from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { failCommand, withApiClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import type { FlagSpec } from "../flags.ts";
import { explainEmptyPrefix } from "../hidden-by-acls.ts";

const PREVIOUS_FLAG: FlagSpec = {
  name: "previous",
  kind: "bool",
  help: "Prints the last value of each deleted key, and whether its lifetime or session ended.",
};

export const kvWatchCommand: Command = {
  usage: "kv watch [options] [PREFIX]",
  writes: false,
  help: "Prints the keys under a prefix, and then each change with its index, until it is interrupted. It resumes after an outage.\n\n    $ kvorum kv watch config/",
  ...createWatchCommand("kv", describeKey),
};

export const catalogWatchCommand: Command = {
  usage: "catalog watch [options] SERVICE",
  writes: false,
  help: "Prints a service's instances with their health, and then each change with its index, until it is interrupted. It resumes after an outage.\n\n    $ kvorum catalog watch web",
  ...createWatchCommand("service", describeInstance),
};

function createWatchCommand(
  kind: "kv" | "service",
  describeRow: (row: JsonValue) => string,
): Omit<Command, "usage" | "writes" | "help"> {
  const describeChange = (change: JsonValue): string => {
    const { Op, Entry, Key, Prefix, Node, ServiceID, Previous, Cause } = asJsonObject(change);
    if (Previous !== undefined)
      return `delete ${describeRow(Previous)}${Cause ? ` (${asString(Cause)})` : ""}`;
    const name = Key ?? Prefix ?? `${asString(Node)}/${asString(ServiceID)}`;
    return `${asString(Op)} ${Entry === undefined ? asString(name) : describeRow(Entry)}`;
  };
  return {
    api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
    flags: [
      { name: "index", kind: "string", help: "Starts after this index, without listing first." },
      {
        name: "epoch",
        kind: "string",
        help: "The epoch of -index, which -json prints. If the store has another, it is listed again.",
      },
      ...(kind === "kv" ? [PREVIOUS_FLAG] : []),
      { name: "json", kind: "bool", help: "Prints each event as one line of JSON." },
    ],
    async run(flags, terminal) {
      const name = (flags.rest[0] ?? "").replace(/^\//, "");
      if (kind === "service" && name === "")
        return failCommand(terminal, "Missing SERVICE argument");
      const index = flags.string("index", "0");
      if (!/^\d+$/.test(index)) return failCommand(terminal, "-index must be a whole number");
      const epoch = flags.string("epoch", "");
      if (!/^([0-9a-f]{12})?$/.test(epoch))
        return failCommand(terminal, "-epoch must be the 12 hex digits that -json prints");
      return withApiClient({ flags, terminal, errorPrefix: "Error watching" }, async (client) => {
        const stop = new AbortController();
        using _ = terminal.onInterrupt(() => stop.abort());
        const print = (line: string): void => terminal.print(escapeToSingleLine(line));
        const onError = (error: KvorumError): void =>
          terminal.error(`${error === feed.denial ? "Warning" : "Retrying"}: ${error.message}`);
        const feed = new ChangeFeed(client, {
          kind,
          name,
          index,
          epoch,
          query: { ...client.readQuery, previous: kind === "kv" && flags.bool("previous") },
          readsAhead: true,
          onError,
        });
        const events = feed.follow(stop.signal);
        const explain = async (): Promise<void> => {
          if (kind === "kv" && !feed.denial) await explainEmptyPrefix(client, terminal, name);
        };
        for await (const event of detectEmptyListings(events, explain)) {
          if (flags.bool("json")) terminal.print(writeJson({ ...event }));
          else if (event.type === "reset") print(`listing (${event.reason})`);
          else if (event.type === "synced") print(`${event.index} synced`);
          else if (event.type === "list")
            for (const row of event.entries) print(`  ${describeRow(row)}`);
          else if (event.type === "change")
            for (const change of event.changes) print(`${event.index} ${describeChange(change)}`);
        }
        return 0;
      });
    },
  };
}

/** Yields all events, and calls `onEmpty` at the end of each listing that has no entries. */
async function* detectEmptyListings(
  events: AsyncIterable<ChangeEvent<JsonValue, JsonValue>>,
  onEmpty: () => Promise<void>,
): AsyncGenerator<ChangeEvent<JsonValue, JsonValue>> {
  let isEmpty = false;
  for await (const event of events) {
    if (event.type === "synced" && isEmpty) await onEmpty();
    if (event.type === "list") isEmpty &&= event.entries.length === 0;
    else isEmpty = event.type === "reset";
    yield event;
  }
}

function describeKey(row: JsonValue): string {
  const { Key, Value } = asJsonObject(row);
  return `${asString(Key)} ${JSON.stringify(Buffer.from(asString(Value), "base64").toString())}`;
}

function describeInstance(row: JsonValue): string {
  const { Node, Service, Checks } = asJsonObject(row);
  const node = asJsonObject(Node);
  const { ID, Address, Port } = asJsonObject(Service);
  const statuses = isJsonArray(Checks) ? Checks.map((check) => asJsonObject(check)["Status"]) : [];
  const health = ["critical", "warning"].find((status) => statuses.includes(status)) ?? "passing";
  const address = formatAddress(asString(Address || node["Address"]), Number(Port ?? 0));
  return `${asString(node["Node"])}/${asString(ID)} ${address} ${health}`;
}
