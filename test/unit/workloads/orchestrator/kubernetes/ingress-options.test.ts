import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  getRouteLabels,
  readIngressAnnotations,
  toRouteSpec,
} from "../../../../../src/model/workload/index.ts";
import { RouteMatcher } from "../../../../../src/workloads/agent/network/ingress/route-matcher.ts";
import { checkLabels } from "../../../../../src/workloads/orchestrator/control/services/labels.ts";
import { translatePath } from "../../../../../src/workloads/orchestrator/kubernetes/network/ingress-paths.ts";
import { listClassWarnings } from "../../../../../src/workloads/orchestrator/kubernetes/network/known-classes.ts";
import { findPodNetwork } from "../../../../../src/workloads/orchestrator/network-policy/table.ts";
import { listKubernetesProblems } from "../../../../../src/workloads/orchestrator/overview/kubernetes.ts";
import { listRouteProblems } from "../../../../../src/workloads/orchestrator/overview/routes.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { IngressResolver } from "../../../../../src/workloads/orchestrator/routing/ingress-resolver.ts";
import { buildWorkload, KubeSwarm } from "./support.ts";

const NGINX = "nginx.ingress.kubernetes.io/";
const USERS = btoa(`ann:{SHA}${"A".repeat(27)}=\n`);

async function start(): Promise<KubeSwarm> {
  const swarm = await KubeSwarm.start();
  const ports = [
    { name: "a", port: 80 },
    { name: "b", port: 443, appProtocol: "https" },
  ];
  swarm.apply("Deployment", "web", buildWorkload("app:1", { replicas: 0 }));
  swarm.apply("Service", "web", { spec: { ports, selector: { app: "web" } } });
  await swarm.run(200);
  return swarm;
}

/** Applies an Ingress for the host NAME.test, with annotations of ingress-nginx. */
async function applyIngress(swarm: KubeSwarm, name: string, nginx = {}, spec = {}, port = 80) {
  const backend = { service: { name: "web", port: { number: port } } };
  const rules = [
    { host: `${name}.test`, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } },
  ];
  const entries = Object.entries(nginx).map(([key, value]) => [NGINX + key, value]);
  const metadata = { annotations: Object.fromEntries(entries) };
  swarm.apply("Ingress", name, { spec: { rules, ...spec } }, metadata);
  await swarm.run(200);
}

function resolve({ view }: KubeSwarm) {
  const resolver = new IngressResolver();
  for (const _ of resolver.applyView(undefined, view));
  return resolver.ingress;
}

function listProblems({ view }: KubeSwarm, list = listRouteProblems): readonly string[] {
  const steps = list(view);
  for (let step = steps.next(); ; step = steps.next())
    if (step.done) return step.value.map(({ Resource, Message }) => `${Resource}: ${Message}`);
}

const findRoute = (swarm: KubeSwarm, name: string) =>
  new RouteMatcher(resolve(swarm).routes).find(`${name}.test`, "/");
const listEvents = (swarm: KubeSwarm) =>
  swarm
    .list("Event")
    .map(({ reason, message }) => `${reason}: ${message}`)
    .join("\n");

