import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { RouteMatcher } from "../../../../../src/workloads/agent/network/ingress/route-matcher.ts";
import { listRouteProblems } from "../../../../../src/workloads/orchestrator/overview/routes.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { IngressResolver } from "../../../../../src/workloads/orchestrator/routing/ingress-resolver.ts";
import { KubeSwarm } from "./support.ts";

const backend = { service: { name: "web", port: { number: 80 } } };
const rule = (host: string, path = "/") => ({
  ...(host && { host }),
  http: { paths: [{ path, pathType: "Prefix", backend }] },
});
const tls = (...hosts: readonly string[]) => [{ hosts, secretName: "tls" }];
const toPem = (type: string): string =>
  Buffer.from(`-----BEGIN ${type}-----\nAA\n-----END ${type}-----`).toString("base64");

async function startTenants(): Promise<KubeSwarm> {
  const swarm = await KubeSwarm.start();
  for (const name of ["shop", "other"]) {
    swarm.namespace = name;
    swarm.apply("Namespace", name, {});
    swarm.apply("Service", "web", { spec: { ports: [{ port: 80 }] } });
    const data = { "tls.crt": toPem("CERTIFICATE"), "tls.key": toPem("PRIVATE KEY") };
    swarm.apply("Secret", "tls", { data });
  }
  await swarm.run(200);
  return swarm;
}

async function applyIngress(swarm: KubeSwarm, namespace: string, spec: object): Promise<void> {
  swarm.namespace = namespace;
  swarm.apply("Ingress", "web", { spec });
  await swarm.run(200);
}

function runSteps<T>(steps: Generator<void, T>): T {
  for (let step = steps.next(); ; step = steps.next()) if (step.done) return step.value;
}

function resolve({ view }: KubeSwarm) {
  const resolver = new IngressResolver();
  for (const _ of resolver.applyView(undefined, view));
  return resolver.ingress;
}

/** Returns the namespace or Swarm service that receives a request. */
function findReceiver(swarm: KubeSwarm, host: string, path = "/"): string | undefined {
  const id = new RouteMatcher(resolve(swarm).routes).find(host, path)?.backend?.id ?? "";
  return swarm.view.endpoints.get(id)?.spec.Namespace ?? swarm.view.services.get(id)?.spec.Name;
}

const listCertificates = (swarm: KubeSwarm) =>
  resolve(swarm).certificates.map(({ name, hosts }) => `${name} ${hosts.join()}`);
const listEvents = (swarm: KubeSwarm) =>
  swarm.list("Event").map(({ metadata, reason }) => `${metadata.namespace} ${reason}`);
const listConflicts = ({ view }: KubeSwarm) =>
  runSteps(listRouteProblems(view)).flatMap(({ Code, Resource, Service }) =>
    Code === "route-conflict" ? (Resource ?? Service) : [],
  );
const hasAddress = (swarm: KubeSwarm, name: string) =>
  swarm.get("Ingress", name)?.status?.loadBalancer?.ingress !== undefined;
const RESTRICTED = { annotations: { "nginx.ingress.kubernetes.io/whitelist-source-range": "::1" } };

