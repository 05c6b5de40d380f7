// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are the placeholders that it is about
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import {
  renderQueryTemplate,
  validateQueryTemplate,
} from "../../../src/server/endpoints/query-template.ts";
import { MAX_TEMPLATE_NAME_LENGTH } from "../../../src/server/limits.ts";
import { sampleQuery as query } from "../../support/samples.ts";

const TYPE = "name_prefix_match";

/** Output of Consul 1.8.7 for the name `u-abc`, the prefix `u-` and the expression `^u-(.*)$`. */
const RENDER_CASES: readonly (readonly [template: string, filled: string])[] = [
  ["$${name.full}", "${name.full}"],
  ["${name.full}${name.prefix}-x", "u-abcu--x"],
  ["${name.suffix}", "abc"],
  ['${"lit"}', "lit"],
  ["${ name.full }", "u-abc"],
  ["${match(-1)}", ""],
  ["${match(0)}", "u-abc"],
  ["${match( 1 )}", "abc"],
  ["${match(1.5)}", "abc"],
  ["${match(7)}", ""],
  ["a$b", "a$b"],
  ["}", "}"],
  ["${name.full} and {x}", "u-abc and {x}"],
  ["\\${name.full}", "\\u-abc"],
  ["[${agent.segment}]", "[]"],
];

/**
 * Results and errors recorded from Consul 1.8.7 for the name `geo-db-42`, the prefix `geo-` and the
 * expression `^geo-([a-z]+)-?([0-9]*)$`.
 */
const RECORDED = JSON.parse(
  readFileSync(new URL("templates-1.8.7.json", import.meta.url), "utf8"),
) as readonly (readonly [string, boolean, string])[];

const ERROR_CASES: readonly (readonly [template: string, reason: string])[] = [
  [
    "${bogus}",
    "Bad evaluation for '${bogus}' in Service.Service: 1:3: unknown variable accessed: bogus",
  ],
  [
    "${name.nope}",
    "Bad evaluation for '${name.nope}' in Service.Service: 1:3: unknown variable accessed: name.nope",
  ],
  [
    "${nope(1)}",
    "Bad evaluation for '${nope(1)}' in Service.Service: 1:3: unknown function called: nope",
  ],
  [
    "${match()}",
    "Bad evaluation for '${match()}' in Service.Service: 1:3: match: expected 1 arguments, got 0",
  ],
  [
    "${match(1,2)}",
    "Bad evaluation for '${match(1,2)}' in Service.Service: 1:3: match: expected 1 arguments, got 2",
  ],
  ["${", "Bad format '${' in Service.Service: parse error: syntax error"],
  ["${name.full", "Bad format '${name.full' in Service.Service: parse error: syntax error"],
];

