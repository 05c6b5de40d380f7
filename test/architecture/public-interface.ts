import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import type * as TypeScript from "typescript";
import type { Route } from "../../src/api/consul/route.ts";
import type { COMMANDS } from "../../src/cli/commands.ts";
import type { ConfigObjectSchema, SettingKind } from "../../src/daemon/config/schema/kinds.ts";
import { ROOT } from "./files.ts";

const ts = createRequire(join(ROOT, "package.json"))("typescript") as typeof TypeScript;

// Each function lists one part of a build's public interface, as lines of released-interface.txt.

export function listRoutes(routes: readonly Route[]): readonly string[] {
  return routes.flatMap(({ method, path, parameters }) => {
    // Strip the names of path parameters, because clients never see them.
    const route = `route ${method} ${path.replace(/([:*])\w+/g, "$1")}`;
    return [
      route,
      ...parameters.flatMap((parameter) =>
        parameter.in === "path" ? [] : [`${route} ${parameter.in} ${parameter.name}`],
      ),
    ];
  });
}

export function listEngineRoutes(handlers: object): readonly string[] {
  return Object.keys(handlers).map((route) => `engine-route ${route}`);
}

export function listSettings(
  { kinds, aliases }: ConfigObjectSchema,
  prefix = "",
): readonly string[] {
  const listNested = (kind: SettingKind, path: string): readonly string[] => {
    if ("of" in kind) return listNested(kind.of, path);
    // A sidecar has the same schema as a service, so descending into it would recurse forever.
    return kind.kind === "object" && !path.endsWith(".sidecar_service")
      ? listSettings(kind.keys(), `${path}.`)
      : [];
  };
  const names = [...kinds.keys(), ...aliases.keys()].map((name) => `setting ${prefix}${name}`);
  return [...names, ...[...kinds].flatMap(([name, kind]) => listNested(kind, `${prefix}${name}`))];
}

export async function listCommands(
  commands: typeof COMMANDS,
  prefix = "command",
): Promise<readonly string[]> {
  const lines: string[] = [];
  for (const [word, entry] of Object.entries(commands)) {
    const name = `${prefix} ${word}`;
    if (entry.kind === "group") lines.push(...(await listCommands(entry.commands, name)));
    if (entry.kind !== "command") continue;
    const command = await entry.load();
    const flags = [...("api" in command ? (command.api ?? []) : []), ...(command.flags ?? [])];
    const flagNames = flags.flatMap((flag) =>
      "short" in flag && typeof flag.short === "string" ? [flag.name, flag.short] : [flag.name],
    );
    lines.push(name, ...flagNames.map((flag) => `${name} -${flag}`));
  }
  return lines;
}

/** Lists the library's exported values and types, and the public members of each type. */
export function listExports(root: string): readonly string[] {
  const file = join(root, "src/index.ts");
  const options = {
    strict: true,
    noEmit: true,
    allowImportingTsExtensions: true,
    module: ts.ModuleKind.NodeNext,
    lib: ["lib.es2023.d.ts"],
    types: [],
  };
  const program = ts.createProgram([file], options);
  const checker = program.getTypeChecker();
  const module =
    checker.getSymbolAtLocation(program.getSourceFile(file) ?? assert.fail(file)) ??
    assert.fail(file);
  return checker.getExportsOfModule(module).flatMap((exported) => {
    const symbol =
      (exported.flags & ts.SymbolFlags.Alias) === 0 ? exported : checker.getAliasedSymbol(exported);
    const type = checker.getDeclaredTypeOfSymbol(symbol);
    const values = type.isUnion()
      ? type.types.flatMap((member) => (member.isStringLiteral() ? [member.value] : []))
      : [];
    const members = type.isUnion()
      ? values
      : checker.getPropertiesOfType(type).map(({ name }) => name);
    const name = `export ${exported.name}`;
    return [
      name,
      ...members.filter((member) => /^[a-z]/i.test(member)).map((member) => `${name} ${member}`),
    ];
  });
}
