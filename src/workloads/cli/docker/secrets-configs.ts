import type { DockerCommand } from "../../../cli/docker/command.ts";
import { compareNaturally, formatHumanDuration } from "../../../cli/docker/display.ts";
import { readFileBytes } from "../../../cli/input.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { FileError } from "../../../lib/util/file-error.ts";
import type { EngineSecretOrConfig } from "../../../model/workload/index.ts";
import { LIST_FLAGS, parseFilterFlags, printList } from "./format.ts";
import { createInspectCommand, createRemoveCommand, SWARM_OBJECT_KINDS } from "./objects.ts";
import { formatDockerTimestamp, formatLabelLines } from "./pretty/values.ts";
import { parseKeyValuePairs } from "./spec/values.ts";

export const secretCreateCommand = createCommand("secret");
export const configCreateCommand = createCommand("config");
export const secretListCommand = listCommand("secret");
export const configListCommand = listCommand("config");
export const secretRemoveCommand = createRemoveCommand(SWARM_OBJECT_KINDS.secret);
export const configRemoveCommand = createRemoveCommand(SWARM_OBJECT_KINDS.config);
export const secretInspectCommand = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.secret,
  pretty: prettySecret,
});
export const configInspectCommand = createInspectCommand({
  kind: SWARM_OBJECT_KINDS.config,
  pretty: prettyConfig,
});

function createCommand(kind: "secret" | "config"): DockerCommand {
  const isSecret = kind === "secret";
  return {
    writes: true,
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
    async execute({ flags, args, api, terminal }) {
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
      const { ID = "" } = await api.request("POST", `/${kind}s/create`, { body });
      terminal.print(ID);
      return 0;
    },
  };
}

async function readContent(file: string, isSecret: boolean): Promise<Buffer> {
  try {
    return await readFileBytes(file);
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
    writes: false,
    help: `List ${kind}s`,
    flags: LIST_FLAGS,
    async execute(call) {
      const { parseJsonTime, realClock } = await import("../../../lib/platform/index.ts");
      const now = realClock.wall();
      const rows = (
        await call.api.list(`/${kind}s`, { filters: parseFilterFlags(call.flags) })
      ).map((row) => ({
        ID: row.ID,
        Name: row.Spec.Name,
        Driver: row.Spec.Driver?.Name ?? "",
        CreatedAt: `${formatHumanDuration(now - parseJsonTime(row.CreatedAt))} ago`,
        UpdatedAt: `${formatHumanDuration(now - parseJsonTime(row.UpdatedAt))} ago`,
        Labels: Object.entries(row.Spec.Labels ?? {})
          .map(([name, value]) => `${name}=${value}`)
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

function prettySecret(row: EngineSecretOrConfig): string {
  const lines = [
    `ID:              ${row.ID}`,
    `Name:              ${row.Spec.Name}`,
    ...formatLabelLines(row.Spec.Labels),
    `Driver:            ${row.Spec.Driver?.Name ?? ""}`.trimEnd(),
    `Created at:        ${formatDockerTimestamp(row.CreatedAt)}`,
    `Updated at:        ${formatDockerTimestamp(row.UpdatedAt)}`,
  ];
  return `${lines.join("\n")}\n`;
}

function prettyConfig(row: EngineSecretOrConfig): string {
  const lines = [
    `ID:\t\t\t${row.ID}`,
    `Name:\t\t\t${row.Spec.Name}`,
    ...formatLabelLines(row.Spec.Labels),
    `Created at:            \t${formatDockerTimestamp(row.CreatedAt)}`,
    `Updated at:            \t${formatDockerTimestamp(row.UpdatedAt)}`,
    "Data:",
    Buffer.from(row.Spec.Data ?? "", "base64").toString("utf8"),
  ];
  return `${lines.join("\n")}\n`;
}
