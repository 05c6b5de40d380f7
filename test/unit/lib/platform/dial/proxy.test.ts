import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { getProxyForUrl } from "../../../../../src/lib/platform/dial/index.ts";

const BOTH = { HTTP_PROXY: "proxy:3128", HTTPS_PROXY: "https://secure:1" };

describe("getProxyForUrl", () => {
  const cases: readonly (readonly [
    url: string,
    env: Readonly<Record<string, string>>,
    proxy: string | undefined,
  ])[] = [
    ["http://outer.example/", BOTH, "http://proxy:3128/"],
    ["https://outer.example/", BOTH, "https://secure:1/"],
    ["http://outer.example/", { http_proxy: "http://small:1" }, "http://small:1/"],
    ["http://outer.example/", { HTTPS_PROXY: "secure:1" }, undefined],
    ["http://outer.example/", { ...BOTH, REQUEST_METHOD: "GET" }, undefined],
    ["http://localhost:8500/", BOTH, undefined],
    ["http://127.0.0.9/", BOTH, undefined],
    ["http://[::1]/", BOTH, undefined],
    ["http://outer.example/", { ...BOTH, NO_PROXY: "*" }, undefined],
    ["http://outer.example/", { ...BOTH, NO_PROXY: "a, example" }, undefined],
    ["http://example/", { ...BOTH, NO_PROXY: ".example" }, "http://proxy:3128/"],
    ["http://outer.example/", { ...BOTH, no_proxy: "*.example" }, undefined],
    ["http://notexample/", { ...BOTH, NO_PROXY: "example" }, "http://proxy:3128/"],
    ["http://outer.example/", { ...BOTH, NO_PROXY: "outer.example:81" }, "http://proxy:3128/"],
    ["http://10.1.2.3/", { ...BOTH, NO_PROXY: "10.0.0.0/8" }, undefined],
    ["http://11.1.2.3/", { ...BOTH, NO_PROXY: "10.0.0.0/8,11.1.2.4" }, "http://proxy:3128/"],
    ["http://[fd00::1]/", { ...BOTH, NO_PROXY: "fd00:0:0::01" }, undefined],
    ["http://10.1.2.3:81/", { ...BOTH, NO_PROXY: "10.1.2.3:81" }, undefined],
    ["http://a.bücher.example/", { ...BOTH, NO_PROXY: ".bücher.example" }, undefined],
  ];
  for (const [url, env, proxy] of cases) {
    it(`returns ${proxy ?? "none"} for ${url} with ${JSON.stringify(env)}`, () =>
      assert.equal(getProxyForUrl(new URL(url), env)?.href, proxy));
  }

  it("names the variable of an invalid proxy, but not its password", () => {
    assert.throws(() => getProxyForUrl(new URL("http://a/"), { HTTP_PROXY: "u:p#w@b:1" }), {
      message: 'invalid proxy address "http://u:***@b:1" in HTTP_PROXY',
    });
  });

  it("names an unsupported proxy in the error", () => {
    assert.throws(
      () => getProxyForUrl(new URL("http://a/"), { HTTP_PROXY: "socks5://b" }),
      /HTTP_PROXY is socks5:\/\/b: only proxies by http and https/,
    );
  });
});
