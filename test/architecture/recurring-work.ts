import ts from "typescript";

const JOB_RUN = /[jJ]ob\s*\.run\(/;
const JOB_USE = /\bjobs\.add\(|[jJ]ob\s*\.(run|recordFailure)\(/;
const LOG_CALL = /\.(warn|error)\(/;
const LIFETIME_CONDITION = /aborted|closed|stopped|disposed/i;

/**
 * Returns the names of the functions with recurring work that runs no job. Recurring work is a
 * `RecurringTask`, a `setInterval`, a timer that sets itself again, or an asynchronous loop that
 * either sleeps or lasts until its owner stops.
 */
export function findUnsupervisedWork(source: string): readonly string[] {
  const file = ts.createSourceFile("source.ts", source, ts.ScriptTarget.ES2023, true);
  const nodes = listDescendants(file);
  const functions = new Map(nodes.map((node) => [getFunctionName(node), node]));
  const found = nodes.filter(
    (node) =>
      isUnsupervisedTask(node) || isUnsupervisedLoop(node) || isUnsupervisedTimer(node, functions),
  );
  return listOwnerNames(found);
}

/**
 * Returns the names of the functions that log a caught error, in a file without jobs. This finds
 * work that an event starts, such as a snapshot, and that therefore has no loop or timer.
 */
export function findLoggedFailures(source: string): readonly string[] {
  if (JOB_USE.test(source)) return [];
  const file = ts.createSourceFile("source.ts", source, ts.ScriptTarget.ES2023, true);
  return listOwnerNames(
    listDescendants(file).filter((node) => isErrorHandler(node) && LOG_CALL.test(node.getText())),
  );
}

function isErrorHandler(node: ts.Node): boolean {
  if (ts.isCatchClause(node)) return true;
  if (!ts.isArrowFunction(node) || !ts.isCallExpression(node.parent)) return false;
  return /\.catch$|^runInBackground$/.test(node.parent.expression.getText());
}

function listOwnerNames(nodes: readonly ts.Node[]): readonly string[] {
  const owners = nodes.map((node) => ts.findAncestor(node, (each) => !!getFunctionName(each)));
  return [...new Set(owners.map((owner) => (owner && getFunctionName(owner)) ?? "constructor"))];
}

function listDescendants(node: ts.Node, found: ts.Node[] = []): ts.Node[] {
  found.push(node);
  ts.forEachChild(node, (child) => void listDescendants(child, found));
  return found;
}

function getFunctionName(node: ts.Node): string | undefined {
  if (ts.isFunctionDeclaration(node) || ts.isMethodDeclaration(node)) return node.name?.getText();
  if (ts.isArrowFunction(node) && ts.isVariableDeclaration(node.parent))
    return node.parent.name.getText();
  return undefined;
}

function isUnsupervisedTask(node: ts.Node): boolean {
  if (!ts.isNewExpression(node) || node.expression.getText() !== "RecurringTask") return false;
  const options = node.arguments?.[0];
  if (options === undefined || !ts.isObjectLiteralExpression(options)) return true;
  return !options.properties.some(({ name }) => name?.getText() === "job");
}

function isUnsupervisedLoop(node: ts.Node): boolean {
  if (!ts.isWhileStatement(node) && !ts.isDoStatement(node) && !ts.isForStatement(node))
    return false;
  const condition = (ts.isForStatement(node) ? node.condition : node.expression)?.getText();
  const body = node.statement.getText();
  const isRecurring =
    condition === undefined || condition === "true"
      ? /sleep/i.test(body)
      : LIFETIME_CONDITION.test(condition);
  return isRecurring && body.includes("await ") && !JOB_RUN.test(body);
}

function isUnsupervisedTimer(
  node: ts.Node,
  functions: ReadonlyMap<string | undefined, ts.Node>,
): boolean {
  if (!ts.isCallExpression(node)) return false;
  const callee = node.expression.getText();
  if (callee === "setInterval") return true;
  if (!/clock\.after$|^setTimeout$/.test(callee)) return false;
  // Follows the callback through the functions of this file. The set grows during the iteration.
  const reached = new Set<ts.Node>(node.arguments);
  for (const caller of reached)
    for (const name of listDescendants(caller).filter(isLocalReference)) {
      const target = functions.get(name.getText());
      if (target !== undefined) reached.add(target);
    }
  const isRecurring = ts.findAncestor(node, (each) => reached.has(each)) !== undefined;
  return isRecurring && ![...reached].some((each) => JOB_RUN.test(each.getText()));
}

/** Selects `name` and `this.name`, but not the properties of other objects. */
function isLocalReference(node: ts.Node): boolean {
  if (!ts.isMemberName(node)) return false;
  const { parent } = node;
  if (!ts.isPropertyAccessExpression(parent)) return true;
  return parent.expression.kind === ts.SyntaxKind.ThisKeyword;
}
