import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { escapeLine } from "../escape.ts";
import type { DockerCommand } from "./command.ts";
import { listIn, numberIn, textIn } from "./json.ts";

/** Number of task names that precede a shared explanation. */
const MAX_MERGED_NAMES = 3;

export const why: DockerCommand = {
  usage: "why [OPTIONS] SERVICE[:PORT]|TASK|NODE",
  help: `Explains why tasks are where they are, or why they are not running, and where ports lead

    $ kvorum why web       all tasks of the service
    $ kvorum why web.2     one of them
    $ kvorum why node-3    the tasks of a node
    $ kvorum why web:8080  where a connection to port 8080 of this node goes
    $ kvorum why :8080     the same for whichever service has the port`,
  flags: [
    { name: "format", kind: "string", help: "text or json (default text)", value: "text|json" },
    { name: "kind", kind: "string", help: "What the name stands for, where several things have it", value: "service|task|node" },
  ],
  least: 1,
  most: 1,
  async run({ args: [name = ""], api, flags, terminal }) {
    const kind = flags.string("kind");
    const [, service = "", port] = /^(.*):(\d+)$/.exec(name) ?? [];
    const about = port === undefined ? { name, ...(kind === "" ? {} : { kind }) } : { name: service, port };
    const told = await api.object("/swarm/why", { query: about });
    if (flags.string("format") === "json") terminal.print(JSON.stringify(told, undefined, 2));
    else for (const line of lines(told)) terminal.print(escapeLine(line));
    return 0;
  },
};

function lines(told: JsonObject): readonly string[] {
  const tasks = listIn(told, "tasks").filter(isJsonObject);
  const omitted = numberIn(told, "omitted");
  return [
    `${textIn(told, "name")}: ${textIn(told, "summary")}`,
    ...(textIn(told, "kind") === "task" ? tasks.flatMap(remedies) : mergeRepeats(tasks)),
    ...(omitted === 0 ? [] : [`  … and ${omitted} more`]),
  ];
}

/** Formats the tasks, printing an explanation once for all tasks that share it and do not run. */
function mergeRepeats(tasks: readonly JsonObject[]): readonly string[] {
  const groups = new Map<string, { readonly task: JsonObject; readonly names: string[] }>();
  for (const [index, task] of tasks.entries()) {
    const isDistinct = textIn(task, "state") === "running";
    const key = isDistinct ? String(index) : JSON.stringify([textIn(task, "text"), remedies(task)]);
    const group = groups.get(key) ?? { task, names: [] };
    group.names.push(textIn(task, "name"));
    groups.set(key, group);
  }
  return [...groups.values()].flatMap(({ task, names }) => [`  ${summarizeNames(names)}  ${textIn(task, "text")}`, ...remedies(task)]);
}

function summarizeNames(names: readonly string[]): string {
  const distinct = [...new Set(names)];
  const shown = distinct.slice(0, MAX_MERGED_NAMES).join(", ") + (distinct.length > MAX_MERGED_NAMES ? ", …" : "");
  return names.length > Math.min(distinct.length, MAX_MERGED_NAMES) ? `${shown} (${names.length} tasks)` : shown;
}

function remedies(task: JsonValue): readonly string[] {
  return listIn(task, "remedies").map((remedy) => `    → ${String(remedy)}`);
}
