import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as TypeScript from "typescript";
import { OBJECT_TABLE_NAMES } from "../../src/server/state/objects/tables.ts";
import { ROOT } from "./files.ts";

const ts = createRequire(join(ROOT, "package.json"))("typescript") as typeof TypeScript;

let program: TypeScript.Program | undefined;

/**
 * Derives the path of every stored or requested field from the TypeScript types. The paths use the notation of
 * `FEATURES`.
 */
export function listFields(alias: "StoredTypes" | "RequestTypes"): readonly string[] {
  const file = join(ROOT, "test/architecture/stored-types.ts");
  program ??= ts.createProgram([file], {
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2023.d.ts"],
    types: [],
  });
  const checker = program.getTypeChecker();
  const declaration = program
    .getSourceFile(file)
    ?.statements.find((node) => ts.isTypeAliasDeclaration(node) && node.name.text === alias);
  assert(declaration !== undefined);
  const paths = new Set<string>();
  /** The object types that are being visited. A recursive type is listed once. */
  const ancestors = new Set<TypeScript.Type>();

  const visit = (type: TypeScript.Type, path: string, withValues: boolean): void => {
    const child = (name: string, childType: TypeScript.Type): void => {
      const childPath = path.endsWith("/") ? `${path}${name}` : `${path}.${name}`;
      paths.add(childPath);
      visit(childType, childPath, withValues);
    };
    assert((type.flags & ts.TypeFlags.Any) === 0, `the type of ${path} could not be resolved`);
    if (type.isUnion()) for (const member of type.types) visit(member, path, withValues);
    else if (type.isStringLiteral() && withValues) paths.add(`${path}=${type.value}`);
    else if (checker.isArrayType(type) || checker.isTupleType(type)) {
      for (const item of checker.getTypeArguments(type as TypeScript.TypeReference))
        visit(item, path, withValues);
    } else if (hasFields(type) && !ancestors.has(type)) {
      ancestors.add(type);
      for (const property of checker.getPropertiesOfType(type))
        child(property.name, checker.getTypeOfSymbol(property));
      const values = type.getStringIndexType();
      if (values !== undefined) child("*", values);
      ancestors.delete(type);
    }
  };

  for (const root of checker.getPropertiesOfType(checker.getTypeAtLocation(declaration))) {
    // Servers store the field values of orchestrator and ACL rows without validating them. For all
    // other stored data, servers reject unknown enumeration values.
    // A request with an unknown value is refused, so only its field names need a version.
    const isOpaque =
      alias === "RequestTypes" || OBJECT_TABLE_NAMES.some((name) => name === root.name);
    if (alias === "RequestTypes") paths.add(`${root.name}/`);
    visit(checker.getTypeOfSymbol(root), `${root.name}/`, !isOpaque);
  }
  return [...paths].sort();
}

function hasFields(type: TypeScript.Type): boolean {
  if (type.isIntersection()) return type.types.every(hasFields);
  return (type.flags & ts.TypeFlags.Object) !== 0 && type.getSymbol()?.name !== "Uint8Array";
}