describe("the backend of an Ingress", () => {
  it("is a problem while network policies keep the proxy from its target port", async () => {
    await using swarm = await start();
    swarm.apply("Deployment", "web", buildWorkload("app:1", { replicas: 2 }));
    await applyIngress(swarm, "a");
    await swarm.run(2_000);
    const network = findPodNetwork(swarm.view) ?? assert.fail("no pod network");
    const containers = [{ nodeId: "n1", address: "10.244.9.9/16", isNode: true }];
    const put = { ...omitStoreMetadata(network), containers };
    swarm.write([{ table: "networks", seen: undefined, put }]);
    swarm.apply("NetworkPolicy", "deny", { spec: { podSelector: {} } });
    const select = (name: string) => [
      { namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": name } } },
    ];
    for (const [rule, isBlocked] of [
      [{ from: select("ingress-nginx") }, true],
      [{ from: select("kube-system"), ports: [{ port: 81 }] }, true],
      [{ from: select("kube-system"), ports: [{ port: 80 }] }, false],
      [{ from: [{ ipBlock: { cidr: "192.0.2.0/24" } }] }, true],
      [{ from: [{ ipBlock: { cidr: "10.0.0.0/8" } }] }, false],
      [{}, false],
    ] as const) {
      swarm.apply("NetworkPolicy", "web", { spec: { podSelector: {}, ingress: [rule] } });
      const expected = isBlocked ? /NetworkPolicy deny blocks the backend web/ : /^$/;
      assert.match(listProblems(swarm).join(), expected, JSON.stringify(rule));
    }
  });

  it("reports a problem for a wildcard or regex path that is matched as plain text", async () => {
    await using swarm = await start();
    const backend = { service: { name: "web", port: { number: 80 } } };
    const paths = [{ path: "/*", pathType: "ImplementationSpecific", backend }];
    const rules = [{ host: "a.test", http: { paths } }];
    await applyIngress(swarm, "a", {}, { rules });
    assert.match(listProblems(swarm).join(), /matched literally/);
    await applyIngress(swarm, "a", { "use-regex": "true" }, { rules });
    assert.deepEqual(listProblems(swarm), []);
  });

  it("causes an event if its Service or port does not exist", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a");
    assert.doesNotMatch(listEvents(swarm), /BackendNotFound/);
    const defaultBackend = { service: { name: "typo", port: { number: 80 } } };
    await applyIngress(swarm, "b", {}, { defaultBackend }, 8080);
    assert.match(listEvents(swarm), /BackendNotFound: Service web has no port 8080/);
    assert.match(listEvents(swarm), /BackendNotFound: Service typo does not exist/);
  });
});