describe("an Ingress that is not served as written", () => {
  it("gets an event, a problem and no address if an older Ingress has the same host and path", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test", "/app")] });
    swarm.apply("Ingress", "copy", { spec: { rules: [rule("shop.test", "/app/")] } });
    await swarm.run(300);
    assert.deepEqual(listEvents(swarm), ["shop RuleShadowed"]);
    assert.deepEqual(listConflicts(swarm), ["Ingress shop/copy"]);
    assert.deepEqual([hasAddress(swarm, "web"), hasAddress(swarm, "copy")], [true, false]);
    swarm.delete("Ingress", "web");
    await swarm.run(300);
    assert.deepEqual(listConflicts(swarm), []);
    assert.equal(hasAddress(swarm, "copy"), true);
  });

  for (const [canary, weight, loser] of [
    ["true", "0", "next"],
    ["true", "100", "web"],
    ["maybe", "0", "web"],
  ] as const)
    it(`shadows ${loser} if the older Ingress has canary=${canary} and weight ${weight}`, async () => {
      await using swarm = await startTenants();
      swarm.namespace = "shop";
      const annotations = {
        "nginx.ingress.kubernetes.io/canary": canary,
        "nginx.ingress.kubernetes.io/canary-weight": weight,
        "nginx.ingress.kubernetes.io/backend-protocol": "HTTPS",
      };
      const spec = { rules: [rule("shop.test")] };
      swarm.apply("Ingress", "next", { spec }, { annotations });
      await swarm.run(300);
      await applyIngress(swarm, "shop", spec);
      assert.deepEqual(listConflicts(swarm), [`Ingress shop/${loser}`]);
      const served = new RouteMatcher(resolve(swarm).routes).find("shop.test", "/");
      assert.ok(served?.backend);
      assert.deepEqual(served.options, loser === "web" ? { Protocol: "https" } : undefined);
    });

  it("yields to a newer rule with restrictions, also as a default backend", async () => {
    await using swarm = await startTenants();
    const spec = { rules: [rule("shop.test", "/app")], defaultBackend: backend };
    await applyIngress(swarm, "shop", spec);
    swarm.apply("Ingress", "copy", { spec }, RESTRICTED);
    await swarm.run(300);
    assert.deepEqual(listConflicts(swarm), ["Ingress shop/web"]);
    const matcher = new RouteMatcher(resolve(swarm).routes);
    for (const path of ["/app", "/other"])
      assert.deepEqual(matcher.find("shop.test", path)?.options?.Allow, ["::1"], path);
  });

  it("is told when a restricted pattern of another Ingress closes the whole host", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    swarm.apply("Ingress", "regex", { spec: { rules: [rule("shop.test", "/(a|b)")] } }, RESTRICTED);
    await swarm.run(300);
    const messages = swarm
      .list("Event")
      .map(({ message }) => message)
      .join("\n");
    assert.match(messages, /closes the whole host/);
    assert.match(messages, /503, because the route shop\/regex is closed/);
    assert.deepEqual(listConflicts(swarm), ["Ingress shop/web"]);
  });

  it("has a problem, and no address or certificate, for a refused host", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    swarm.namespace = "other";
    swarm.apply("Ingress", "plain", { spec: { rules: [rule("other.test")] } });
    await applyIngress(swarm, "other", { rules: [rule("*.test")], tls: tls("*.test") });
    assert.deepEqual(listConflicts(swarm), ["Ingress other/web"]);
    assert.equal(hasAddress(swarm, "web"), false);
    assert.deepEqual(listCertificates(swarm), []);
    const rules = [rule("*.test"), rule("own.test")];
    await applyIngress(swarm, "other", { rules, tls: tls("*.test") });
    assert.equal(hasAddress(swarm, "web"), true);
    assert.deepEqual(listCertificates(swarm), ["other/tls own.test"]);
  });

  it("has an event when its ACME order fails", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    const state = { isAttempting: false, failures: 1, retryAt: 0, isRefused: false, attempts: [] };
    const put = { ...state, id: "shop.test", directory: "", problem: "Timeout" };
    swarm.write([{ table: "certificates", seen: undefined, put }]);
    await swarm.run(300);
    assert.deepEqual(listEvents(swarm), ["shop CertificateNotIssued"]);
  });
});

describe("a restricted Ingress of an unknown class", () => {
  it("closes its paths below an open route of its own namespace, until it is deleted", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "other", { rules: [rule("other.test")] });
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    const resolver = new IngressResolver();
    let previous: KubeSwarm["view"] | undefined;
    const listClosed = () => {
      runSteps(resolver.applyView(previous, swarm.view));
      previous = swarm.view;
      return resolver.ingress.routes.flatMap(({ host, path, options }) =>
        options?.Closed ? host + path : [],
      );
    };
    assert.deepEqual(listClosed(), []);
    const rules = ["shop.test", "other.test", "free.test", ""].flatMap((host) => [
      rule(host),
      rule(host, "/admin"),
    ]);
    const spec = { ingressClassName: "internal", rules };
    swarm.apply("Ingress", "open", { spec });
    swarm.apply("Ingress", "admin", { spec }, RESTRICTED);
    assert.deepEqual(listClosed(), ["shop.test/admin"]);
    swarm.delete("Ingress", "admin");
    await swarm.run(200);
    assert.deepEqual(listClosed(), []);
  });
});

