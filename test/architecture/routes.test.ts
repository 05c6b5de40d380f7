import assert from "node:assert/strict";
import { describe, it } from "node:test";
// The route table is imported directly from its file, because the module's index.ts does not export
// it.
import type { Route, RouteParameter } from "../../src/api/consul/route.ts";
import { HTTP_API_ROUTES } from "../../src/api/consul/routes/index.ts";
import { assertGeneratedSection } from "./golden.ts";

describe("the HTTP API routes", () => {
  it("match the generated reference in docs/reference/http-api.md", () => {
    assertGeneratedSection("docs/reference/http-api.md", renderPage(HTTP_API_ROUTES));
  });

  it("all have a documented purpose, responses and parameters", () => {
    const undocumented = HTTP_API_ROUTES.filter(
      ({ description, responses, parameters }) =>
        description === "" ||
        Object.keys(responses).length === 0 ||
        parameters.some((one) => one.description === ""),
    );
    assert.deepEqual(
      undocumented.map(({ method, path }) => `${method} ${path}`),
      [],
    );
  });
});

function renderPage(routes: readonly Route[]): string {
  const areas = new Map<string, Route[]>();
  for (const route of routes) {
    const area = route.path.split("/")[2]?.replace(/\.json$/, "") ?? "";
    areas.set(area, [...(areas.get(area) ?? []), route]);
  }
  const sections = [...areas].flatMap(([area, own]) => [
    "",
    `## ${area}`,
    ...own.flatMap(renderRoute),
  ]);
  return `${sections.slice(1).join("\n")}\n`;
}

function renderRoute({
  method,
  path,
  description,
  parameters,
  body,
  responses,
}: Route): readonly string[] {
  const lines = [
    "",
    `### ${method === "*" ? "any method" : method} ${path}`,
    "",
    `${description}.`,
  ];
  if (body !== undefined) lines.push("", `Body: ${body.description}.`);
  if (parameters.length > 0)
    lines.push(
      "",
      "| parameter | kind | meaning |",
      "| --- | --- | --- |",
      ...parameters.map(parameterRow),
    );
  return [
    ...lines,
    "",
    "| status | meaning |",
    "| --- | --- |",
    ...Object.entries(responses).map(([status, meaning]) => `| ${status} | ${meaning} |`),
  ];
}

function parameterRow(parameter: RouteParameter): string {
  const where = parameter.in === "query" ? "" : ` (${parameter.in})`;
  return `| \`${parameter.name}\`${where} | ${parameter.kind} | ${parameter.description} |`;
}
