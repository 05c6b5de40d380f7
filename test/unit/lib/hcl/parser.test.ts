import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseHcl } from "../../../../src/lib/hcl/index.ts";

/**
 * The string is concatenated from two parts so that it is not mistaken for a JavaScript template
 * literal.
 */
const TEMPLATE = ["x$", '{f("y")}z'].join("");

describe("parseHcl", () => {
  const reads: readonly (readonly [name: string, text: string, value: unknown])[] = [
    ["an empty file", "", {}],
    [
      "strings, numbers and booleans",
      'a = "x"\nb = 12\nc = -1\nd = 1.5\ne = 0x1F90\nf = 1e3\ng = true\nh = false',
      { a: "x", b: 12, c: -1, d: 1.5, e: 8080, f: 1000, g: true, h: false },
    ],
    ["comments of three kinds", "# one\na = 1 // two\n/* three\n b = 2 */ c = 3", { a: 1, c: 3 }],
    ["lists with a trailing comma", 'a = ["x", "y",]\nb = []', { a: ["x", "y"], b: [] }],
    ["nested lists", "a = [[1, 2], [3]]", { a: [[1, 2], [3]] }],
    ["a block as a list of one", "ports { http = 1 }", { ports: [{ http: 1 }] }],
    [
      "an object value as a list of one",
      "ports = { http = 1, dns = 2 }",
      { ports: [{ http: 1, dns: 2 }] },
    ],
    ["repeated blocks in order", "s { a = 1 }\ns { a = 2 }", { s: [{ a: 1 }, { a: 2 }] }],
    [
      "labels as nested objects",
      'service "web" { port = 80 }',
      { service: [{ web: [{ port: 80 }] }] },
    ],
    [
      "objects in a list",
      'checks = [{ ttl = "1s" }, { ttl = "2s" }]',
      { checks: [{ ttl: "1s" }, { ttl: "2s" }] },
    ],
    ["quoted keys and keys with dots and dashes", '"X-Y" = 1\na.b-c = 2', { "X-Y": 1, "a.b-c": 2 }],
    ["the last of duplicate attributes", "a = 1\na = 2", { a: 2 }],
    ["escapes", 'a = "q\\"b\\\\n\\nu\\u00e4"', { a: 'q"b\\n\nuä' }],
    ["a template with nested quotes", `a = "${TEMPLATE}"`, { a: TEMPLATE }],
    ["a heredoc", "a = <<EOT\none\n  two\nEOT\nb = 1", { a: "one\n  two\n", b: 1 }],
    ["an indented heredoc", "a = <<-EOT\n    one\n      two\n    EOT\n", { a: "one\n  two\n" }],
    ["JSON", '{"a": {"b": [1, true]}}', { a: [{ b: [1, true] }] }],
    ["CRLF line endings and a byte order mark", "\ufeffa = 1\r\nb = 2\r\n", { a: 1, b: 2 }],
    [
      "a key named __proto__",
      "__proto__ = 1",
      Object.defineProperty({}, "__proto__", { value: 1, enumerable: true }),
    ],
  ];
  for (const [name, text, value] of reads)
    it(`reads ${name}`, () => assert.deepEqual(parseHcl(text), value));

  const errors: readonly (readonly [name: string, text: string, message: string])[] = [
    [
      "an unterminated block",
      'data_dir = "x" ports {',
      "At 1:23: object expected closing RBRACE got: EOF",
    ],
    ["an identifier as a value", "a = 1\nserver = yes", "At 2:10: Unknown token: 2:10 IDENT yes"],
    ["an unterminated string", 'a = "x', "At 1:5: literal not terminated"],
    ["a string over two lines", 'a = "x\ny"', "At 1:5: literal not terminated"],
    ["a value without a key", "= 5", "At 1:1: no object keys found!"],
    [
      "a list without a comma",
      'a = ["x" "y"]',
      "At 1:10: error parsing list, expected comma or list end, got: STRING",
    ],
    ["a lone word", "foo", "At 1:1: key 'foo' expected start of object ('{') or assignment ('=')"],
    ["an unterminated comment", "/* a", "At 1:1: comment not terminated"],
    ["an unterminated heredoc", "a = <<EOT\nx", "At 1:5: heredoc not terminated"],
    ["an illegal character", "a = 1\n%", 'At 2:1: illegal character "%"'],
    ["an invalid escape", 'a = "\\q"', "At 1:5: illegal char escape"],
    ["too many labels", `a ${'"x" '.repeat(500)}{}`, "At 1:1: nested deeper than 100 levels"],
    [
      "excessive nesting",
      "a = ".concat("[".repeat(500)),
      "At 1:105: nested deeper than 100 levels",
    ],
  ];
  for (const [name, text, message] of errors)
    it(`rejects ${name} and reports the position`, () =>
      assert.throws(() => parseHcl(text), { name: "HclError", message }));
});