describe("owners of route hosts", () => {
  it("keeps a host for route labels if it is reserved on kube-system", async () => {
    await using swarm = await startTenants();
    swarm.apply("Namespace", "kube-system", {}, { annotations: { "kvorum.io/hosts": "a.test" } });
    await applyIngress(swarm, "shop", { rules: [rule("a.test", "/login")] });
    swarm.addService("blog", { Labels: { "kvorum.route": "a.test:80" } });
    await swarm.run(300);
    assert.equal(findReceiver(swarm, "a.test", "/login"), "blog");
  });

  it("gives a label its own path back from an older Ingress, unless the host is assigned", async () => {
    await using swarm = await startTenants();
    const rules = ["/app", "/%61pp/login", "/apple"].map((path) => rule("a.test", path));
    await applyIngress(swarm, "shop", { rules });
    swarm.addService("blog", { Labels: { "kvorum.route": "A.test/app:80" } });
    const listReceivers = async () => {
      await swarm.run(300);
      return ["/app", "/app/login", "/apple"].map((path) => findReceiver(swarm, "a.test", path));
    };
    assert.deepEqual(await listReceivers(), ["blog", "shop", "shop"]);
    assert(listEvents(swarm).includes("shop HostInUse"));
    swarm.apply("Namespace", "shop", {}, { annotations: { "kvorum.io/hosts": "a.test" } });
    assert.deepEqual(await listReceivers(), ["shop", "shop", "shop"]);
    swarm.apply("Namespace", "shop", {}, { annotations: { "kvorum.io/hosts": "b.test" } });
    swarm.addService("site", { Labels: { "kvorum.route": "a.test:80" } });
    assert.deepEqual(await listReceivers(), ["blog", "shop", "shop"]);
  });

  it("reports a label on the host of an Ingress, and withholds its certificate until it is assigned", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("a.test", "/api")], tls: tls("a.test") });
    swarm.addService("blog", { Labels: { "kvorum.route": "a.test:80" } });
    await swarm.run(300);
    assert.deepEqual(listConflicts(swarm), ["blog"]);
    const resolver = new IngressResolver();
    const before = swarm.view;
    runSteps(resolver.applyView(undefined, before));
    assert.equal(resolver.ingress.certificates.length, 0);
    swarm.apply("Namespace", "shop", {}, { annotations: { "kvorum.io/hosts": "a.test" } });
    runSteps(resolver.applyView(before, swarm.view));
    assert.equal(resolver.ingress.certificates.length, 1);
    assert.deepEqual(listConflicts(swarm), []);
  });

  it("withholds a namespace's wildcard certificate from an operator's host, which then needs its own", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("*.test")], tls: tls("*.test") });
    swarm.addService("blog", { Labels: { "kvorum.route": "a.test:80" } });
    const resolver = new IngressResolver();
    runSteps(resolver.applyView(undefined, swarm.view));
    const [{ hosts, except } = assert.fail()] = resolver.ingress.certificates;
    assert.deepEqual([hosts, except], [["*.test"], ["a.test"]]);
    assert.deepEqual([...resolver.hostsWithoutSecret.keys()], ["a.test"]);
  });

  it("keeps a host and its certificate from an older Ingress of another namespace until it is free", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "other", { rules: [rule("other.test")] });
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")], tls: tls("shop.test") });
    const rules = [rule("shop.test"), rule("shop.test", "/login"), rule("other.test")];
    await applyIngress(swarm, "other", { rules, tls: tls("shop.test") });
    swarm.restartControllers();
    await swarm.run(200);
    assert.equal(findReceiver(swarm, "SHOP.test", "/login"), "shop");
    assert.equal(findReceiver(swarm, "other.test"), "other");
    assert.deepEqual(listCertificates(swarm), ["shop/tls shop.test"]);
    assert.deepEqual(listEvents(swarm), ["other HostInUse"]);
    await applyIngress(swarm, "shop", { rules: [rule("new.test")] });
    assert.equal(findReceiver(swarm, "shop.test"), "other");
  });

  it("keeps the rules of a deleted namespace until its Services are gone", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test", "/admin")] });
    swarm.apply("Service", "web", {}, { finalizers: ["example.com/hold"] });
    swarm.delete("Namespace", "shop");
    await swarm.run(500);
    assert.equal(resolve(swarm).routes.length, 1);
    swarm.write([{ table: "resources", seen: undefined, delete: "Service/shop/web" }]);
    await swarm.run(500);
    assert.equal(swarm.get("Namespace", "shop"), undefined);
  });

  it("gives a host to one of two namespaces that claim it at once", async () => {
    await using swarm = await startTenants();
    swarm.apply("Ingress", "web", { spec: { rules: [rule("a.test")] } });
    await applyIngress(swarm, "shop", { rules: [rule("a.test", "/login")] });
    assert.equal(resolve(swarm).routes.length, 1);
  });

  it("refuses a name below a foreign wildcard, and a wildcard above a foreign name", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("*.a.test"), rule("www.b.test", "/app")] });
    await applyIngress(swarm, "other", { rules: [rule("www.a.test"), rule("*.b.test")] });
    assert.equal(findReceiver(swarm, "www.a.test"), "shop");
    assert.equal(findReceiver(swarm, "www.b.test", "/login"), undefined);
    assert.deepEqual(listEvents(swarm), ["other HostInUse", "other HostInUse"]);
  });

  it("keeps a host's other paths from foreign rules without a host and default backends", async () => {
    await using swarm = await startTenants();
    const fallbacks = { rules: [rule("", "/login")], defaultBackend: backend };
    await applyIngress(swarm, "other", fallbacks);
    await applyIngress(swarm, "shop", { rules: [rule("shop.test", "/app")] });
    const listReceivers = () =>
      ["/app", "/login", "/x"].map((path) => findReceiver(swarm, "shop.test", path));
    assert.deepEqual(listReceivers(), ["shop", undefined, undefined]);
    const rules = [rule("shop.test", "/app")];
    await applyIngress(swarm, "shop", { rules, defaultBackend: backend });
    assert.deepEqual(listReceivers(), ["shop", "shop", "shop"]);
    assert.equal(findReceiver(swarm, "unlisted.test"), "other");
  });

  it("serves a wildcard certificate, or one without hosts, only for its namespace's hosts", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "other", { rules: [rule("other.test")], tls: tls("*.test") });
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")], tls: tls() });
    assert.deepEqual(listCertificates(swarm), ["other/tls other.test", "shop/tls shop.test"]);
  });

  it("keeps Ingresses off the host of a route label in any letter case", async () => {
    await using swarm = await startTenants();
    swarm.addService("blog", { Labels: { "kvorum.route": "Blog.TEST:80" } });
    await applyIngress(swarm, "other", { rules: [rule("blog.test", "/login")] });
    assert.equal(findReceiver(swarm, "blog.test", "/login"), "blog");
    assert.deepEqual(listEvents(swarm), ["other HostInUse"]);
  });

  it("reserves and shares the hosts that an operator assigns", async () => {
    await using swarm = await startTenants();
    const annotations = { "kvorum.io/hosts": "a.test, Shop.test" };
    swarm.apply("Namespace", "shop", {}, { annotations });
    await applyIngress(swarm, "other", { rules: [rule("shop.test", "/api")] });
    assert.equal(findReceiver(swarm, "shop.test", "/api"), undefined);
    swarm.apply("Namespace", "other", {}, { annotations });
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    assert.equal(findReceiver(swarm, "shop.test", "/api"), "other");
    assert.equal(findReceiver(swarm, "shop.test"), "shop");
  });

  it("keeps a reserved host without rules from a foreign default backend", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "other", { rules: [rule("", "/login")], defaultBackend: backend });
    const resolver = new IngressResolver();
    const before = swarm.view;
    runSteps(resolver.applyView(undefined, before));
    swarm.apply("Namespace", "shop", {}, { annotations: { "kvorum.io/hosts": "a.test,*.a.test" } });
    swarm.apply("Namespace", "other", {}, { annotations: { "kvorum.io/hosts": "b.test" } });
    runSteps(resolver.applyView(before, swarm.view));
    assert.deepEqual(resolver.ingress, resolve(swarm));
    for (const path of ["/", "/login"]) {
      const hosts = ["a.test", "www.a.test", "b.test", "unlisted.test"];
      const receivers = hosts.map((host) => findReceiver(swarm, host, path));
      assert.deepEqual(receivers, [undefined, undefined, "other", "other"]);
    }
  });

  it("keeps serving a host that an earlier release let two namespaces share, with a warning", async () => {
    await using swarm = await startTenants();
    await applyIngress(swarm, "shop", { rules: [rule("shop.test")] });
    await applyIngress(swarm, "other", { rules: [rule("other.test", "/api")] });
    const row = swarm.view.routes.get(swarm.view.idOf("routes", "other/web") ?? "");
    assert(row !== undefined);
    const Rules = row.spec.Rules.map((each) => ({ ...each, Host: "shop.test" }));
    const put = { ...omitStoreMetadata(row), spec: { ...row.spec, Rules } };
    swarm.write([{ table: "routes", seen: undefined, put }]);
    await applyIngress(swarm, "other", { rules: [rule("shop.test", "/api")] });
    assert.equal(findReceiver(swarm, "shop.test", "/api"), "other");
    assert.deepEqual(listEvents(swarm), ["other HostShared", "shop HostShared"]);
  });
});