describe("the annotations of an Ingress", () => {
  it("become options, and keep the route closed until its password file exists", async () => {
    await using swarm = await start();
    const annotations = {
      "auth-type": "basic",
      "auth-secret": "users",
      "whitelist-source-range": "192.0.2.0/24, ::1",
      "proxy-body-size": "8m",
      "ssl-redirect": "true",
    };
    await applyIngress(swarm, "a", annotations, { tls: [{ hosts: ["a.test"] }] }, 443);
    assert.match(findRoute(swarm, "a")?.options?.Closed ?? "", /default\/users does not exist/);
    assert.match(listEvents(swarm), /RouteClosed: .*default\/users does not exist/);
    assert.deepEqual(listProblems(swarm), [
      "Ingress default/a: secret default/users does not exist",
    ]);
    swarm.apply("Secret", "users", { data: { auth: USERS } });
    await swarm.run(200);
    assert.deepEqual(findRoute(swarm, "a")?.options, {
      Allow: ["192.0.2.0/24", "::1"],
      BasicAuth: { Secret: "default/users" },
      MaxBodyBytes: 8 * 1024 * 1024,
      Protocol: "https",
      RedirectToHttps: true,
    });
    assert.equal(resolve(swarm).passwordFiles?.[0]?.users[0]?.name, "ann");
    await applyIngress(swarm, "a", { ...annotations, "auth-secret": "other/users" });
    assert.match(findRoute(swarm, "a")?.options?.Closed ?? "", /not in namespace default/);
  });

  it("redirect with ssl-redirect while another Ingress declares TLS for the host", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a", { "ssl-redirect": "true" });
    await applyIngress(swarm, "plain");
    for (const [host, expected] of [
      ["a.test", true],
      ["*.test", true],
      ["b.test", undefined],
    ] as const) {
      await applyIngress(swarm, "b", {}, { tls: [{ hosts: [host] }] });
      assert.equal(findRoute(swarm, "a")?.options?.RedirectToHttps, expected, host);
      assert.equal(findRoute(swarm, "plain")?.options, undefined);
    }
  });

  it("close the route if they restrict it in a way that the proxy cannot enforce", () => {
    const closes = (key: string, value: string) =>
      readIngressAnnotations({ [key]: value }).unenforced.length > 0;
    for (const [key, value, expected] of [
      [`${NGINX}auth-url`, "http://sso", true],
      [`${NGINX}auth-type`, "digest", true],
      [`${NGINX}auth-tls-secret`, "ca", true],
      [`${NGINX}configuration-snippet`, "deny all;", true],
      [`${NGINX}configuration-snippet`, 'more_set_headers "X-A: b; c"; # why\ngzip on;', false],
      [`${NGINX}configuration-snippet`, "add_header A b#c; deny all;", true],
      [`${NGINX}configuration-snippet`, "# it's\ndeny all; # it's", true],
      [`${NGINX}configuration-snippet`, 'proxy_set_header X-User "";', true],
      [`${NGINX}limit-rps`, "5", false],
      [`${NGINX}limit-whitelist`, "10.0.0.0/8", false],
      [`${NGINX}proxy-body-size`, "large", false],
      [`${NGINX}whitelist-source-range`, "office", true],
      ["traefik.ingress.kubernetes.io/router.middlewares", "auth@file", true],
      ["traefik.ingress.kubernetes.io/router.entrypoints", "internal", true],
      ["haproxy.org/allow-list", "10.0.0.0/8", true],
      ["traefik.ingress.kubernetes.io/router.entrypoints", "websecure", false],
      [`${NGINX}ssl-passthrough`, "false", false],
      [`${NGINX}proxy-read-timeout`, "600", false],
      ["cert-manager.io/cluster-issuer", "letsencrypt", false],
    ] as const)
      assert.equal(closes(key, value), expected, `${key}=${value}`);
  });

  it("restrict the longer segments and other cases that nginx matches", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a");
    const backend = { service: { name: "web", port: { number: 80 } } };
    const allow = { "allowlist-source-range": "::1" };
    const regex = { ...allow, "use-regex": "true" };
    for (const [name, path, pathType, annotations] of [
      ["b", "/admin", "ImplementationSpecific", allow],
      ["c", "/prefix", "Prefix", allow],
      ["d", "/regex", "Prefix", regex],
      ["e", "/api(/|$)(.*)", "ImplementationSpecific", regex],
      ["f", "/admin-help", "Prefix", {}],
      ["g", "/prefix/a", "ImplementationSpecific", { "denylist-source-range": "::2" }],
      ["h", "/dir/", "ImplementationSpecific", allow],
    ] as const) {
      const rules = [{ host: "a.test", http: { paths: [{ path, pathType, backend }] } }];
      await applyIngress(swarm, name, annotations, { rules });
    }
    const matcher = new RouteMatcher(resolve(swarm).routes);
    const restricted = ["/admin.php", "/REGEX.php", "/API", "/API/x", "/prefix/ab"];
    const open = ["/apiary", "/admin-help", "/directory"];
    assert.deepEqual(
      [...restricted, ...open].filter((path) => matcher.find("a.test", path)?.options?.Allow),
      restricted,
    );
  });

  it("restrict loosely while another Ingress of the host has regular expressions", async () => {
    await using swarm = await start();
    const backend = { service: { name: "web", port: { number: 80 } } };
    const paths = [
      { path: "/admin", pathType: "ImplementationSpecific", backend },
      { path: "/prefix", pathType: "Prefix", backend },
    ];
    const rules = [{ host: "a.test", http: { paths } }];
    await applyIngress(swarm, "b", { "allowlist-source-range": "::1" }, { rules });
    await applyIngress(swarm, "other", { "use-regex": "true" });
    const all = ["/admin.php", "/ADMIN", "/prefixes"];
    for (const usesRegex of [true, false]) {
      await applyIngress(swarm, "a", { "use-regex": String(usesRegex) });
      const matcher = new RouteMatcher(resolve(swarm).routes);
      const restricted = all.filter((path) => matcher.find("a.test", path)?.options?.Allow);
      assert.deepEqual(restricted, usesRegex ? all : ["/admin.php"]);
    }
  });

  it("enforce both spellings of the allow list", () => {
    const read = (allowlist: string) =>
      readIngressAnnotations({
        [`${NGINX}allowlist-source-range`]: allowlist,
        [`${NGINX}whitelist-source-range`]: "10.0.0.0/8,192.0.2.1",
      });
    assert.deepEqual(read("10.1.0.0/16,192.0.2.0/24").settings.Allow, ["10.1.0.0/16", "192.0.2.1"]);
    assert.match(read("::1").unenforced[0]?.reason ?? "", /no address in common/);
  });

  it("close a restricted path whose backend is not a Service", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a");
    const backend = { resource: { kind: "Bucket", name: "files" } };
    const paths = [{ path: "/files", pathType: "Prefix", backend }];
    const rules = [{ host: "a.test", http: { paths } }];
    await applyIngress(swarm, "b", { "allowlist-source-range": "::1" }, { rules });
    const matcher = new RouteMatcher(resolve(swarm).routes);
    assert.equal(matcher.find("a.test", "/files/x")?.backend, undefined);
    assert.notEqual(matcher.find("a.test", "/other")?.backend, undefined);
  });

  it("translate the usual rewrites, and close everything that a restricted pattern may match", () => {
    for (const [Path, rewriteTarget, isRestricted, expected] of [
      ["/api(/|$)(.*)", "/$2", true, "/api RewritePrefix /"],
      ["/api/(.*)", "/v1/$1", false, "/api RewritePrefix /v1/"],
      ["/?(.*)", "/$1", true, "/ RewritePrefix /"],
      ["/api", "/", false, "/api RewritePath /"],
      ["/", "/", false, "/"],
      ["/api/(.*)", "/index.php?p=$1", false, "/api Closed"],
      ["/a/[0-9]+", "/", false, "/a/[0-9]+ Closed"],
      ["/a/[0-9]+", "/", true, "/a Closed"],
      ["/a/b/?x", "/", true, "/a Closed"],
      ["/a/b|/c", "/", true, "/ Closed"],
      ["/admin(.*)", "$1", true, "/ Closed"],
    ] as const) {
      const rule = translatePath({ Path, Match: "prefix" }, { rewriteTarget }, isRestricted);
      const summary = [rule.Path, ...Object.entries(rule.Options).flat()].join(" ");
      assert.equal(summary.replace(/Closed.*/, "Closed"), expected, Path);
    }
  });
});

