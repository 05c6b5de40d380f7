import {
  createComposeError,
  type DiagnosticCollector,
  type SourceLocation,
} from "../diagnostics.ts";
import type { YamlValue } from "./yaml.ts";

/** Maximum depth of `${A:-${B:-…}}`, which the interpolator follows recursively. */
const MAX_INTERPOLATION_DEPTH = 32;
/** Maximum length of an interpolated value. Variables in env files can expand exponentially. */
const MAX_INTERPOLATED_LENGTH = 1024 * 1024;

/** Resolves variables, and receives the warnings and errors about them. */
export interface VariableScope {
  readonly lookup: (name: string, at: SourceLocation) => string | undefined;
  readonly diagnostics: DiagnosticCollector;
}

const NAME = /^[A-Za-z_]\w*/;
const BRACED = /^([A-Za-z_]\w*)(?:(:?[-?+])(.*))?$/s;

/**
 * Expands `$NAME` and `${NAME}`. `${NAME-default}` supplies a default, `${NAME?message}` fails if
 * the variable is unset, and `${NAME+value}` expands to `value` if the variable is set. A colon
 * before the operator treats an empty variable as unset. `$$` yields a literal `$`, and a `$` that
 * does not start a variable is left unchanged. Throws `ComposeError`.
 */
export function interpolate(
  text: string,
  at: SourceLocation,
  scope: VariableScope,
  depth = 0,
): string {
  if (depth > MAX_INTERPOLATION_DEPTH) throw createComposeError(at, "variables nest too deeply");
  let result = "";
  let rest = text;
  for (let dollar = rest.indexOf("$"); dollar >= 0; dollar = rest.indexOf("$")) {
    result += rest.slice(0, dollar);
    rest = rest.slice(dollar + 1);
    const name = NAME.exec(rest)?.[0];
    if (name !== undefined) {
      result += expandBraces(name, at, scope, depth);
      rest = rest.slice(name.length);
    } else if (rest.startsWith("{")) {
      const end = findClosingBrace(rest);
      result += expandBraces(end < 0 ? "" : rest.slice(1, end), at, scope, depth);
      rest = rest.slice(end + 1);
    } else {
      result += "$";
      if (rest.startsWith("$")) rest = rest.slice(1);
    }
    if (result.length > MAX_INTERPOLATED_LENGTH)
      throw createComposeError(at, `the value exceeds ${MAX_INTERPOLATED_LENGTH} characters`);
  }
  return result + rest;
}

/**
 * Returns the index of the closing brace that matches the first opening brace. If the braces are
 * unbalanced, returns the index of the last closing brace.
 */
function findClosingBrace(text: string): number {
  let depth = 0;
  for (let index = 0; index < text.length; index++) {
    if (text[index] === "{") depth += 1;
    else if (text[index] === "}" && --depth === 0) return index;
  }
  return text.lastIndexOf("}");
}

function expandBraces(
  body: string,
  at: SourceLocation,
  scope: VariableScope,
  depth: number,
): string {
  const [, name, operator = "", operand = ""] = BRACED.exec(body) ?? [];
  if (name === undefined)
    throw createComposeError(
      at,
      `invalid variable; write \${NAME} or \${NAME:-default}, or $$ for a dollar sign`,
    );
  const value = scope.lookup(name, at);
  const isSet = value !== undefined && (value !== "" || !operator.startsWith(":"));
  const expandOperand = (): string => interpolate(operand, at, scope, depth + 1);
  switch (operator.at(-1)) {
    case "-":
      return isSet ? value : expandOperand();
    case "+":
      return isSet ? expandOperand() : "";
    case "?": {
      if (isSet) return value;
      const reason = operand === "" ? "" : `: ${expandOperand()}`;
      throw createComposeError(at, `the variable ${name} is required${reason}`);
    }
    default:
      if (value === undefined)
        scope.diagnostics.add({
          ...at,
          severity: "warning",
          message: `the variable ${name} is not set, and expands to nothing`,
          unsetVariable: name,
        });
      return value ?? "";
  }
}

/**
 * Expands the variables in every scalar of a document, and records any errors. Top-level `x-`
 * extensions are omitted, because their contents are expanded wherever a YAML alias uses them.
 */
export function interpolateYamlDocument(value: YamlValue, scope: VariableScope): YamlValue {
  switch (value.kind) {
    case "map": {
      const entries = [...value.entries]
        .filter(([key]) => value.at.path !== "" || !key.startsWith("x-"))
        .map(([key, entry]) => [key, interpolateYamlDocument(entry, scope)] as const);
      return { ...value, entries: new Map(entries) };
    }
    case "list": {
      // An item whose expansion failed is dropped, or it would also be reported as empty.
      const items = value.items
        .map((item) => interpolateYamlDocument(item, scope))
        .filter(({ kind }, index) => kind === value.items[index]?.kind);
      return { ...value, items };
    }
    case "text": {
      const text = scope.diagnostics.attempt(() => interpolate(value.text, value.at, scope));
      return text === undefined ? { at: value.at, kind: "empty" } : { ...value, text };
    }
    case "empty":
      return value;
  }
}
