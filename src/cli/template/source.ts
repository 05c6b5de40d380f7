// Reads and executes template files.
import type { Environment } from "../../api/client/index.ts";
import { MAX_TEMPLATE_LENGTH, TemplateBudget } from "../../lib/template/budget.ts";
import { toTemplateBytes } from "../../lib/template/bytes.ts";
import { formatTemplatePosition, TemplateError } from "../../lib/template/errors.ts";
import { BUILT_IN_FUNCTIONS } from "../../lib/template/functions.ts";
import { executeTemplate } from "../../lib/template/run.ts";
import { listOperands, parseTemplate, type Template } from "../../lib/template/syntax.ts";
import type { TemplateDelimiters } from "../../lib/template/tokens.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { readFileUpTo } from "../input.ts";
import { NEEDS_VAULT } from "../tool-config/table.ts";
import { createFunctions } from "./functions/index.ts";
import { Rendering } from "./inputs/rendering.ts";

const MAX_SOURCE_BYTES = 1024 * 1024;
/** Bounds the work of one execution, which counts intermediate text and each step. */
const MAX_PROCESSED_CHARACTERS = 8 * MAX_TEMPLATE_LENGTH;
/** Why a function of consul-template does not exist here. */
const MISSING_FUNCTIONS: readonly (readonly [names: RegExp, reason: string])[] = [
  [/^(secrets?|pkiCert)$/, NEEDS_VAULT],
  [/^(connect|caRoots|caLeaf)$/, "needs the service mesh, which Kvorum does not have"],
  [/^(peerings|(ex|im)portedServices)$/, "needs peering, which Kvorum does not have"],
  [/^nomad[A-Z]/, "needs Nomad"],
  [/^partitions$/, "needs the partitions of Consul Enterprise"],
  [/^writeToFile$/, "would write a file without the check. Give that file a template of its own"],
];

export interface TemplateSource {
  /** The path of the file, unless `text` is set. */
  readonly name: string;
  readonly text: string | undefined;
  readonly delimiters: TemplateDelimiters;
  /** Whether a missing key of a map is an error. */
  readonly requiresKeys: boolean;
  readonly deniedFunctions: readonly RegExp[];
  /** Whether the settings confine the function `file` to a directory. */
  readonly hasSandbox: boolean;
}

/**
 * Reads and parses a template, and checks that its functions exist, even in branches that would not
 * run now. Rejects with `FileError` or `TemplateError`.
 */
export async function loadTemplate(source: TemplateSource): Promise<Template> {
  const { name, delimiters, requiresKeys } = source;
  const text = source.text ?? decodeText(await readFileUpTo(name, MAX_SOURCE_BYTES), name);
  const parsed = parseTemplate(name, text, delimiters);
  const template = { ...parsed, allowsNilData: !requiresKeys, requiresKeys };
  const context = { rendering: new Rendering(), budget: new TemplateBudget(), env: {}, timeMs: 0 };
  const functions = createFunctions({ ...context, template });
  const allNodes = [template.nodes, ...template.definitions.values()].flat();
  for (const operand of listOperands(allNodes)) {
    if (operand.kind !== "function") continue;
    const reason = functions.has(operand.name)
      ? describeDenial(operand.name, source)
      : describeMissing(operand.name);
    if (reason === undefined) continue;
    const position = formatTemplatePosition(name, text, operand.at);
    throw new TemplateError(`template: ${position}: function "${operand.name}" ${reason}`);
  }
  return template;
}

function describeDenial(name: string, source: TemplateSource): string | undefined {
  if (source.deniedFunctions.some((names) => names.test(name))) return "is in function_denylist";
  return name === "file" && source.hasSandbox ? "is not supported with sandbox_path" : undefined;
}

function describeMissing(name: string): string | undefined {
  if (BUILT_IN_FUNCTIONS.has(name)) return undefined;
  const reason = MISSING_FUNCTIONS.find(([names]) => names.test(name))?.[1];
  return reason === undefined ? "is not supported" : `is not supported: it ${reason}`;
}

/** Returns a template's output, which is usable only if `rendering` has no obstacle afterwards. */
export function renderTemplate(
  template: Template,
  rendering: Rendering,
  context: { readonly env: Environment; readonly timeMs: number },
): Buffer {
  const budget = new TemplateBudget(MAX_PROCESSED_CHARACTERS);
  const functions = createFunctions({ ...context, template, rendering, budget });
  try {
    const output = executeTemplate(template, undefined, functions, budget);
    new TemplateBudget().spend(output.length);
    return toTemplateBytes(output);
  } catch (error) {
    if (!(error instanceof TemplateError)) throw error;
    rendering.fail(`Failed to render ${template.name}: ${error.message}`);
    return Buffer.alloc(0);
  }
}
