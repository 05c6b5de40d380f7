import { asJsonObject, writeJson } from "../../../lib/util/json.ts";
import type { Command } from "../../command.ts";
import { failCommand, printResult, runWithClient, withApiClient } from "../../command-helpers.ts";
import type { FlagSpec } from "../../flags.ts";
import { PRETTY_FORMAT_FLAG } from "../../json-format.ts";
import { type AclResourceLayout, OUTPUT_FLAGS, printAclResource, toDisplayText } from "./format.ts";
import {
  readTemplateVariables,
  TEMPLATE_VARIABLE_FLAG,
  validateTemplateVariable,
} from "./grants.ts";
import { ACL_API_FLAGS } from "./resources.ts";

const NAME_FLAG: FlagSpec = {
  name: "name",
  kind: "string",
  help: "Name of the template, such as builtin/service.",
};
const MISSING_NAME = "Must specify the -name parameter";

const TEMPLATE_LAYOUT: AclResourceLayout = {
  width: 17,
  lines: (row, { meta }) => [
    ["Name", toDisplayText(row["TemplateName"])],
    ["Description", toDisplayText(row["Description"])],
    ["Input variables", row["Schema"] === "" ? "None" : "name (required)"],
    ...(meta ? [["Rules", toDisplayText(row["Template"])] as const] : []),
  ],
};
const PREVIEW_LAYOUT: AclResourceLayout = {
  width: 14,
  lines: (row) =>
    ["ID", "Name", "Description", "Rules"].map((field) => [field, toDisplayText(row[field])]),
};

export const templatedPolicyListCommand: Command = {
  usage: "acl templated-policy list [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Lists the policy templates.",
  api: ACL_API_FLAGS,
  flags: [PRETTY_FORMAT_FLAG],
  run: runWithClient(
    "Failed to retrieve the templated policies list",
    async (client, flags, terminal) => {
      const templates = asJsonObject(await client.json("GET", "/v1/acl/templated-policies"));
      return printResult({ flags, terminal }, templates, Object.keys(templates));
    },
  ),
};

export const templatedPolicyReadCommand: Command = {
  usage: "acl templated-policy read -name NAME [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Prints a policy template. With -meta, also prints its rules.",
  api: ACL_API_FLAGS,
  flags: [NAME_FLAG, ...OUTPUT_FLAGS],
  async run(flags, terminal) {
    if (flags.string("name") === "") return failCommand(terminal, MISSING_NAME);
    return withApiClient(
      { flags, terminal, errorPrefix: "Error reading templated policy" },
      async (client) => {
        const path = `/v1/acl/templated-policy/name/${encodeURIComponent(flags.string("name"))}`;
        const row = await client.json("GET", path);
        return printAclResource(row, TEMPLATE_LAYOUT, { flags, terminal });
      },
    );
  },
};

export const templatedPolicyPreviewCommand: Command = {
  usage: "acl templated-policy preview -name NAME [options]",
  writes: false,
  ignoresStrayWords: true,
  help: "Prints the policy that a template generates.\n\n    $ kvorum acl templated-policy preview -name builtin/service -var name:web",
  api: ACL_API_FLAGS,
  flags: [NAME_FLAG, TEMPLATE_VARIABLE_FLAG, PRETTY_FORMAT_FLAG],
  async run(flags, terminal) {
    if (flags.string("name") === "") return failCommand(terminal, MISSING_NAME);
    const error = validateTemplateVariable(flags);
    if (error !== undefined) return failCommand(terminal, error);
    return withApiClient(
      { flags, terminal, errorPrefix: "Failed to generate the templated policy preview" },
      async (client) => {
        const path = `/v1/acl/templated-policy/preview/${encodeURIComponent(flags.string("name"))}`;
        const body = writeJson(readTemplateVariables(flags));
        const row = await client.json("POST", path, { body });
        return printAclResource(row, PREVIEW_LAYOUT, { flags, terminal });
      },
    );
  },
};
