import { BadRequestError } from "../../lib/util/errors.ts";
import { FileError } from "../../lib/util/file-error.ts";
import type { JsonObject } from "../../lib/util/json.ts";
import { readBytes } from "../input.ts";
import type { DockerCommand } from "./command.ts";
import { compareNaturally, formatHumanDuration } from "./display.ts";
import { LIST_FLAGS, parseFilterFlags, printList } from "./format.ts";
import { getObjectAt, getStringAt } from "./json.ts";
import { createInspectCommand, createRemoveCommand, SWARM_OBJECT_KINDS } from "./objects.ts";
import { formatDockerTimestamp, formatLabelLines } from "./pretty/values.ts";
import { parseKeyValuePairs } from "./spec/values.ts";

export const secretCreate = createCommand("secret");
export const configCreate = createCommand("config");
export const secretList = listCommand("secret");
export const configList = listCommand("config");
export const secretRemove = createRemoveCommand(SWARM_OBJECT_KINDS.secret);
export const configRemove = createRemoveCommand(SWARM_OBJECT_KINDS.config);
export const secretInspect = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.secret,
  pretty: prettySecret,
});
export const configInspect = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.config,
  pretty: prettyConfig,
});

function createCommand(kind: "secret" | "config"): DockerCommand {
  const isSecret = kind === "secret";
  return {
    usage: isSecret
      ? "secret create [OPTIONS] SECRET [file|-]"
      : "config create [OPTIONS] CONFIG file|-",
    help: isSecret
      ? "Create a secret from a file or STDIN as content"
      : "Create a config from a file or STDIN",
    flags: [
      ...(isSecret
        ? [{ name: "driver", short: "d", kind: "string", help: "Secret driver" } as const]
        : []),
      {
        name: "label",
        short: "l",
        kind: "strings",
        help: `${isSecret ? "Secret" : "Config"} labels`,
      },
      { name: "template-driver", kind: "string", help: "Template driver" },
    ],
    minArgs: isSecret ? 1 : 2,
    most: 2,
    async run({ flags, args, api, terminal }) {
      const [name = "", file = ""] = args;
      const driver = flags.string("driver");
      if (driver !== "" && file !== "")
        throw new BadRequestError("When using secret driver secret data must be empty");
      const data =
        file === ""
          ? undefined
          : file === "-"
            ? await terminal.input()
            : await readContent(file, isSecret);
      const body = {
        Name: name,
        Labels: parseKeyValuePairs(flags.strings("label")),
        ...(data === undefined ? {} : { Data: data.toString("base64") }),
        ...(driver === "" ? {} : { Driver: { Name: driver } }),
        ...(flags.has("template-driver")
          ? { Templating: { Name: flags.string("template-driver") } }
          : {}),
      };
      terminal.print(getStringAt(await api.request("POST", `/${kind}s/create`, { body }), "ID"));
      return 0;
    },
  };
}

async function readContent(file: string, isSecret: boolean): Promise<Buffer> {
  try {
    return await readBytes(file);
  } catch (error) {
    if (error instanceof FileError && isSecret)
      throw new BadRequestError(
        `Error reading content from ${JSON.stringify(file)}: ${error.message}`,
        { cause: error },
      );
    if (error instanceof FileError) throw new BadRequestError(error.message, { cause: error });
    throw error;
  }
}

function listCommand(kind: "secret" | "config"): DockerCommand {
  const columns = {
    ID: "ID",
    Name: "NAME",
    ...(kind === "secret" ? { Driver: "DRIVER" } : {}),
    CreatedAt: "CREATED",
    UpdatedAt: "UPDATED",
  };
  return {
    usage: `${kind} ls [OPTIONS]`,
    help: `List ${kind}s`,
    flags: LIST_FLAGS,
    minArgs: 0,
    most: 0,
    async run(call) {
      const { parseJsonTime, realClock } = await import("../../lib/platform/index.ts");
      const now = realClock.wall();
      const rows = (
        await call.api.list(`/${kind}s`, { filters: parseFilterFlags(call.flags) })
      ).map((row) => ({
        ID: getStringAt(row, "ID"),
        Name: getStringAt(row, "Spec.Name"),
        Driver: getStringAt(row, "Spec.Driver.Name"),
        CreatedAt: `${formatHumanDuration(now - parseJsonTime(getStringAt(row, "CreatedAt")))} ago`,
        UpdatedAt: `${formatHumanDuration(now - parseJsonTime(getStringAt(row, "UpdatedAt")))} ago`,
        Labels: Object.entries(getObjectAt(row, "Spec.Labels"))
          .map(([name, value]) => `${name}=${String(value)}`)
          .sort()
          .join(","),
      }));
      printList(
        call,
        rows.sort((a, b) => compareNaturally(a.Name, b.Name)),
        { columns, hidden: { Labels: "LABELS" } },
      );
      return 0;
    },
  };
}

function formatLabels(row: JsonObject): readonly string[] {
  const labels = getObjectAt(row, "Spec.Labels");
  return Object.keys(labels).length === 0 ? [] : ["Labels:", ...formatLabelLines(labels)];
}

function prettySecret(row: JsonObject): string {
  const lines = [
    `ID:              ${getStringAt(row, "ID")}`,
    `Name:              ${getStringAt(row, "Spec.Name")}`,
    ...formatLabels(row),
    `Driver:            ${getStringAt(row, "Spec.Driver.Name")}`.trimEnd(),
    `Created at:        ${formatDockerTimestamp(getStringAt(row, "CreatedAt"))}`,
    `Updated at:        ${formatDockerTimestamp(getStringAt(row, "UpdatedAt"))}`,
  ];
  return `${lines.join("\n")}\n`;
}

function prettyConfig(row: JsonObject): string {
  const lines = [
    `ID:\t\t\t${getStringAt(row, "ID")}`,
    `Name:\t\t\t${getStringAt(row, "Spec.Name")}`,
    ...formatLabels(row),
    `Created at:            \t${formatDockerTimestamp(getStringAt(row, "CreatedAt"))}`,
    `Updated at:            \t${formatDockerTimestamp(getStringAt(row, "UpdatedAt"))}`,
    "Data:",
    Buffer.from(getStringAt(row, "Spec.Data"), "base64").toString("utf8"),
  ];
  return `${lines.join("\n")}\n`;
}
