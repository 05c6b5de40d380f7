import ts from "typescript";

/**
 * Chains of three or more branches on one `kind` (or `type`) whose last branch takes whatever is left, as "line: text". A member that the union gets
 * later falls into that branch unseen; a `switch` that ends in `unreachable` does not compile then.
 */
export function catchAllBranches(source: string): readonly string[] {
  const file = ts.createSourceFile("source.ts", source, ts.ScriptTarget.ES2023, true);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const asked = branchOf(node);
    const outer = branchOf(node.parent);
    // The first of a chain is looked at, with all that follow it.
    if (asked !== undefined && !(outer?.subject === asked.subject && outer.otherwise === node)) {
      if (isCatchAll(asked)) found.push(`${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}: ${asked.subject}`);
    }
    ts.forEachChild(node, visit);
  };
  ts.forEachChild(file, visit);
  return found;
}

interface Branch {
  /** What is compared, such as `event.kind`. */
  readonly subject: string;
  readonly otherwise: ts.Node | undefined;
}

function isCatchAll(first: Branch): boolean {
  let tests = 1;
  let { otherwise } = first;
  for (let next = branchOf(otherwise); next?.subject === first.subject; next = branchOf(otherwise)) {
    tests += 1;
    otherwise = next.otherwise;
  }
  return tests > 1 && otherwise !== undefined && !/\bunreachable\(/.test(otherwise.getText());
}

function branchOf(node: ts.Node | undefined): Branch | undefined {
  if (node === undefined) return undefined;
  if (ts.isIfStatement(node)) return branch(node.expression, node.elseStatement);
  return ts.isConditionalExpression(node) ? branch(node.condition, node.whenFalse) : undefined;
}

function branch(test: ts.Expression, otherwise: ts.Node | undefined): Branch | undefined {
  if (!ts.isBinaryExpression(test) || test.operatorToken.kind !== ts.SyntaxKind.EqualsEqualsEqualsToken || !ts.isStringLiteral(test.right)) return undefined;
  const subject = test.left.getText();
  return /(^|\.)(kind|type)$/.test(subject) ? { subject, otherwise } : undefined;
}
