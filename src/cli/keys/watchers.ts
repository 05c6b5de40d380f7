import { listConsumers, retryConsumers } from "../../api/client/index.ts";
import type { ConsumerSubject, ListedConsumer } from "../../lib/util/consumers.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { CLIENT_FLAGS, SERVER_FLAGS } from "../api-flags.ts";
import type { Command } from "../command.ts";
import { printResult, runWithClient } from "../command-helpers.ts";
import { escapeToSingleLine } from "../escape.ts";
import { explainEmptyPrefix } from "../hidden-by-acls.ts";
import { JSON_FORMAT_FLAG } from "../json-format.ts";
import { describeFailure, prepareRolloutWait, WAIT_FLAGS } from "../rollout-wait.ts";
import { formatColumns } from "../table.ts";
import { ALL_KEYS_FLAG } from "./whole-store.ts";

const HEADER = ["Program", "Node", "Instance", "State", "Inputs", "In Use", "Stored", "Error"];
const MAX_SHOWN_INPUTS = 3;

export const kvWatchersCommand: Command = {
  usage: "kv watchers [options] [PREFIX]",
  writes: false,
  help: "Lists the cluster's programs that use a key under PREFIX, with the version that each runs and its last error. Without PREFIX, also lists those that only follow services. It shows kvorum env, kvorum template, mirrorSettings and the watches of agents.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [JSON_FORMAT_FLAG],
  run: runWithClient("Error listing watchers", async (client, flags, terminal) => {
    const [prefix] = flags.rest;
    const list = await listConsumers(client, prefix === undefined ? undefined : toSubject(prefix));
    if (!list.IsComplete) terminal.error("The leader is new, so some programs may be missing");
    if (list.Consumers.length === 0) await explainEmptyPrefix(client, terminal, prefix ?? "");
    const rows = list.Consumers.map(formatRow).sort((a, b) => (a.join() < b.join() ? -1 : 1));
    return printResult({ flags, terminal }, list.Consumers as unknown as JsonValue, [
      formatColumns([HEADER, ...rows]),
    ]);
  }),
};

export const kvRetryCommand: Command = {
  usage: "kv retry [options] PREFIX",
  writes: true,
  help: "Lets the programs that have failed with the settings under PREFIX try them again now, for example after you have repaired their database. One instance goes first.",
  api: [...CLIENT_FLAGS, ...SERVER_FLAGS],
  flags: [ALL_KEYS_FLAG, ...WAIT_FLAGS],
  run: runWithClient("Error", async (client, flags, terminal) => {
    const subject = toSubject(flags.rest[0] ?? "");
    const wait = await prepareRolloutWait(client, { flags, terminal }, subject);
    const count = await retryConsumers(client, subject.Name);
    terminal.print(`Instances that had rejected their settings: ${count}`);
    return await wait([subject]);
  }),
};

function toSubject(prefix: string): ConsumerSubject {
  return { Kind: "prefix", Name: prefix.replace(/^\/+/, "") };
}

function formatRow(consumer: ListedConsumer): readonly string[] {
  const { Name, Node, Instance, State, Inputs } = consumer;
  const names = Inputs.map((it) => (it.Kind === "service" ? `service ${it.Name}` : it.Name || "/"));
  const omitted = names.length - MAX_SHOWN_INPUTS;
  const inputs = names.slice(0, MAX_SHOWN_INPUTS).join(", ") + (omitted > 0 ? ` +${omitted}` : "");
  const stored = Math.max(...Inputs.map(({ Stored }) => Stored));
  // An input that was read after its last change has that change's version.
  const inUse = Math.max(...Inputs.map(({ InUse, Stored }) => Math.min(InUse, Stored || InUse)));
  const versions = [inUse, stored].map((version) => (version > 1 ? String(version) : "-"));
  const error = consumer.Problem === undefined ? "-" : describeFailure(consumer);
  return [Name, Node, Instance, State, inputs, ...versions, error].map(escapeToSingleLine);
}
