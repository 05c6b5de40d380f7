import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { parseBool, parseInteger, parseUint } from "../../../../src/api/consul/numbers.ts";
import { QueryParams } from "../../../../src/api/consul/query.ts";
import { cleanPath, escapePath, parseRequestTarget } from "../../../../src/api/consul/resolve.ts";
import { acceptsGzip } from "../../../../src/api/consul/responses/gzip.ts";
import { bytesToByteString, utf8ToByteString } from "../../../../src/lib/util/byte-string.ts";

describe("parseTarget (Go url.ParseRequestURI)", () => {
  it("splits the path from the query and decodes only the path", () => {
    assert.deepEqual(parseRequestTarget("/v1/kv/a%20b%2F%C3%BC?x=%20"), {
      origin: "",
      path: utf8ToByteString("/v1/kv/a b/ü"),
      cleaned: undefined,
      query: "x=%20",
    });
    assert.deepEqual(parseRequestTarget("http://kit:1/v1/kv/a?raw"), {
      origin: "http://kit:1",
      path: "/v1/kv/a",
      cleaned: undefined,
      query: "raw",
    });
    assert.deepEqual(parseRequestTarget("/v1/kv/a+b"), {
      origin: "",
      path: "/v1/kv/a+b",
      cleaned: undefined,
      query: "",
    });
  });

  for (const raw of ["foo", "", "/v1/kv/%ZZ", "/v1/kv/%4", "/v1/kv/%"]) {
    it(`rejects ${JSON.stringify(raw)}`, () => assert.equal(parseRequestTarget(raw), undefined));
  }
});

describe("cleanPath (Go net/http cleanPath)", () => {
  const cases: readonly (readonly [string, string])[] = [
    ["/v1/kv/a", "/v1/kv/a"],
    ["/v1/kv/a/", "/v1/kv/a/"],
    ["//v1//kv/a", "/v1/kv/a"],
    ["/v1/kv/./a", "/v1/kv/a"],
    ["/v1/kv/a/..", "/v1/kv"],
    ["/v1/kv/a/../", "/v1/kv/"],
    ["/v1/kv/a/.", "/v1/kv/a"],
    ["/../..", "/"],
    ["//", "/"],
    ["/v1/kv/.hidden", "/v1/kv/.hidden"],
    ["/v1/kv/a..b/c.", "/v1/kv/a..b/c."],
    ["/v1/kv/...", "/v1/kv/..."],
    ["", "/"],
  ];
  for (const [path, clean] of cases)
    it(`normalizes ${path} to ${clean}`, () =>
      assert.equal(cleanPath(utf8ToByteString(path)), clean));
});

describe("escapePath (Go URL.EscapedPath)", () => {
  it("escapes bytes that are not valid in a path", () => {
    assert.equal(
      escapePath(bytesToByteString(Uint8Array.of(0x2f, 0x20, 0xff, 0x3f, 0x25))),
      "/%20%FF%3F%25",
    );
    assert.equal(escapePath(utf8ToByteString("/a-b_c.d~$&+,/:;=@")), "/a-b_c.d~$&+,/:;=@");
  });
});

describe("Query (Go url.ParseQuery)", () => {
  it("splits on & and ;, decodes + as a space and uses the first value of a name", () => {
    const query = QueryParams.parse("a=1&b;c=x+y%21&a=2&&=&tag=p&tag=q");
    assert.ok(query !== undefined);
    assert.deepEqual(
      [
        query.get("a"),
        query.has("b"),
        query.get("b"),
        query.get("c"),
        query.get("none"),
        query.has("none"),
      ],
      ["1", true, "", "x y!", "", false],
    );
    assert.deepEqual(query.all("tag"), ["p", "q"]);
  });

  it("rejects an invalid escape in a name or value", () => {
    assert.equal(QueryParams.parse("%zz"), undefined);
    assert.equal(QueryParams.parse("a=%"), undefined);
  });

  it("preserves bytes that are not valid UTF-8", () =>
    assert.equal(QueryParams.parse("separator=%ff")?.bytes("separator"), "\u00ff"));
});

describe("acceptsGzip (Consul's gzip handler)", () => {
  const cases: readonly (readonly [string | undefined, boolean])[] = [
    [undefined, false],
    ["", false],
    ["gzip", true],
    ["GZIP", true],
    [" gzip ", true],
    ["gzip, deflate, br", true],
    ["deflate, gzip;q=0.5", true],
    ["gzip;q=2", true],
    ["gzip;q=1.0;foo=bar", true],
    ["gzip;q=0", false],
    ["gzip; q=0.0", false],
    ["gzip;q=abc", false],
    ["x-gzip", false],
    ["*", false],
    ["identity", false],
  ];
  for (const [header, accepted] of cases)
    it(`returns ${accepted} for ${JSON.stringify(header)}`, () =>
      assert.equal(acceptsGzip(header), accepted));
});

describe("numbers (Go strconv)", () => {
  it("parses the full uint64 range and returns Go's error messages", () => {
    assert.equal(parseUint("18446744073709551615"), 18446744073709551615n);
    assert.equal(
      parseUint("18446744073709551616"),
      'strconv.ParseUint: parsing "18446744073709551616": value out of range',
    );
    for (const text of ["", "-1", "+5", "1.0", "0x10", "abc"])
      assert.equal(parseUint(text), `strconv.ParseUint: parsing "${text}": invalid syntax`);
  });

  it("parses integers and booleans", () => {
    assert.deepEqual(
      [parseInteger("-7"), parseInteger("x")],
      [-7, 'strconv.Atoi: parsing "x": invalid syntax'],
    );
    assert.deepEqual(
      [parseBool("t"), parseBool("0"), parseBool("maybe")],
      [true, false, 'strconv.ParseBool: parsing "maybe": invalid syntax'],
    );
  });
});
