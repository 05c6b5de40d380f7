import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { describe, it } from "node:test";
import {
  authorizeRecovery,
  BROWSER_HEADERS,
  type CallerAuthorizationPolicy,
  type RequestOrigin,
} from "../../../../src/api/callers/index.ts";
import { handleRoute } from "../../../../src/api/consul/access.ts";
import { QueryParams } from "../../../../src/api/consul/query.ts";
import { HttpApiRequest, type RequestTransportInfo } from "../../../../src/api/consul/request.ts";
import { resolveRequestTarget } from "../../../../src/api/consul/resolve.ts";
import { emptyResponse } from "../../../../src/api/consul/responses/route-response.ts";
import type { Route, RouteContext } from "../../../../src/api/consul/route.ts";
import { HTTP_API_ROUTES } from "../../../../src/api/consul/routes/index.ts";
import { RouteTable } from "../../../../src/api/consul/table.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import { parseCidrs } from "../../../../src/lib/util/net/subnet.ts";
import { classifyRoute, type RouteClass } from "../../../e2e/cluster/gate/classification.ts";
import { buildSampleRequest } from "../../../e2e/cluster/gate/http-samples.ts";

const TARGETS = {
  server: { address: "192.0.2.1", serverAddress: "192.0.2.1:8300" },
  ids: { session: "s", query: "q", node: "n", task: "t" },
};
const TABLE = new RouteTable(HTTP_API_ROUTES);
const adminNetworks = parseCidrs(["198.51.100.0/24"]);

const UNRESTRICTED: CallerAuthorizationPolicy = {
  ownNames: ["node1", "*.consul"],
  allowedHosts: ["ui.example.com", "*.corp.example"],
  corsOrigin: "",
  adminNetworks,
  aclsDenyByDefault: false,
  runsScriptChecks: false,
  isRestricted: () => false,
  reachesLeader: async () => true,
};
const RESTRICTED: CallerAuthorizationPolicy = {
  ...UNRESTRICTED,
  isRestricted: () => true,
};
const WITH_ACLS: CallerAuthorizationPolicy = { ...RESTRICTED, aclsDenyByDefault: true };

