import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  createCa,
  createPrivateKey,
  createSelfSigned,
  issueCertificate,
  signCsr,
} from "../../../../src/lib/pki/index.ts";
import type { OutboundHttpClient } from "../../../../src/lib/platform/index.ts";
import { waitForAbort } from "../../../../src/lib/util/async/abort.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { runAllSteps } from "../../../../src/lib/util/steps.ts";
import type { AcmeSettings, RouteSpec } from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  AcmeError,
  type AcmeSession,
  type OrderProgress,
  type RenewalWindow,
} from "../../../../src/workloads/orchestrator/acme/authority.ts";
import { openAcmeSession } from "../../../../src/workloads/orchestrator/acme/client.ts";
import { CertificateManager } from "../../../../src/workloads/orchestrator/acme/manager.ts";
import { handleControlRequest } from "../../../../src/workloads/orchestrator/control/handlers.ts";
import {
  listCertificateExpiries,
  listCertificateProblems,
} from "../../../../src/workloads/orchestrator/overview/certificates.ts";
import { IngressResolver } from "../../../../src/workloads/orchestrator/routing/ingress-resolver.ts";
import { CLIENT_KEY, SERVER_CERT, SERVER_KEY } from "../../../support/tls.ts";
import { until } from "../../../support/until.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const START = Date.UTC(2027, 0, 1);
const CA = await createCa("test", START);
const SETTINGS: AcmeSettings = {
  email: "ops@example.com",
  directory: "https://public.test/",
  isLetsEncrypt: true,
  caFile: "",
  domains: [],
};

/** A leader's certificate manager with an in-memory store, a manual clock and a fake CA. */
class Site implements AsyncDisposable {
  readonly swarm = new FakeSwarm();
  readonly orders: { host: string; at: number; isValid?: boolean; certificate?: string }[] = [];
  /** Makes the CA's response to a host's validation an error. */
  failure: (host: string) => Error | undefined = () => undefined;
  /** If true, the leader never finishes waiting for the nodes. */
  isStalled = false;
  /** If true, the leader never finishes placing an order. */
  isCaSilent = false;
  sessions = 0;
  windowRequests = 0;
  outage: Error | undefined;
  lifetimeMs = 90 * DAY_MS;
  window: RenewalWindow | undefined;
  /** Overrides the progress of a host's order. */
  progress: (host: string) => OrderProgress | undefined = () => undefined;
  #term = new Scope();
  /** The number of times that the manager has read the store. */
  #reads = 0;
  /** The orders whose keys and certificates are being generated, which takes real time. */
  readonly #finalizing = new Set<string>();

  constructor() {
    // The other controllers have nothing to do here.
    void this.swarm[Symbol.asyncDispose]();
    this.swarm.clock.wallOffsetMs = START;
    this.swarm.addCluster();
    const { cluster = assert.fail() } = this.swarm.view;
    const put = { ...cluster, acmeAccountKey: "key" };
    this.swarm.write([{ table: "clusters", seen: undefined, put }]);
  }

  get problems(): readonly string[] {
    const problems = runAllSteps(listCertificateProblems(this.swarm.view, this.swarm.clock.wall()));
    return problems.map(({ Code, Severity, Message }) => `${Code} ${Severity} ${Message}`);
  }

  get ingress() {
    const resolver = new IngressResolver();
    runAllSteps(resolver.applyView(undefined, this.swarm.view));
    return resolver.ingress;
  }

  elect(settings: Partial<AcmeSettings> = {}): void {
    void this.#term[Symbol.asyncDispose]();
    this.#term = new Scope((_name, error) => assert.ifError(error));
    const term = this.#term;
    const { context, clock } = this.swarm;
    // Polling an order takes no time.
    const instant = {
      now: () => clock.now(),
      wall: () => clock.wall(),
      soon: (run: () => void) => setImmediate(run),
      after: (ms: number, run: () => void) => {
        if (ms > 5_000) return clock.after(ms, run);
        const immediate = setImmediate(run);
        return { [Symbol.dispose]: () => clearImmediate(immediate) };
      },
    };
    const view = () => {
      this.#reads += 1;
      return context.view();
    };
    const manager = new CertificateManager(
      { ...context, view, platform: { ...context.platform, clock: instant } },
      {
        settings: { ...SETTINGS, ...settings },
        nodes: {
          waitForNodes: async () => (this.isStalled ? waitForAbort(term.signal) : undefined),
        },
        openSession: async (_settings, _key, signal) => {
          this.sessions += 1;
          if (this.outage !== undefined) throw this.outage;
          return this.#createSession(signal);
        },
      },
    );
    this.#term.spawn("acme", (signal) => manager.run(signal));
  }

