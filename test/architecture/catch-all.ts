import ts from "typescript";

/**
 * Finds chains of three or more branches on one `kind` or `type` that end in a catch-all, and
 * returns them as "line: subject". A new union member would silently fall into that branch, whereas
 * a `switch` that ends in `unreachable` would fail to compile.
 */
export function findCatchAllBranches(source: string, path = "source.ts"): readonly string[] {
  const file = ts.createSourceFile(path, source, ts.ScriptTarget.ES2023, true);
  const found: string[] = [];
  const visit = (node: ts.Node): void => {
    const current = parseBranch(node);
    const outer = parseBranch(node.parent);
    // Check each chain once, starting from its first branch.
    if (
      current !== undefined &&
      !(outer?.subject === current.subject && outer.otherwise === node)
    ) {
      if (isCatchAll(current))
        found.push(
          `${file.getLineAndCharacterOfPosition(node.getStart()).line + 1}: ${current.subject}`,
        );
    }
    ts.forEachChild(node, visit);
  };
  ts.forEachChild(file, visit);
  return found;
}

interface Branch {
  /** The expression being compared, such as `event.kind`. */
  readonly subject: string;
  readonly otherwise: ts.Node | undefined;
}

function isCatchAll(first: Branch): boolean {
  let tests = 1;
  let { otherwise } = first;
  for (
    let next = parseBranch(otherwise);
    next?.subject === first.subject;
    next = parseBranch(otherwise)
  ) {
    tests += 1;
    otherwise = next.otherwise;
  }
  return tests > 1 && otherwise !== undefined && !/\bunreachable\(/.test(otherwise.getText());
}

function parseBranch(node: ts.Node | undefined): Branch | undefined {
  if (node === undefined) return undefined;
  if (ts.isIfStatement(node)) return branch(node.expression, node.elseStatement);
  return ts.isConditionalExpression(node) ? branch(node.condition, node.whenFalse) : undefined;
}

function branch(test: ts.Expression, otherwise: ts.Node | undefined): Branch | undefined {
  if (
    !ts.isBinaryExpression(test) ||
    test.operatorToken.kind !== ts.SyntaxKind.EqualsEqualsEqualsToken ||
    !ts.isStringLiteral(test.right)
  )
    return undefined;
  const subject = test.left.getText();
  return /(^|\.)(kind|type)$/.test(subject) ? { subject, otherwise } : undefined;
}
