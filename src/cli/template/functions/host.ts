// The functions that ask this machine. As in consul-template, each rendering calls them again, but
// a change of their result does not cause one.
import type { Environment } from "../../../api/client/index.ts";
import { ConfigError, expandAddressTemplate, localHostInfo } from "../../../daemon/config/index.ts";
import { runBlocking } from "../../../lib/platform/index.ts";
import { MAX_TEMPLATE_LENGTH } from "../../../lib/template/budget.ts";
import { fromTemplateBytes } from "../../../lib/template/bytes.ts";
import type { Rendering } from "../inputs/rendering.ts";
import { type FunctionTable, toText } from "./arguments.ts";

const PLUGIN_TIMEOUT_MS = 30_000;

export function createHostFunctions(rendering: Rendering, env: Environment): FunctionTable {
  return {
    sockaddr: (...words) => findAddress(words.map(toText).join(" ")),
    plugin(name, ...args) {
      const program = toText(name);
      // After an obstacle, the arguments may come from placeholders.
      if (program === "" || rendering.obstacle !== undefined) return "";
      return runPlugin(program, args.map(toText), env);
    },
  };
}

function findAddress(pipeline: string): string {
  try {
    return expandAddressTemplate(`{{ ${pipeline} }}`, localHostInfo.interfaces);
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    // The cause quotes the argument, which may be a value.
    throw new Error("the argument is not a valid address template", { cause });
  }
}

function runPlugin(program: string, args: readonly string[], env: Environment): string {
  const words = args.map((arg) => arg.trim()).filter((arg) => arg !== "");
  const limits = { timeoutMs: PLUGIN_TIMEOUT_MS, maxOutputBytes: MAX_TEMPLATE_LENGTH };
  const result = runBlocking(program, words, { env, ...limits });
  if ("reason" in result) throw new Error(`the program has failed: ${result.reason}`);
  return fromTemplateBytes(result.output).trim();
}
