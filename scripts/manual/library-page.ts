// Generates the reference in docs/reference/library.md from the declarations of the client's
// classes.
import { readFileSync } from "node:fs";
import ts from "typescript";
import { cell, table } from "./markdown.ts";

/** The expression that reaches each class, with the class's name and file. */
const CLASSES = [
  ["client", "Client", "library/client.ts"],
  ["client.kv", "KvClient", "api/client/kv.ts"],
  ["client.history", "HistoryClient", "api/client/history.ts"],
  ["client.workloads", "WorkloadApi", "library/apis/workloads.ts"],
] as const;

/** These classes only wrap Consul's routes, which the HTTP reference describes. */
const WRAPPERS = [
  ["client.agent", "AgentApi", "library/apis/agent.ts"],
  ["client.catalog", "CatalogApi", "library/apis/catalog.ts"],
  ["client.health", "HealthApi", "library/apis/catalog.ts"],
  ["client.sessions", "SessionApi", "library/apis/sessions.ts"],
  ["client.events", "EventApi", "library/apis/events.ts"],
  ["client.status", "StatusApi", "library/apis/status.ts"],
] as const;

export function libraryPage(): string {
  const sections = CLASSES.map(([expression, name, file]) => {
    const rows = describeClass(name, file);
    return [`### ${expression}`, "", ...table(["Call", "Result", "Description"], rows)].join("\n");
  });
  const wrappers = WRAPPERS.map(([expression, name, file]) => {
    const calls = describeClass(name, file).map(([call]) => call);
    return [`\`${expression}\``, calls.join(", ")];
  });
  const wrapperSection = [
    "### Catalog, sessions and events",
    "",
    "These calls wrap the routes of the [HTTP API](http-api.md).",
    "",
    ...table(["Object", "Calls"], wrappers),
  ];
  return `${[...sections, wrapperSection.join("\n")].join("\n\n")}\n`;
}

function describeClass(name: string, file: string): (readonly string[])[] {
  const methods = findClass(name, file).members.filter(ts.isMethodDeclaration);
  return methods
    .filter((method) => ts.isIdentifier(method.name) && method.body !== undefined)
    .map((method) => describeMethod(method, methods));
}

function findClass(name: string, file: string): ts.ClassDeclaration {
  const text = readFileSync(new URL(`../../src/${file}`, import.meta.url), "utf8");
  const found = ts
    .createSourceFile(file, text, ts.ScriptTarget.Latest, true)
    .statements.filter(ts.isClassDeclaration)
    .find((declaration) => declaration.name?.text === name);
  if (found === undefined) throw new Error(`src/${file} has no class ${name}`);
  return found;
}

function describeMethod(
  method: ts.MethodDeclaration,
  all: readonly ts.MethodDeclaration[],
): readonly string[] {
  const name = method.name.getText();
  const parameters = method.parameters.map(
    (parameter) => parameter.name.getText() + (parameter.initializer === undefined ? "" : "?"),
  );
  const result = (method.type?.getText() ?? "")
    .replace(/^Promise<(.*)>$/s, "$1")
    .replaceAll("readonly ", "")
    .replace(", void, undefined>", ">");
  const firstOverload = all.find((each) => each.name.getText() === name) ?? method;
  const comment = ts.getJSDocCommentsAndTags(firstOverload)[0]?.comment;
  const [description] = ts.getTextOfJSDocComment(comment)?.split("\n\n") ?? [];
  if (description === undefined) throw new Error(`The library's method ${name} has no comment`);
  return [`\`${name}(${parameters.join(", ")})\``, `\`${result}\``, description].map(cell);
}