  setRoute(name: string, hosts: readonly string[], more: Partial<RouteSpec> = {}): void {
    const Backend = { Kind: "service", Name: "web", Port: 80 } as const;
    const Rules = hosts.map((Host) => ({ Host, Path: "/", Match: "prefix", Backend }) as const);
    const put = { id: name, spec: { Name: name, Labels: {}, Rules, ...more } };
    this.swarm.write([{ table: "routes", seen: undefined, put }]);
  }

  setIngress(Namespace: string, hosts: readonly string[]): void {
    const Owner = { FrontEnd: "kubernetes", Kind: "Ingress", Name: "web" } as const;
    this.setRoute(Namespace, hosts, { Namespace, Owner });
  }

  /** Advances the clock, and waits until the manager is idle. */
  async run(ms = 0): Promise<void> {
    this.swarm.clock.advanceTo(this.swarm.clock.now() + ms);
    for (let idleTurns = 0; idleTurns < 10; idleTurns++) {
      const reads = this.#reads;
      await new Promise((resolve) => setImmediate(resolve));
      if (this.#finalizing.size > 0 || this.#reads !== reads) idleTurns = 0;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#term[Symbol.asyncDispose]();
  }

  #createSession(signal: AbortSignal): AcmeSession {
    const find = (url: string) => this.orders[Number(url)] ?? assert.fail();
    const now = () => this.swarm.clock.wall();
    return {
      createOrder: async (host) => {
        if (this.isCaSilent) await waitForAbort(signal);
        signal.throwIfAborted();
        return String(this.orders.push({ host, at: now() }) - 1);
      },
      getRenewalWindow: async () => {
        this.windowRequests++;
        return this.window;
      },
      getProgress: async (url) => {
        const { host, isValid, certificate } = find(url);
        const override = this.progress(host);
        if (override !== undefined) return override;
        if (certificate !== undefined) return { status: "valid", certificate };
        const challenge = { url, token: `t${url}`, keyAuthorization: "proof" };
        return isValid ? { status: "ready" } : { status: "pending", challenge };
      },
      requestValidation: async ({ url }) => {
        signal.throwIfAborted();
        const error = this.failure(find(url).host);
        if (error !== undefined) throw error;
        find(url).isValid = true;
        this.#finalizing.add(url);
      },
      finalize: async (url, csr) => {
        find(url).certificate = await signCsr(CA, csr, {
          subject: { organization: "test", unit: "test", commonName: "test" },
          addresses: [find(url).host],
          now: now(),
          lifetimeMs: this.lifetimeMs,
        });
        this.#finalizing.delete(url);
      },
    };
  }
}

function listHosts(count: number, domain: string): string[] {
  return Array.from({ length: count }, (_, at) => `h${at}.${domain}`);
}

describe("ACME certificates", () => {
  it("are obtained once, outlast their route, and are renewed after two thirds of their life [slow]", async () => {
    await using site = new Site();
    site.setRoute("a", ["A.example.com", ""]);
    site.elect();
    await site.run();
    const { certificates, challenges } = site.ingress;
    assert.deepEqual([certificates[0]?.hosts, challenges], [["a.example.com"], undefined]);

    site.setRoute("a", []);
    await site.run(DAY_MS);
    assert.equal(site.ingress.httpsHosts, undefined);
    site.setRoute("a", ["a.example.com"]);
    await site.run(58 * DAY_MS);
    assert.deepEqual(site.ingress.certificates, certificates);

    await site.run(2 * DAY_MS);
    assert.equal(site.orders.length, 2);
    assert.notEqual(site.ingress.certificates[0]?.key, certificates[0]?.key);
    site.setRoute("a", []);
    await site.run(91 * DAY_MS);
    assert.equal(site.swarm.view.certificates.size, 0);
  });

  it("redirect a route with a password to HTTPS while they are awaited", async () => {
    await using site = new Site();
    site.failure = (host) =>
      new AcmeError(host === "refused.example.com" ? "rejectedIdentifier" : "connection", "no");
    const BasicAuth = { Secret: "users" };
    const Backend = { Kind: "service", Name: "web", Port: 80 } as const;
    const optionsByHost = {
      "failing.example.com": { BasicAuth },
      "open.example.com": {},
      "exempt.example.com": { BasicAuth, RedirectToHttps: false },
      "refused.example.com": { BasicAuth },
      "private.internal": { BasicAuth },
    };
    const Rules = Object.entries(optionsByHost).map(
      ([Host, Options]) => ({ Host, Path: "/", Match: "prefix", Backend, Options }) as const,
    );
    site.setRoute("a", [], { Rules });
    const resolver = new IngressResolver();
    let previous: WorkloadStateView | undefined;
    const listRedirected = (): readonly string[] => {
      runAllSteps(resolver.applyView(previous, site.swarm.view));
      previous = site.swarm.view;
      const { routes } = resolver.ingress;
      return routes.flatMap(({ host, options }) => (options?.RedirectToHttps ? [host] : []));
    };
    assert.deepEqual(listRedirected(), []);
    site.elect();
    await site.run();
    assert.deepEqual(listRedirected(), ["failing.example.com"]);
    assert.equal(resolver.ingress.needsTls, true);
    site.elect({ email: "" });
    await site.run();
    assert.deepEqual(listRedirected(), []);
  });

  it("resume the same order under a new leader", async () => {
    await using site = new Site();
    site.isStalled = true;
    site.setRoute("a", ["a.example.com"]);
    site.elect();
    await until("the challenge is published", () => site.ingress.challenges);
    site.isStalled = false;
    site.elect();
    await site.run();
    assert.deepEqual([site.orders.length, site.ingress.certificates.length], [1, 1]);
  });

  it("start again at once, up to three times, if the leader changes before the order", async () => {
    await using site = new Site();
    site.isCaSilent = true;
    site.setRoute("a", ["a.example.com"]);
    for (let term = 0; term < 6; term++) {
      site.elect();
      await site.run();
    }
    assert.equal(site.sessions, 4);
  });

  it("back off after failures, even if the leader changes or the route is created again", async () => {
    await using site = new Site();
    site.failure = () => new AcmeError("connection", "timeout");
    site.setRoute("a", ["a.example.com"]);
    const listMinutes = () => site.orders.map(({ at }) => (at - START) / MINUTE_MS);
    for (let minute = 0; minute < 80; minute++) {
      site.elect();
      await site.run();
      await site.run(MINUTE_MS);
    }
    assert.deepEqual(listMinutes(), [0, 5, 15, 35, 75]);
    assert.match(site.problems.join(), /not-issued warning a.example.com: .*port 80.*timeout/);
    for (let minute = 80; minute < 110; minute++) {
      site.setRoute("a", []);
      await site.run();
      site.setRoute("a", ["a.example.com"]);
      await site.run();
      await site.run(MINUTE_MS);
    }
    assert.deepEqual(listMinutes().slice(5), [90, 105]);
  });

  it("wait for as long as Retry-After says", async () => {
    await using site = new Site();
    site.failure = () => new AcmeError("rateLimited", "too many", 2 * HOUR_MS);
    site.setRoute("a", ["a.example.com"]);
    site.elect();
    await site.run();
    site.failure = () => undefined;
    await site.run(HOUR_MS);
    assert.match(site.problems.join(), /too many/);
    await site.run(HOUR_MS);
    assert.deepEqual([site.problems, site.ingress.certificates.length], [[], 1]);
  });

  it("charge no orders while the CA is unreachable, and back off once for all hosts", async () => {
    await using site = new Site();
    site.outage = new Error("connection refused");
    site.failure = () => new AcmeError("dns", "none");
    site.setIngress("shop", listHosts(21, "example.com"));
    site.elect({ isLetsEncrypt: false });
    await site.run();
    const count = (problem: RegExp): number =>
      [...site.swarm.view.certificates.entries()].filter(([, row]) => problem.test(row.problem))
        .length;
    assert.deepEqual([site.sessions, count(/connection refused/)], [1, 21]);
    site.outage = undefined;
    await site.run(15_000);
    assert.deepEqual([site.orders.length, count(/has used its share/)], [20, 1]);
  });

  for (const status of ["pending", "invalid"] as const)
    it(`proceed beside a slow host, which reports its challenge's error if the order ends ${status}`, async () => {
      await using site = new Site();
      const error = new AcmeError("dns", "no such host");
      site.progress = (host) =>
        host === "a.example.com" ? { status: "pending", error, retryAfterMs: 30_000 } : undefined;
      site.setRoute("a", ["a.example.com", "b.example.com"]);
      site.elect();
      await site.run();
      assert.deepEqual(site.ingress.httpsHosts, ["b.example.com"]);
      site.progress = () => ({ status, retryAfterMs: 30_000 });
      await site.run(MINUTE_MS);
      await site.run(MINUTE_MS);
      assert.match(site.problems.join(), /a.example.com: Validation failed.*no such host/);
      assert.equal(site.swarm.view.certificates.get("a.example.com")?.order, undefined);
    });

  it("with a short life are renewed at half, and retried more often as they expire", async () => {
    await using site = new Site();
    site.lifetimeMs = DAY_MS;
    site.setRoute("a", ["a.example.com"]);
    site.elect();
    await site.run();
    site.failure = () => new AcmeError("connection", "timeout");
    await site.run(12 * HOUR_MS);
    assert.equal(site.orders.length, 2);
    for (let step = 0; step < 48; step++) await site.run(15 * MINUTE_MS);
    assert.ok(site.orders.filter(({ at }) => at > START + 22 * HOUR_MS).length >= 3);
  });

  it("are renewed in the window that the CA suggests, unless it is invalid", async () => {
    await using site = new Site();
    site.setRoute("a", ["a.example.com"]);
    site.elect();
    await site.run();
    const suggest = async (from: number, to: number): Promise<number> => {
      site.window = { start: START + from * DAY_MS, end: START + to * DAY_MS, retryAfterMs: 0 };
      await site.run(6 * HOUR_MS);
      const { renewAt = 0 } = site.swarm.view.certificates.get("a.example.com")?.issued ?? {};
      return Math.floor((renewAt - START) / DAY_MS);
    };
    assert.deepEqual(
      [await suggest(30, 31), await suggest(95, 96), await suggest(Number.NaN, 1)],
      [30, 30, 30],
    );
    await suggest(-2, -1);
    assert.equal(site.orders.length, 2);
  });

  it("have their window read once issued, and again after its Retry-After", async () => {
    await using site = new Site();
    site.window = { start: START + DAY_MS, end: START + 2 * DAY_MS, retryAfterMs: HOUR_MS };
    site.setRoute("a", ["a.example.com"]);
    site.elect();
    const counts: number[] = [];
    for (const minutes of [0, 59, 1]) {
      await site.run(minutes * MINUTE_MS);
      counts.push(site.windowRequests);
    }
    assert.deepEqual(counts, [1, 1, 2]);
  });

  it("are ordered on request, after a refusal and before they are due", async () => {
    await using site = new Site();
    site.failure = () => new AcmeError("rejectedIdentifier", "no");
    site.setRoute("a", ["a.example.com", "*.example.com"]);
    site.elect();
    await site.run();
    site.failure = () => undefined;
    const renew = async (host: string): Promise<string> => {
      const result = await handleControlRequest(site.swarm.context, "Certificate.Renew", { host });
      await site.run();
      return "error" in result ? result.error.message : (site.ingress.certificates[0]?.key ?? "");
    };
    assert.notEqual(await renew("a.example.com"), await renew("A.example.com."));
    assert.equal(site.orders.length, 3);
    assert.match(await renew("*.example.com"), /wildcard/);
    assert.match(await renew("b.example.com"), /No route/);
  });

  it("explain the names that cannot get one, and do not retry them", async () => {
    await using site = new Site();
    site.failure = () => new AcmeError("rejectedIdentifier", "forbidden by policy");
    const expected = {
      "*.example.com": /wildcard/,
      "shop.internal": /public names/,
      intranet: /public names/,
      "192.0.2.1": /valid DNS name/,
      "a_b.example.com": /valid DNS name/,
      "bank.example.com": /refuses this name.*by policy/,
    };
    for (const host of Object.keys(expected)) site.setRoute(host, [host]);
    site.elect();
    await site.run();
    await site.run(30 * DAY_MS);
    assert.equal(site.orders.length, 1);
    for (const [host, reason] of Object.entries(expected))
      assert.match(site.problems.find((text) => text.includes(` ${host}: `)) ?? "", reason);
  });

  it("leave orders for others when namespaces ask for too many [slow]", async () => {
    await using site = new Site();
    site.failure = (host) => (host.endsWith(".net") ? new AcmeError("dns", "none") : undefined);
    const count = (domain: string) =>
      site.orders.filter(({ host }) => host.endsWith(domain)).length;
    site.setIngress("greedy", listHosts(30, "greedy.example.net"));
    site.setIngress("modest", ["a.example.com"]);
    site.elect();
    await site.run();
    assert.deepEqual([count(".net"), site.orders[1]?.host], [20, "a.example.com"]);
    const waiting = site.swarm.view.certificates.get("h29.greedy.example.net");
    assert.match(waiting?.problem ?? "", /namespace greedy has used its share/);
    assert.equal(waiting?.problemCode?.code, "acme-order-limit");

    for (const name of listHosts(8, "n")) site.setIngress(name, listHosts(20, `${name}.x.net`));
    await site.run();
    site.setRoute("operator", ["b.example.com"]);
    site.elect();
    await site.run();
    assert.deepEqual([count(".net"), count(".com")], [149, 2]);
  });

  it("limit a namespace's share of a registered domain for a week [slow]", async () => {
    await using site = new Site();
    site.setIngress("greedy", listHosts(21, "example.co.uk"));
    site.elect();
    await site.run();
    await site.run(DAY_MS);
    assert.equal(site.orders.length, 20);
    site.setIngress("modest", ["a.example.co.uk"]);
    await site.run();
    assert.equal(site.orders.length, 21);
    await site.run(6 * DAY_MS);
    assert.equal(site.orders.length, 22);
  });

  it("are replaced when the directory changes, and reported when no leader renews them", async () => {
    await using site = new Site();
    site.setRoute("a", ["a.example.com", "a.other.com"]);
    site.elect({ domains: ["example.com"], directory: "https://ca.test/" });
    await site.run();
    site.elect({ domains: ["example.com"] });
    await site.run();
    assert.deepEqual(
      site.orders.map(({ host }) => host),
      ["a.example.com", "a.example.com"],
    );
    site.elect({ email: "" });
    await site.run();
    assert.match(site.problems.join(), /will not be renewed/);
    assert.equal(site.ingress.certificates.length, 1);
    await site.run(91 * DAY_MS);
    assert.deepEqual([site.problems, site.swarm.view.certificates.size], [[], 0]);
  });

  it("are not ordered for a host with a secret, whose faults are problems", async () => {
    await using site = new Site();
    const setSecret = (pem: string): void => {
      const spec = { Name: "tls", Labels: {}, Data: Buffer.from(pem).toString("base64") };
      site.swarm.write([{ table: "secrets", seen: undefined, put: { id: "s", spec } }]);
    };
    site.setRoute("a", ["a.example.com"], { Tls: [{ Hosts: ["*.example.com"], Secret: "tls" }] });
    assert.match(site.problems.join(), /invalid warning Secret tls does not exist/);
    setSecret(SERVER_CERT);
    assert.match(site.problems.join(), /critical Replace secret tls: it must hold/);
    setSecret(SERVER_CERT + CLIENT_KEY);
    assert.match(site.problems.join(), /key does not belong/);
    const damaged = "\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
    setSecret(SERVER_CERT + damaged + SERVER_KEY);
    assert.match(site.problems.join(), /critical .* certificate or key is invalid/);
    setSecret(SERVER_CERT + SERVER_KEY);
    assert.match(
      site.problems.join(),
      /warning Replace secret tls: .* not valid for a.example.com/,
    );
    const { certificate, key } = await createSelfSigned("*.example.com", "ec");
    setSecret(certificate + key);
    const Hosts = ["*.example.com", ""];
    site.setRoute("wildcard", Hosts, { Tls: [{ Hosts, Secret: "tls" }] });
    site.elect();
    await site.run();
    assert.deepEqual([site.problems, site.orders], [[], []]);

    const { view } = site.swarm;
    const expiresAt = runAllSteps(listCertificateExpiries(view)).get("tls") ?? assert.fail();
    const listCodes = (daysLeft: number): readonly string[] => {
      const problems = runAllSteps(
        listCertificateProblems(view, expiresAt - daysLeft * 86_400_000),
      );
      return [...new Set(problems.map(({ Code, Severity }) => `${Code} ${Severity}`))];
    };
    assert.deepEqual([15, 1, 0].map(listCodes), [
      [],
      ["certificate-expiring warning"],
      ["certificate-invalid critical"],
    ]);
  });
});

describe("an ACME session", () => {
  /** Opens a session with a CA that gives the replies in order. Records each URL and payload. */
  async function open(...replies: readonly (readonly [status: number, json: object])[]) {
    const directory = { newAccount: "account", newOrder: "order", renewalInfo: "info/" };
    const script = [[200, directory] as const, [201, {}] as const, ...replies];
    const requests: string[] = [];
    const web: OutboundHttpClient = {
      async request({ url, body }) {
        const { payload = "" } = JSON.parse(String(body ?? "{}"));
        requests.push(url + Buffer.from(payload, "base64url"));
        const [status, json] = script.shift() ?? assert.fail(url);
        const retained = Buffer.from(JSON.stringify(json));
        const headers = { "replay-nonce": "n", location: "url" };
        return { status, statusText: "", headers, body: { retained, totalBytes: retained.length } };
      },
    };
    await using swarm = new FakeSwarm();
    const { signal } = new AbortController();
    const session = await openAcmeSession(
      { ...swarm.context.platform, web },
      SETTINGS,
      await createPrivateKey(),
      signal,
    );
    requests.length = 0;
    return { session, requests };
  }
  const buildProblem = (code: string) => ({
    type: `urn:ietf:params:acme:error:${code}`,
    detail: code,
  });

  it("names the certificate that an order replaces, unless the CA objects", async () => {
    const subject = { organization: "test", unit: "test", commonName: "test" };
    const { certificate } = await issueCertificate(CA, {
      subject,
      addresses: [],
      now: START,
      lifetimeMs: DAY_MS,
    });
    const { session, requests } = await open(
      [
        200,
        { suggestedWindow: { start: "2027-01-01T00:00:00Z", end: "2027-01-02T01:00:00+01:00" } },
      ],
      [400, buildProblem("badNonce")],
      [409, buildProblem("alreadyReplaced")],
      [201, {}],
    );
    assert.deepEqual(await session.getRenewalWindow(certificate), {
      start: START,
      end: START + DAY_MS,
      retryAfterMs: 0,
    });
    const [, id] = /^info\/([\w-]+\.[\w-]+)$/.exec(requests.shift() ?? "") ?? assert.fail();
    assert.equal(await session.createOrder("a.example.com", certificate), "url");
    assert.deepEqual(
      requests.map((request) => request.includes(`"replaces":"${id}"`)),
      [true, true, false],
    );
  });

  it("treats a pending order as invalid if its challenge is", async () => {
    const challenges = [{ type: "http-01", status: "invalid", error: buildProblem("dns") }];
    const { session } = await open(
      [200, { status: "pending", authorizations: ["a"] }],
      [200, { status: "pending", challenges }],
    );
    assert.deepEqual(await session.getProgress("url"), {
      status: "invalid",
      error: new AcmeError("dns", "dns"),
    });
  });
});
