// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose variables use this syntax.
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  createInMemoryLoaderHost,
  formatProject,
  loadComposeProject,
} from "../../../../../src/workloads/api/compose/index.ts";
import {
  app,
  DIRECTORY,
  getContainer,
  getErrors,
  getSpec,
  getWarnings,
  readCompose,
  readStack,
} from "./support.ts";

const listPorts = (workload: Parameters<typeof getSpec>[0]): string[] =>
  (getSpec(workload).EndpointSpec?.Ports ?? []).map(
    ({ HostIp = "*", PublishedPort, TargetPort }) => `${HostIp} ${PublishedPort}:${TargetPort}`,
  );

describe("project discovery", () => {
  it("finds the file, its override and .env in a parent directory", async () => {
    const host = createInMemoryLoaderHost(`${DIRECTORY}/src`, {
      "../docker-compose.yml": app("hostname: $HOST", "user: $COMPOSE_PROJECT_NAME"),
      "../docker-compose.override.yml": "services: { app: { image: idle:2 } }",
      "../.env": "HOST=one",
    });
    const { name, document } = await loadComposeProject(host);
    const { image, hostname, user } = document.services?.["app"] ?? {};
    assert.deepEqual([name, image, hostname, user], ["shop", "idle:2", "one", "shop"]);
  });

  it("takes the name from -p, the environment, the file and the directory, in that order", async () => {
    const named = `name: My.Site\n${app()}`;
    const env = { COMPOSE_PROJECT_NAME: "env" };
    assert.equal((await readCompose(named, env, { name: "flag" })).project.name, "flag");
    assert.equal((await readCompose(named, env)).project.name, "env");
    assert.equal((await readCompose(named)).project.name, "mysite");
    assert.match(await getErrors(readCompose(named, {}, { name: "A b" })), /invalid project name/);
  });

  it("reads COMPOSE_FILE and COMPOSE_PROFILES from .env", async () => {
    const { services } = await readCompose({
      ".env": "COMPOSE_FILE=a.yaml:b.yaml\nCOMPOSE_PROFILES=debug",
      "a.yaml": app(),
      "b.yaml": "services: { x: { image: x, profiles: [debug] }, z: { image: z, profiles: [z] } }",
    });
    assert.deepEqual(
      services.map(({ key }) => key),
      ["app", "x"],
    );
  });

  it("enables the profile of a named service, and selects only its dependencies", async () => {
    const file = `${app()}  db: { image: db }\n  tool: { image: x, profiles: [p], depends_on: [db] }`;
    const { services } = await readCompose(file, {}, { services: ["tool"] });
    assert.deepEqual(
      services.map(({ key }) => key),
      ["db", "tool"],
    );
  });
});

describe("variables", () => {
  for (const read of [readCompose, readStack])
    it(`expand nested defaults and keep a lone dollar sign in ${read.name}`, async () => {
      const file = app(
        'command: ["${A:-${B:-d}}", "^ok$", "$$A $1", "${A:+set}", "${E-x}${E:-y}"]',
      );
      assert.deepEqual(getContainer(await read(file, { A: "x", E: "" })).Args, [
        "x",
        "^ok$",
        "$A $1",
        "set",
        "y",
      ]);
      assert.equal(getContainer(await read(file)).Args?.[0], "d");
    });

  it("take their value from the environment before .env, and cause a warning when unset", async () => {
    const files = {
      "compose.yaml": app("command: [$A, $B, $constructor]"),
      ".env": "A=file\nB=file",
    };
    const workload = await readCompose(files, { A: "shell" });
    assert.deepEqual(getContainer(workload).Args, ["shell", "file", ""]);
    assert.match(getWarnings(workload), /compose.yaml:4: .* constructor is not set/);
  });

  it("are not read from .env for a stack, which warns about each ignored variable", async () => {
    const workload = await readStack({
      "compose.yaml": app('environment: { PW: "${PW:-demo}" }'),
      ".env": "PW=x",
    });
    assert.deepEqual(getContainer(workload).Env, ["PW=demo"]);
    assert.match(
      getWarnings(workload),
      /^Warning: compose.yaml:4: .*would take PW from \.env[^\n]*$/,
    );
  });

  it("are read from .env for a stack only if the stack would otherwise be invalid", async () => {
    const workload = await readStack({
      "compose.yaml": 'services: { app: { image: "a:$TAG" } }',
      ".env": "TAG=2",
    });
    assert.equal(getContainer(workload).Image, "a:2");
    assert.match(getWarnings(workload), /TAG is taken from \.env/);
  });

  it("cannot expand exponentially", async () => {
    const lines = Array.from({ length: 40 }, (_, index) => `V${index + 1}=$V${index}$V${index}`);
    const files = { "compose.yaml": app(), ".env": ["V0=x", ...lines].join("\n") };
    assert.match(await getErrors(readCompose(files)), /^\.env:\d+: the value exceeds/);
  });
});

