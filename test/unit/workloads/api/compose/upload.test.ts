import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import {
  type TranslatedProject,
  translateUploadedProject,
} from "../../../../../src/workloads/api/compose/index.ts";
import { app, type Files, getContainer, getErrors, getWarnings } from "./support.ts";

function upload(compose: string, files: Files = {}, variables = ""): Promise<TranslatedProject> {
  const bytes = Object.entries(files).map(([path, text]) => [path, Buffer.from(text)]);
  return translateUploadedProject({
    name: "shop",
    compose,
    variables,
    files: Object.fromEntries(bytes),
  });
}

const repeat = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => line(index)).join("");

describe("an uploaded Compose project", () => {
  it("loads the example project, and pulls its image instead of building it", async () => {
    const read = (name: string): string =>
      readFileSync(new URL(`../../../../../examples/compose/${name}`, import.meta.url), "utf8");
    const workload = await upload(read("compose.yaml"), { ".env": read(".env") });
    assert.equal(workload.services.length, 4);
    assert.match(getWarnings(workload), /app.build: .* pull registry.example.com\/shop:latest$/);
  });

  it("prefers submitted variables over .env, merges an override file, and accepts a BOM and CRLF", async () => {
    const toWindows = (text: string): string => `\uFEFF${text.replaceAll("\n", "\r\n")}`;
    const workload = await upload(
      toWindows(app("environment: [A=$A, B=$B]", "env_file: ../shared.env")),
      {
        ".env": "A=file\nB=file",
        "../shared.env": toWindows("C=1\n"),
        "compose.override.yaml": app("user: other"),
      },
      toWindows("A=form\n"),
    );
    assert.deepEqual(getContainer(workload).Env, ["A=form", "B=file", "C=1"]);
    assert.equal(getContainer(workload).User, "other");
  });

  it("names a non-breaking space after a colon or a dash", async () => {
    for (const lines of [
      "image:\u00a0nginx\n    user: a",
      "user: a\n    image:\u00a0nginx",
      "image: nginx\n    dns:\n      - 1.1.1.1\n      -\u00a01.0.0.1",
    ])
      await assert.rejects(upload(`services:\n  app:\n    ${lines}\n`), /non-breaking space/);
  });

  const MISSING: Files = {
    [app("env_file: a.env")]: "4: .*a.env was not uploaded",
    [app("label_file: labels")]: "4: .*labels was not uploaded",
    [app("extends: { file: base.yaml, service: b }")]: "4: .*base.yaml was not uploaded",
    [app("security_opt: [seccomp=profile.json]")]: "4: .*profile.json was not uploaded",
    [`${app()}include: [more.yaml]`]: "4: .*more.yaml was not uploaded",
    [`${app("secrets: [s]")}secrets: { s: { file: key } }`]: "5: .*key was not uploaded",
    [`${app("configs: [c]")}configs: { c: { file: conf } }`]: "5: .*conf was not uploaded",
    [`${app("secrets: [s]")}secrets: { s: { environment: PATH } }`]: "5: .*PATH is not set",
    [app("user: $HOME")]: "4: .*HOME is not set",
    [app("volumes: [./html:/html]")]: "4: .*html cannot be mounted",
    [app("volumes: [../../etc:/html]")]: "4: .*etc cannot be mounted",
    [app("volumes: ['~/html:/html']")]: "4: .*html cannot be mounted",
    "services:\n  app:\n    build: .": "3: .*build is not supported",
  };
  for (const [compose, error] of Object.entries(MISSING))
    it(`is rejected with a line number if it depends on a local file: ${compose.trim().split("\n").at(-1)?.trim()}`, async () => {
      assert.match(await getErrors(upload(compose)), new RegExp(`^compose.yaml:${error}`));
    });

  it("requires a name, a service, valid variables and distinct paths", async () => {
    assert.match(
      await getErrors(translateUploadedProject({ compose: app() })),
      /name "": set one in the form/,
    );
    assert.match(await getErrors(upload(app("profiles: [debug]"))), /no service is enabled/);
    assert.match(
      await getErrors(upload(app(), {}, "A=1\nB C")),
      /^variables:2: expected NAME=value/,
    );
    assert.match(await getErrors(upload(app(), { "./compose.yaml": "" })), /has this path/);
  });

  const services = (count: number, body: string): string =>
    `services:\n${repeat(count, (index) => `  s${index}: { image: a, ${body} }\n`)}`;
  const nestedAliases = (levels: number, leaf: string): string =>
    `x-0: &a0 ${leaf}\n${repeat(levels, (n) => `x-${n + 1}: &a${n + 1} [${`*a${n},`.repeat(9)}]\n`)}`;
  const BOMBS: Readonly<Record<string, readonly [string, Files?, string?]>> = {
    "a large file": ["#".repeat(300_000)],
    "nested aliases": [nestedAliases(12, "a") + app()],
    "aliases of a long string": [nestedAliases(4, "$$".repeat(10_000)) + app()],
    "a long variable": [services(100, "user: $A"), {}, `A=${"a".repeat(900_000)}`],
    "port ranges": [services(500, "ports: [1-65535]")],
    "a repeated include": [`include: [${"a,".repeat(400)}]`, { a: nestedAliases(4, "a") + app() }],
    "a repeated env file": [services(500, "env_file: a"), { a: "#".repeat(200_000) }],
    "an extended service": [
      `${services(500, "extends: base")}  base: { image: a, user: ${"a".repeat(100_000)} }`,
    ],
  };
  for (const [name, [compose, files, variables]] of Object.entries(BOMBS))
    it(`is refused if it grows too large through ${name}`, async () => {
      const errors = await getErrors(upload(compose, files, variables));
      assert.match(errors, /too large|larger than|more than \d+ values/);
    });
});