describe("prepared query templates", () => {
  it("limits the expanded length of a field", () => {
    const template = query(
      { name: "u-", template: { type: TYPE, regexp: "", removeEmptyTags: false } },
      { service: "${name.full}".repeat(100) },
    );
    assert.throws(
      () => renderQueryTemplate(template, `u-${"x".repeat(1000)}`),
      /exceeds the limit/,
    );
  });

  for (const [template, filled] of RENDER_CASES) {
    it(`renders like Consul: ${template}`, () => {
      const rendered = renderQueryTemplate(
        query(
          { name: "u-", template: { type: TYPE, regexp: "^u-(.*)$", removeEmptyTags: false } },
          { service: template },
        ),
        "u-abc",
      );

      assert.equal(rendered.service.service, filled);
    });
  }
  for (const [template, reason] of ERROR_CASES) {
    it(`fails with Consul's message: ${template}`, () => {
      const invalid = query(
        { name: "u-", template: { type: TYPE, regexp: "", removeEmptyTags: false } },
        { service: template },
      );

      assert.throws(() => validateQueryTemplate(invalid), {
        code: "internal",
        message: `failed compiling template: ${reason}`,
      });
    });
  }

  for (const [template, good, expected] of RECORDED) {
    it(`matches the result recorded from Consul 1.8.7: ${template}`, () => {
      const stored = query(
        {
          name: "geo-",
          template: { type: TYPE, regexp: "^geo-([a-z]+)-?([0-9]*)$", removeEmptyTags: false },
        },
        { service: template },
      );
      const rendered = (): string => {
        // Validate the template first, as the server does when a query is created.
        validateQueryTemplate(stored);
        return renderQueryTemplate(stored, "geo-db-42").service.service;
      };

      if (good) assert.equal(rendered(), expected);
      else
        assert.throws(
          rendered,
          ({ message }: Error) =>
            message.replace(` '${template}' in Service.Service`, "") ===
            `failed compiling template: ${expected}`,
        );
    });
  }

  it("handles inputs that crash Consul: string arithmetic, division by zero and unary plus", () => {
    const filled = (service: string): string =>
      renderQueryTemplate(
        query(
          { name: "", template: { type: TYPE, regexp: "", removeEmptyTags: false } },
          { service },
        ),
        "x",
      ).service.service;

    assert.equal(filled('${"1" + "2"}'), "3");
    assert.throws(() => filled("${1 / 0}"), { message: /divide by zero/ });
    assert.throws(() => filled("${7 % 0}"), { message: /divide by zero/ });
    assert.throws(() => filled("${+1}"), { message: /Bad format/ });
  });

  it("rejects excessive nesting but evaluates long expressions", () => {
    const filled = (service: string): string =>
      renderQueryTemplate(
        query(
          { name: "", template: { type: TYPE, regexp: "", removeEmptyTags: false } },
          { service },
        ),
        "x",
      ).service.service;

    assert.equal(filled(`\${${"(".repeat(100)}1${")".repeat(100)}}`), "1");
    assert.throws(() => filled(`\${${"(".repeat(100_000)}1${")".repeat(100_000)}}`), {
      message: /Bad format/,
    });
    assert.equal(filled(`\${1${" + 1".repeat(20_000)}}`), "20001");
  });

  it("renders every string field of the service", () => {
    const rendered = renderQueryTemplate(
      query(
        { name: "", template: { type: TYPE, regexp: "^(.*)-in-(.*)$", removeEmptyTags: true } },
        {
          service: "${match(1)}",
          near: "${match(2)}",
          tags: ["${match(3)}", "!${match(2)}"],
          nodeMeta: { dc: "${match(2)}" },
          failover: { nearestN: 0, datacenters: ["${match(2)}"] },
        },
      ),
      "web-in-eu",
    );

    const { service, near, tags, nodeMeta, failover } = rendered.service;
    assert.deepEqual(
      { service, near, tags, nodeMeta, failover: failover.datacenters },
      { service: "web", near: "eu", tags: ["!eu"], nodeMeta: { dc: "eu" }, failover: ["eu"] },
    );
  });

  const BASE_QUERY = {
    name: "Geo-",
    template: { type: TYPE, regexp: "(", removeEmptyTags: false },
  };
  const ORDER: readonly (readonly [
    service: string,
    tag: string,
    regexp: string,
    reason: string,
  ])[] = [
    ["${bogus}", "${", "(", "Bad format '${' in Service.Tags[0]: parse error: syntax error"],
    ["${bogus}", "${name.full}", "(", "Bad Regexp: error parsing regexp: missing closing ): `(`"],
    [
      "${bogus}",
      "${name.full}",
      "x",
      "Bad evaluation for '${bogus}' in Service.Service: 1:3: unknown variable accessed: bogus",
    ],
  ];
  for (const [service, tag, regexp, reason] of ORDER) {
    it(`reports the first error in Consul's order: ${service} ${tag} ${regexp}`, () => {
      const invalid = query(
        { ...BASE_QUERY, template: { ...BASE_QUERY.template, regexp } },
        { service, tags: [tag] },
      );

      assert.throws(() => validateQueryTemplate(invalid), {
        message: `failed compiling template: ${reason}`,
      });
    });
  }

  it("strips the prefix case-sensitively and returns an empty tag list with removeEmptyTags, like Consul 1.8.7", () => {
    const rendered = renderQueryTemplate(
      query(
        { name: "Geo-", template: { type: TYPE, regexp: "", removeEmptyTags: true } },
        { service: "${name.suffix}" },
      ),
      "geo-x",
    );

    assert.deepEqual([rendered.service.service, rendered.service.tags], ["geo-x", []]);
    assert.equal(
      renderQueryTemplate(
        query({ name: "Geo-", template: { type: TYPE, regexp: "", removeEmptyTags: false } }, {}),
        "geo-x",
      ).service.tags,
      undefined,
    );
  });

  it("rejects an invalid regular expression with Go's message", () => {
    const invalid = query({ template: { type: TYPE, regexp: "(", removeEmptyTags: false } }, {});

    assert.throws(() => validateQueryTemplate(invalid), {
      message:
        "failed compiling template: Bad Regexp: error parsing regexp: missing closing ): `(`",
    });
  });

  it("does not apply the regular expression to a name that exceeds the length limit", () => {
    const template = query(
      { name: "", template: { type: TYPE, regexp: "(.)$", removeEmptyTags: false } },
      { service: "x${match(1)}" },
    );

    assert.equal(
      renderQueryTemplate(template, "a".repeat(MAX_TEMPLATE_NAME_LENGTH)).service.service,
      "xa",
    );
    assert.equal(
      renderQueryTemplate(template, "a".repeat(MAX_TEMPLATE_NAME_LENGTH + 1)).service.service,
      "x",
    );
  });
});