describe("env files", () => {
  const files = {
    "compose.yaml": app("env_file: a.env"),
    "a.env": 'A="x y"\nB=v # note\nC=${B}/x\nD=plain\n',
  };

  it("support quotes, comments and variables in a Compose project", async () => {
    const more = `export E='$B'\nF: "two\nlines\\t\\$B"\n`;
    const workload = await readCompose({ ...files, "a.env": files["a.env"] + more });
    assert.deepEqual(getContainer(workload).Env, [
      "A=x y",
      "B=v",
      "C=v/x",
      "D=plain",
      "E=$B",
      "F=two\nlines\t$B",
    ]);
  });

  it("are read literally for a stack, with a warning for each line that Compose would read differently", async () => {
    const workload = await readStack(files);
    assert.deepEqual(getContainer(workload).Env, ['A="x y"', "B=v # note", "C=${B}/x", "D=plain"]);
    assert.deepEqual(
      workload.warnings.map(({ file, line }) => `${file}:${line}`),
      ["a.env:1", "a.env:2", "a.env:3"],
    );
  });

  it("report the line of a syntax error, or the line that references a missing file", async () => {
    assert.equal(
      await getErrors(readCompose({ ...files, "a.env": '\nA="open' })),
      'a.env:2: the value has no closing "',
    );
    assert.match(
      await getErrors(readCompose(app("env_file: b.env"))),
      /^compose.yaml:4: .*open b.env: no such file/,
    );
    await readCompose(app("env_file: [{ path: b.env, required: false }]"));
  });
});

describe("merging", () => {
  const base = app('ports: ["5432:5432"]', "environment: { A: a, B: b }", "command: one two");
  const override = (text: string) => ({
    "compose.yaml": base,
    "compose.override.yaml": `services:\n  app:\n    ${text}\n`,
  });

  for (const read of [readCompose, readStack])
    it(`applies !override and !reset in ${read.name}`, async () => {
      assert.deepEqual(listPorts(await read(override('ports: !override ["6000:5432"]'))), [
        "* 6000:5432",
      ]);
      assert.deepEqual(listPorts(await read(override("ports: !reset []"))), []);
      assert.deepEqual(getContainer(await read(override("environment: { A: !reset null }"))).Env, [
        "B=b",
      ]);
    });

  it("replaces a published port when merging a stack, and warns that Compose would keep both ports", async () => {
    const files = override('ports: ["5432:1"]');
    const stack = await readStack(files);
    assert.deepEqual(listPorts(stack), ["* 5432:1"]);
    assert.match(getWarnings(stack), /compose.override.yaml:3: .*combine the ports/);
    assert.equal(listPorts(await readCompose(files)).length, 2);
  });

  it("resolves the paths of extended and included files against their own directories", async () => {
    const workload = await readCompose({
      "compose.yaml": `include: [db/db.yaml]\n${app("extends: { file: lib/base.yaml, service: web }", "user: own")}`,
      "lib/base.yaml":
        "services: { root: { volumes: ['./a:/a'] }, web: { extends: root, user: base } }",
      "db/db.yaml": "services: { db: { image: 'db:$TAG', volumes: ['./b:/b'] } }",
      "db/.env": "TAG=7",
    });
    const [own, db] = [getContainer(workload), getContainer(workload, "db")];
    assert.deepEqual([own.User, own.Mounts?.[0]?.Source], ["own", `${DIRECTORY}/lib/a`]);
    assert.deepEqual([db.Image, db.Mounts?.[0]?.Source], ["db:7", `${DIRECTORY}/db/b`]);
  });

  it("resolves a YAML alias to the closest preceding anchor with the same name", async () => {
    const workload = await readCompose(app("command: [&a one, *a, &a two, *a]"));
    assert.deepEqual(getContainer(workload).Args, ["one", "one", "two", "two"]);
  });

  it("prints a project that parses back to the same project", async () => {
    const { project } = await readCompose(
      `${app("ports: ['127.0.0.1:80:80']", "command: [$$A, 'no']", "secrets: [{ source: s, mode: 0440 }]", "mem_limit: 1g", "expose: [80]")}secrets: { s: { external: true } }`,
    );
    for (const format of ["yaml", "json"] as const) {
      const text = formatProject(project, format);
      assert.equal(formatProject((await readCompose(text)).project, format), text);
    }
  });
});

