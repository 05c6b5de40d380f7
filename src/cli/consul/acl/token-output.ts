// Decides where the secret of a written token goes.
import { pipeline } from "node:stream/promises";
import { KvorumError } from "../../../lib/util/errors.ts";
import { toFileError } from "../../../lib/util/file-error.ts";
import { asJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { CommandContext } from "../../command-helpers.ts";
import type { FlagSpec } from "../../flags.ts";
import { wantsJson } from "../../json-format.ts";
import { writeOutputFile } from "../../output-file.ts";
import { toDisplayText } from "./format.ts";

export const TOKEN_SINK_FLAG: FlagSpec = {
  name: "token-sink-file",
  kind: "string",
  help: "File to write the SecretID to, instead of printing it. Only its owner can read it.",
};

/**
 * Sends a request that returns a token, and returns the fields to print. The secret goes to
 * `-token-sink-file` if that is set. A secret that the caller already has is printed only on a
 * terminal or as JSON, because other output often ends up in a log.
 */
export async function receiveToken(
  send: () => Promise<JsonValue>,
  { flags, terminal }: CommandContext,
  secret: "new" | "known",
): Promise<JsonObject> {
  const path = flags.string("token-sink-file");
  if (path === "") {
    const token = asJsonObject(await send());
    const isShown = secret === "new" || terminal.isOutputTty === true || wantsJson(flags);
    if (isShown) return token;
    terminal.error(
      "The SecretID is left out, because the output may be a log. To get it, add -format=json",
    );
    return omitSecret(token);
  }
  let token: JsonObject = {};
  // The file is opened first, so that a wrong path creates no token.
  await writeOutputFile(path, async (file) => {
    try {
      token = asJsonObject(await send());
      await pipeline([toDisplayText(token["SecretID"])], file);
    } finally {
      file.destroy();
    }
  }).catch((error: unknown) => {
    throw error instanceof KvorumError ? error : toFileError(error, "write", path);
  });
  return omitSecret(token);
}

function omitSecret({ SecretID, ID, ...token }: JsonObject): JsonObject {
  return token;
}
