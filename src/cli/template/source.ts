// Reads and executes template files.
import type { Environment } from "../../api/client/index.ts";
import { MAX_TEMPLATE_LENGTH, TemplateBudget } from "../../lib/template/budget.ts";
import { toTemplateBytes } from "../../lib/template/bytes.ts";
import { formatTemplatePosition, TemplateError } from "../../lib/template/errors.ts";
import { BUILT_IN_FUNCTIONS } from "../../lib/template/functions.ts";
import { executeTemplate } from "../../lib/template/run.ts";
import { listOperands, parseTemplate, type Template } from "../../lib/template/syntax.ts";
import { decodeText } from "../../lib/util/encoding/text-file.ts";
import { readFileUpTo } from "../input.ts";
import { createFunctions } from "./functions/index.ts";
import { Rendering } from "./inputs/rendering.ts";

const MAX_SOURCE_BYTES = 1024 * 1024;
/** Bounds the work of one execution, which counts intermediate text and each step. */
const MAX_PROCESSED_CHARACTERS = 8 * MAX_TEMPLATE_LENGTH;

/**
 * Reads and parses a template, and checks that its functions exist, even in branches that would not
 * run now. Rejects with `FileError` or `TemplateError`.
 */
export async function loadTemplate(path: string): Promise<Template> {
  const text = decodeText(await readFileUpTo(path, MAX_SOURCE_BYTES), path);
  const template = { ...parseTemplate(path, text), allowsNilData: true };
  const context = { rendering: new Rendering(), budget: new TemplateBudget(), env: {}, timeMs: 0 };
  const functions = createFunctions({ ...context, template });
  const allNodes = [template.nodes, ...template.definitions.values()].flat();
  for (const operand of listOperands(allNodes)) {
    if (operand.kind !== "function") continue;
    if (functions.has(operand.name) || BUILT_IN_FUNCTIONS.has(operand.name)) continue;
    const position = formatTemplatePosition(path, text, operand.at);
    throw new TemplateError(`template: ${position}: function "${operand.name}" is not supported`);
  }
  return template;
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