describe("the class of an Ingress", () => {
  it("is served only if it is built in or an IngressClass names Kvorum", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a", {}, { ingressClassName: "internal" });
    await applyIngress(swarm, "b", {}, { ingressClassName: "traefik" });
    await applyIngress(swarm, "c");
    const listHosts = () =>
      resolve(swarm)
        .routes.map(({ host }) => host)
        .sort();
    assert.deepEqual(listHosts(), ["b.test", "c.test"]);
    assert.match(listEvents(swarm), /UnknownClass: .*internal/);
    swarm.apply("IngressClass", "internal", { spec: { controller: "kvorum.io/ingress" } });
    const annotations = { "ingressclass.kubernetes.io/is-default-class": "true" };
    const spec = { controller: "traefik.io/ingress-controller" };
    swarm.apply("IngressClass", "traefik", { spec }, { annotations });
    await applyIngress(swarm, "d");
    assert.deepEqual(listHosts(), ["a.test", "c.test"]);
  });

  it("decides who writes the status", async () => {
    await using swarm = await start();
    swarm.apply("IngressClass", "other", { spec: { controller: "example.com/other" } });
    await applyIngress(swarm, "a", {}, { ingressClassName: "other" });
    const row = swarm.view.resources.get("Ingress/default/a");
    assert.ok(row?.object.kind === "Ingress");
    const status = { loadBalancer: { ingress: [{ ip: "192.0.2.1" }] } };
    const put = { id: row.id, object: { ...row.object, status } };
    swarm.write([{ table: "resources", seen: row.modifyIndex, put }]);
    await swarm.run(200);
    assert.deepEqual(swarm.list("Ingress")[0]?.status, status);
  });

  it("causes a warning if Kvorum will not serve it", async () => {
    await using swarm = await start();
    swarm.apply("IngressClass", "other", { spec: { controller: "example.com/other" } });
    for (const name of ["kvorum", "nginx", "other", "unknown"])
      await applyIngress(swarm, name, {}, { ingressClassName: name });
    const counts = swarm.list("Ingress").map((one) => listClassWarnings(swarm.view, one).length);
    assert.deepEqual(counts, [0, 0, 1, 1]);
  });

  it("withdraws a stored route whose class belongs to another controller", async () => {
    await using swarm = await start();
    await applyIngress(swarm, "a", { "limit-rps": "5" }, { ingressClassName: "nginx" });
    const [[, row = assert.fail()] = []] = swarm.view.routes.entries();
    const unmarked = { ...omitStoreMetadata(row), spec: { ...row.spec, Labels: {} } };
    swarm.write([{ table: "routes", seen: row.modifyIndex, put: unmarked }]);
    assert.equal(findRoute(swarm, "a")?.options, undefined);
    assert.ok(findRoute(swarm, "a")?.backend);
    assert.match(listProblems(swarm, listKubernetesProblems).join(), /limit-rps/);
    swarm.apply("IngressClass", "nginx", { spec: { controller: "k8s.io/ingress-nginx" } });
    await swarm.run(1_000);
    assert.equal(findRoute(swarm, "a"), undefined);
  });
});