interface Caller {
  readonly address?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

const REMOTE: Caller = { address: "203.0.113.9" };
const ADMIN: Caller = { address: "::ffff:198.51.100.9" };
const PAGE: Caller = {
  ...ADMIN,
  headers: { host: "site.example:8500", origin: "http://site.example:8500" },
};
const REBOUND_PAGE: Caller = {
  ...ADMIN,
  headers: { host: "site.example:8500", "accept-language": "en" },
};
const withToken = (caller: Caller, token: string): Caller => ({
  ...caller,
  headers: { ...caller.headers, "x-consul-token": token },
});

/** Sends a request through the router and the access checks, to a handler that does nothing. */
async function isAllowed(
  callers: CallerAuthorizationPolicy,
  { address, headers = {} }: Caller,
  method: string,
  url: string,
): Promise<boolean> {
  const resolved = resolveRequestTarget(url, TABLE);
  assert.ok(resolved.kind === "endpoint", url);
  const route = (resolved.endpoint.byMethod.get(method) ?? resolved.endpoint.fallback) as Route;
  const socket = {
    remoteAddress: address,
    remotePort: 40_000,
    localAddress: "192.0.2.1",
    localPort: 8500,
  };
  const request = { headers: { host: "192.0.2.1:8500", ...headers }, socket } as IncomingMessage;
  const source = {
    method,
    url,
    origin: request as RequestOrigin,
    mayComeFromBrowser: BROWSER_HEADERS.some((name) => name in headers),
    header: (name: string) => headers[name] ?? "",
  } as RequestTransportInfo;
  const context = { callers, config: { accessControl: false } } as RouteContext;
  try {
    await handleRoute(
      { ...route, handle: () => emptyResponse(200) },
      new HttpApiRequest({ ...resolved, query: QueryParams.NONE }, source),
      context,
    );
    return true;
  } catch (error) {
    if (error instanceof KvorumError && error.code === "permission-denied") return false;
    throw error;
  }
}

describe("every HTTP route", () => {
  const all: readonly RouteClass[] = ["open", "registration", "admin", "programs", "bootstrap"];
  const store = all.filter((name) => name !== "programs");
  const matrix: readonly (readonly [
    string,
    CallerAuthorizationPolicy,
    Caller,
    readonly RouteClass[],
  ])[] = [
    ["an administrator of an unrestricted cluster", UNRESTRICTED, ADMIN, all],
    ["a remote client of an unrestricted cluster", UNRESTRICTED, REMOTE, store],
    [
      "a remote client with a token that nothing checks",
      UNRESTRICTED,
      withToken(REMOTE, "t"),
      store,
    ],
    ["a web page in an unrestricted cluster", UNRESTRICTED, PAGE, []],
    ["a page that reads after DNS rebinding", UNRESTRICTED, REBOUND_PAGE, []],
    [
      "a web page when CORS allows every origin",
      { ...UNRESTRICTED, corsOrigin: "*" },
      PAGE,
      ["open", "registration"],
    ],
    [
      "a web page whose origin CORS allows",
      { ...UNRESTRICTED, corsOrigin: "http://site.example:8500" },
      PAGE,
      all,
    ],
    ["an administrator of a restricted swarm", RESTRICTED, ADMIN, all],
    ["a remote client of a restricted swarm", RESTRICTED, REMOTE, ["open", "registration"]],
    [
      "a remote client with a token while ACLs are off",
      RESTRICTED,
      withToken(REMOTE, "t"),
      ["open", "registration"],
    ],
    ["a connection without an address", RESTRICTED, {}, ["open", "registration"]],
    ["a web page in an administrator's browser", RESTRICTED, PAGE, []],
    [
      "a remote client when ACLs decide",
      WITH_ACLS,
      REMOTE,
      ["open", "registration", "admin", "programs"],
    ],
    ["a web page without a token when ACLs decide", WITH_ACLS, PAGE, []],
    ["a web page with the anonymous token", WITH_ACLS, withToken(PAGE, "anonymous"), []],
    [
      "a web page with a token when ACLs decide",
      WITH_ACLS,
      withToken(PAGE, "t"),
      ["open", "registration", "admin", "programs"],
    ],
  ];
  for (const [who, policy, caller, allowed] of matrix)
    it(`allows ${who} to call only these route classes: ${allowed.join(", ") || "none"}`, async () => {
      for (const route of HTTP_API_ROUTES) {
        const actual = await isAllowed(
          policy,
          caller,
          route.method === "*" ? "PATCH" : route.method,
          buildSampleRequest(route, TARGETS).target,
        );
        assert.equal(
          actual,
          allowed.includes(classifyRoute(route)),
          `${route.method} ${route.path}`,
        );
      }
    });
});

describe("a route whose privilege depends on its path", () => {
  for (const [line, policy, expected] of [
    ["GET /v1/engine/info", RESTRICTED, true],
    ["POST /v1/engine/swarm/unlock", RESTRICTED, true],
    ["GET /v1/internal/ui/list/keys", RESTRICTED, true],
    ["GET /v1/internal/ui/list/%74asks", RESTRICTED, false],
    ["PUT /v1/event/fire/%5Frexec", RESTRICTED, false],
    ["PUT /v1/event/fire/_rexec", UNRESTRICTED, false],
    ["POST /v1/engine/swarm/init", UNRESTRICTED, false],
    ["POST /v1/engine/swarm/join", UNRESTRICTED, false],
  ] as const)
    it(`${expected ? "allows" : "denies"} ${line} to a remote client`, async () => {
      const [method = "", url = ""] = line.split(" ");
      assert.equal(await isAllowed(policy, REMOTE, method, url), expected);
    });
});

describe("cross-site request protection", () => {
  const browser = { "user-agent": "Mozilla/5.0 (X11; Linux x86_64)", "accept-language": "en" };
  const sameOrigin = { ...browser, "sec-fetch-site": "same-origin" };
  const cases: readonly (readonly [string, boolean, Readonly<Record<string, string>>])[] = [
    ["curl by any name", true, { host: "kv.example.org:8500", "user-agent": "curl/8" }],
    [
      "Node's fetch by any name",
      true,
      { host: "kv.example.org", "accept-language": "*", "sec-fetch-mode": "cors" },
    ],
    [
      "PowerShell by any name",
      true,
      { host: "kv.example.org", "user-agent": "Mozilla/5.0 (Windows NT 10.0) PowerShell/7.4" },
    ],
    [
      "Deno's fetch by any name",
      true,
      { host: "kv.example.org", "accept-language": "*", "accept-encoding": "gzip,br" },
    ],
    [
      "an uptime probe with a browser's name",
      true,
      { host: "kv.example.org", "user-agent": "Mozilla/5.0 (compatible; Probe/2.0)" },
    ],
    [
      "Go's client after a redirect",
      true,
      { host: "kv.example.org", referer: "http://kv.example.org/v1/kv//a" },
    ],
    [
      "a read after DNS rebinding that imitates Deno",
      false,
      { host: "site.example", "accept-language": "*", "accept-encoding": "gzip, deflate" },
    ],
    ["a client behind a proxy", true, { host: "kv.example.org", "x-forwarded-for": "203.0.113.9" }],
    ...[
      "192.0.2.1:8500",
      "[::1]:8500",
      "localhost:8500",
      "NODE1:8500",
      "node1.:8500",
      "consul.service.consul:8500",
      "ui.example.com",
      "a.corp.example",
    ].flatMap(
      (host) =>
        [
          [`a read by the UI at ${host}`, true, { ...browser, host }],
          [`a write by the UI at ${host}`, true, { ...browser, host, origin: `http://${host}` }],
        ] as const,
    ),
    [
      "a read by the UI behind an HTTPS proxy",
      true,
      { ...sameOrigin, host: "kv.example.org", "x-forwarded-proto": "https" },
    ],
    [
      "a write by the UI behind an HTTPS proxy",
      true,
      { ...browser, host: "kv.example.org", origin: "https://kv.example.org" },
    ],
    [
      "a write by the UI behind an HTTPS proxy that replaces Host",
      true,
      { ...sameOrigin, origin: "https://kv.example.org" },
    ],
    [
      "a write by the UI behind a proxy on the node",
      true,
      { ...browser, origin: "http://node1:8080", "x-forwarded-host": "node1:8080" },
    ],
    ["a cross-origin write", false, { ...browser, origin: "https://site.example" }],
    [
      "a write from another port of the same host",
      false,
      { ...browser, origin: "http://192.0.2.1:3000" },
    ],
    ["a write from a sandboxed page", false, { ...browser, origin: "null" }],
    ["a cross-site read without Origin", false, { ...browser, "sec-fetch-site": "cross-site" }],
    ["a read after DNS rebinding", false, { ...browser, host: "site.example:8500" }],
    [
      "a read after DNS rebinding with replaced headers",
      false,
      { host: "site.example:8500", "user-agent": "curl/8", "accept-language": "" },
    ],
    [
      "a read after DNS rebinding with proxy headers",
      false,
      {
        ...browser,
        host: "site.example",
        "x-forwarded-host": "node1",
        "x-forwarded-proto": "https",
      },
    ],
    [
      "a write after DNS rebinding",
      false,
      { ...sameOrigin, host: "site.example:8500", origin: "http://site.example:8500" },
    ],
    [
      "a program with Accept-Language under a name without a dot",
      true,
      { host: "consul:8500", "accept-language": "en" },
    ],
    ...(
      [
        ["an allowed site", true, "https://ui.example.com/runbook"],
        ["another site", false, "https://site.example/ui.example.com"],
        ["a site that has the node's name", false, "http://node1:3000/"],
      ] as const
    ).map(
      ([site, expected, referer]) =>
        [
          `a link from ${site}`,
          expected,
          { ...browser, "sec-fetch-site": "cross-site", referer },
        ] as const,
    ),
    ["a name that only begins like the node's", false, { ...browser, host: "node1.site.example" }],
    ["a name that only ends like an allowed one", false, { ...browser, host: "evilcorp.example" }],
  ];
  for (const [what, expected, headers] of cases)
    it(`${expected ? "allows" : "denies"} ${what}`, async () => {
      for (const url of ["/v1/snapshot", "/v1/kv/secret"])
        assert.equal(await isAllowed(UNRESTRICTED, { ...REMOTE, headers }, "GET", url), expected);
    });
});

it("a recovery without a leader is refused to other hosts, even those in allow_admin_from", async () => {
  const policy = { ...WITH_ACLS, reachesLeader: async () => false };
  const denial = new KvorumError("permission-denied", "Permission denied");
  for (const { address: remoteAddress } of [REMOTE, ADMIN]) {
    const socket = {
      remoteAddress,
      remotePort: 40_000,
      localAddress: "192.0.2.1",
      localPort: 8500,
    };
    const request = { headers: {}, socket } as IncomingMessage;
    await assert.rejects(authorizeRecovery(policy, request, denial), denial);
  }
});
