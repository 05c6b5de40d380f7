// Finds the mutants of a source file, and rewrites the file so that each can be switched on.
import { createHash } from "node:crypto";
import ts from "typescript";

export interface Mutant {
  /** `FILE:LINE:N` for the Nth mutant of a line. */
  readonly id: string;
  readonly file: string;
  /** The offsets of the replaced expression. */
  readonly start: number;
  readonly end: number;
  readonly original: string;
  readonly replacement: string;
}

const BOUNDARIES = { "<": "<=", "<=": "<", ">": ">=", ">=": ">" };
const ARITHMETIC = { "+": "-", "-": "+", "*": "/", "/": "*", "+=": "-=", "-=": "+=" };
const OPERATORS = new Map(Object.entries({ ...BOUNDARIES, ...ARITHMETIC }));
const METHODS = new Map(Object.entries({ min: "max", max: "min", some: "every", every: "some" }));
const COMPARISONS = new Set(["===", "!==", ...Object.keys(BOUNDARIES)]);

/** Logging, metrics and assertions decide nothing, and a constructor cannot omit `super`. */
const IGNORED_CALLEE = /^(assert\w*|crashOnBug|super)$|\b(logger|metrics)\b/;

/** Returns the mutants in source order, with an expression before the expressions within it. */
export function findMutants(file: string, text: string): Mutant[] {
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const mutants: Mutant[] = [];
  const countByLine = new Map<number, number>();
  const visit = (node: ts.Node): void => {
    if (ts.isTypeNode(node)) return;
    if (ts.isCallExpression(node) && IGNORED_CALLEE.test(node.expression.getText())) return;
    for (const replacement of listReplacements(node)) {
      const start = node.getStart();
      const line = source.getLineAndCharacterOfPosition(start).line + 1;
      const count = (countByLine.get(line) ?? 0) + 1;
      countByLine.set(line, count);
      const id = `${file}:${line}:${count}`;
      mutants.push({ id, file, start, end: node.end, original: node.getText(), replacement });
    }
    node.forEachChild(visit);
  };
  source.forEachChild(visit);
  return mutants;
}

function* listReplacements(node: ts.Node): Generator<string> {
  if (node.kind === ts.SyntaxKind.TrueKeyword) yield "false";
  else if (node.kind === ts.SyntaxKind.FalseKeyword) yield "true";
  else if (ts.isExpressionStatement(node.parent)) yield "undefined";
  else if (isCondition(node)) yield* listConditionValues(node);

  if (ts.isBinaryExpression(node)) {
    const operator = OPERATORS.get(node.operatorToken.getText());
    if (operator !== undefined) yield `${node.left.getText()} ${operator} ${node.right.getText()}`;
  }
  if (ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression)) {
    const { name } = node.expression;
    const method = METHODS.get(name.text);
    const { text } = node.getSourceFile();
    if (method !== undefined)
      yield text.slice(node.getStart(), name.getStart()) + method + text.slice(name.end, node.end);
  }
}

function getOperator(node: ts.Node): string {
  return ts.isBinaryExpression(node) ? node.operatorToken.getText() : "";
}

function isLogical(node: ts.Node): boolean {
  return ["&&", "||"].includes(getOperator(node));
}

function getParent({ parent }: ts.Node): ts.Node {
  return ts.isParenthesizedExpression(parent) ? getParent(parent) : parent;
}

function isCondition(node: ts.Node): boolean {
  if (!ts.isExpression(node) || ts.isParenthesizedExpression(node)) return false;
  const parent = getParent(node);
  if (ts.isIfStatement(parent) || isLogical(parent) || isLogical(node)) return true;
  if (ts.isConditionalExpression(parent) && parent.condition === node) return true;
  if (ts.isPrefixUnaryExpression(node)) return node.operator === ts.SyntaxKind.ExclamationToken;
  return COMPARISONS.has(getOperator(node));
}

/** Avoids duplicates: making one operand of `&&` false is the same as making all of it false. */
function listConditionValues(node: ts.Node): string[] {
  const parent = getParent(node);
  if (!isLogical(parent)) return ["true", "false"];
  if (getOperator(node) === getOperator(parent)) return [];
  return getOperator(parent) === "&&" ? ["true"] : ["false"];
}

/** Puts each mutant of a file behind `isMutantActive(N)`, where N is its position in `mutants`. */
export function instrument(file: string, text: string, mutants: readonly Mutant[]): string {
  const characters = text.split("");
  for (const [number, mutant] of [...mutants.entries()].reverse()) {
    if (mutant.file !== file) continue;
    const { start, end, replacement } = mutant;
    characters[start] = `(isMutantActive(${number}) ? (${replacement}) : (${characters[start]}`;
    characters[end - 1] += "))";
  }
  return characters.join("");
}

/** Draws a uniform sample that depends only on the seed and the mutants' IDs. */
export function drawSample(mutants: readonly Mutant[], size: number, seed: string): Mutant[] {
  const ranked = mutants.map((mutant) => {
    const hash = createHash("sha256").update(`${seed} ${mutant.id}`).digest();
    return { mutant, rank: hash.readUIntBE(0, 6) };
  });
  ranked.sort((a, b) => a.rank - b.rank);
  return ranked.slice(0, size).map(({ mutant }) => mutant);
}