describe("route options", () => {
  it("come from labels, and an invalid label closes the route", () => {
    const read = (labels: object) =>
      toRouteSpec("web", { "kvorum.route": ":80", ...labels })?.Rules[0]?.Options;
    assert.equal(read({}), undefined);
    assert.deepEqual(read({ "kvorum.route.basic-auth": "users", "kvorum.route.rewrite": "/" }), {
      BasicAuth: { Secret: "users" },
      RewritePrefix: "/",
    });
    assert.match(read({ "kvorum.route.allow": "" })?.Closed ?? "", /kvorum.route.allow/);
  });

  it("include the restrictions among a container's labels, and nothing else from there", () => {
    const Labels = { "kvorum.route": ":80", "kvorum.route.deny": "::2" };
    const own = {
      "kvorum.route.allow": "::1",
      "kvorum.route.deny": "::3",
      "kvorum.route.rewrite": "/",
    };
    const TaskTemplate = { ContainerSpec: { Labels: own }, ForceUpdate: 0 };
    assert.deepEqual(getRouteLabels({ Labels, TaskTemplate }), {
      ...Labels,
      "kvorum.route.allow": "::1",
    });
  });

  it("close the route if a restriction is misspelled", () => {
    const isClosed = (label: string) => {
      const TaskTemplate = { ContainerSpec: { Labels: { [label]: "x" } }, ForceUpdate: 0 };
      const labels = getRouteLabels({ Labels: { "kvorum.route": ":80" }, TaskTemplate });
      return toRouteSpec("web", labels)?.Rules[0]?.Options?.Closed !== undefined;
    };
    for (const name of ["route.basicauth", "routes.allow", "route.ipWhiteList"])
      assert(isClosed(`kvorum.${name}`), name);
    assert(!isClosed("kvorum.route.author"));
  });

  it("close an Ingress that has a restricting label as an annotation", () => {
    const { unenforced, inert } = readIngressAnnotations({
      "kvorum.route.allow": "::1",
      "kvorum.route.rewrite": "/",
    });
    assert.deepEqual(
      unenforced.map(({ key }) => key),
      ["kvorum.route.allow"],
    );
    assert.deepEqual(inert, ["kvorum.route.rewrite"]);
  });

  it("restrict or close the parent path if a restricted route has a wildcard path", () => {
    const routes = "/a/*:80 /b/c*:80 /d/e(/|$)(.*):80";
    const spec = toRouteSpec("web", { "kvorum.route": routes, "kvorum.route.allow": "::1" });
    assert.deepEqual(
      spec?.Rules.map(({ Path, Options = {} }) => `${Path} ${Object.keys(Options)}`),
      ["/a Allow", "/b Closed,ClosedCode", "/d Closed,ClosedCode"],
    );
  });
});

describe("the separator of a route label", () => {
  it("causes a warning if it joins two routes into one path", () => {
    const check = (routes: string) =>
      checkLabels(
        {
          Name: "web",
          Labels: { "kvorum.route": routes },
          TaskTemplate: { ForceUpdate: 0 },
          Mode: { Replicated: {} },
        },
        0,
      );
    assert.match(check("a.test/x:80;a.test/y:80").join(), /separate routes with commas/);
    assert.deepEqual(check("a.test/x:80,a.test/y;v=1:80"), []);
  });
});