describe("short syntax", () => {
  it("reads host addresses and ranges in ports", async () => {
    const workload = await readCompose(
      app('ports: ["127.0.0.1:80:80", "[::1]:81:81", "90-91:70-71"]'),
    );
    assert.deepEqual(listPorts(workload), ["127.0.0.1 80:80", "::1 81:81", "* 90:70", "* 91:71"]);
  });

  it("reads both separators in extra_hosts", async () => {
    const workload = await readStack(app('extra_hosts: ["db=10.0.0.5", "db:::1"]'));
    assert.deepEqual(getContainer(workload).Hosts, ["10.0.0.5 db", "::1 db"]);
  });
});

describe("errors", () => {
  it("report every misspelled key with its line number and a suggestion", async () => {
    const file = [
      "version: v1",
      "services:",
      "  mysql:",
      "    images: mysql",
      "  Nginx:",
      "    images: Nginx",
      "    ports:",
      "      80:80",
      "  myapp:",
      "    container-name: myapp",
      "    build:.",
      "    depence-on: mysql",
      "    link:",
      "      db: mysql",
    ].join("\n");
    const errors = await getErrors(readCompose(file));
    for (const [line, advice] of [
      [1, "remove the line"],
      [4, '"image"?'],
      [6, '"image"?'],
      [6, '"nginx"?'],
      [7, '"- 80:80"'],
      [10, '"container_name"?'],
      [11, '"build: ."?'],
      [12, '"depends_on"?'],
      [12, '"- mysql"'],
      [13, '"links"?'],
      [13, '"- mysql:db"'],
    ] as const)
      assert.ok(
        errors
          .split("\n")
          .some((each) => each.includes(`compose.yaml:${line}:`) && each.includes(advice)),
        `line ${line} lacks ${advice}:\n${errors}`,
      );
  });

  for (const [title, file, expected] of [
    ["a duplicate key", app("user: a", "user: b"), /^compose.yaml:5: .*already defined on line 4$/],
    [
      "an unindented port",
      "ports:\n80:80\nbuild:.\nx: y",
      /:2: .*"- 80:80"\?\n.*:3: .*"build: \."/s,
    ],
    ["a lone key without a space", "services:\n  app:\n    build:.", /:2: .*"build: \."\?$/],
    ["a missing anchor", app("user: *a"), /^compose.yaml:4: .*no anchor &a/],
    [
      "a required variable",
      app("user: ${U:?name one}"),
      /^compose.yaml:4: .*U is required: name one$/,
    ],
    ["an unknown dependency", app("depends_on: [apq]"), /^compose.yaml:4: .*did you mean "app"\?$/],
    ["a dependency cycle", app("depends_on: [app]"), /^compose.yaml:4: .*cycle: app -> app$/],
    ["an extends cycle", app("extends: app"), /^compose.yaml:4: .*app extends itself/],
    [
      "an include cycle",
      `include: [compose.yaml]\n${app()}`,
      /^compose.yaml:1: .*includes itself$/,
    ],
    ["an undefined volume", app("volumes: ['a:/a']"), /^compose.yaml:4: .*not among the volumes/],
    ["a misspelled ro", app("volumes: ['/a:/a:readonly']"), /^compose.yaml:4: .*did you mean "ro"/],
    ["too many ports", app("ports: [1-65535, 1-65535, 1-65535]"), /at most \d+ ports$/],
    ["deep nesting", `${"- ".repeat(20_000)}x`, /^compose.yaml:1: the file nests too deeply$/],
    ["a scalar", "words", /^compose.yaml:1: a compose file is a mapping/],
  ] as const)
    it(`include the source location for ${title}`, async () =>
      assert.match(await getErrors(readCompose(file)), expected));
});

it("reports a missing required variable in a list as one error", async () => {
  const message = /^compose.yaml:4: .*U is required: name one$/;
  await assert.rejects(readCompose(app(`labels: ["a=\${U:?name one}"]`)), { message });
});
