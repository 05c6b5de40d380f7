import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KvorumError } from "../../../../../src/lib/util/errors.ts";
import {
  applyRequestSchema,
  unwrapControlResult,
} from "../../../../../src/model/workload/index.ts";
import { readNamespace } from "../../../../../src/server/workloads/endpoints/namespace.ts";
import { handleControlRequest } from "../../../../../src/workloads/orchestrator/control/index.ts";
import { findByName } from "../../../../../src/workloads/orchestrator/control/references.ts";
import { omitStoreMetadata } from "../../../../../src/workloads/orchestrator/plan/index.ts";
import { ApiSwarm } from "./support.ts";

const OWNER = { FrontEnd: "compose", Kind: "project", Name: "shop" };
const DATA = Buffer.from("hunter2").toString("base64");
const FILE = { Name: "password", UID: "0", GID: "0", Mode: 0o400 };

function service(Name: string, container: object = {}, task: object = {}, more: object = {}) {
  const ContainerSpec = { Image: "idle:1", ...container };
  const Mode = { Replicated: { Replicas: 0 } };
  return { Name, Mode, TaskTemplate: { ContainerSpec, ...task }, ...more };
}

const PROJECT = {
  networks: [{ Name: "back" }],
  secrets: [{ Name: "password", Data: DATA }],
  volumes: [{ Name: "data" }],
  services: [
    service(
      "web",
      {
        Secrets: [{ SecretName: "password", File: FILE }],
        Mounts: [{ Type: "task", Source: "data", Target: "/data" }],
        PullOptions: { RegistryAuth: "credentials" },
        ShmSize: 1024,
        TTY: false,
      },
      { Networks: [{ Target: "back" }], Volumes: [{ Name: "data", Persistent: { Name: "data" } }] },
      {
        DependsOn: [{ Service: "db", Condition: "ready" }],
        EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080, HostIp: "127.0.0.1" }] },
      },
    ),
    service("db"),
  ],
};

/** Applies a request as the project `shop`, and returns one line per object. */
async function apply(swarm: ApiSwarm, request: object, checkHost?: () => void): Promise<string[]> {
  const decoded = applyRequestSchema({ namespace: "shop", owner: OWNER, ...request }, "request");
  const { objects } = unwrapControlResult(
    await handleControlRequest(swarm.context, "Workload.Apply", { apply: decoded }, checkHost),
  );
  return objects.map(({ action, name }) => `${action} ${name}`);
}

async function createSwarm(): Promise<ApiSwarm> {
  const swarm = new ApiSwarm();
  await swarm.requestOk("POST /networks/create", { Name: "in", Driver: "overlay", Ingress: true });
  return swarm;
}

function getService(swarm: ApiSwarm, name: string) {
  const row = findByName(swarm.view, "service", name);
  assert.ok(row !== undefined);
  return row;
}

describe("Workload.Apply", () => {
  const names = ["back", "password", "data", "web", "db"];

  it("writes nothing in a dry run, then creates objects that refer to each other by name", async () => {
    await using swarm = await createSwarm();
    const plan = await apply(swarm, { ...PROJECT, dryRun: true });
    assert.deepEqual(
      plan,
      names.map((name) => `create ${name}`),
    );
    assert.equal(swarm.view.services.size + swarm.view.secrets.size, 0);
    assert.deepEqual(await apply(swarm, PROJECT), plan);
    const { spec } = getService(swarm, "web");
    assert.deepEqual(spec.Owner, OWNER);
    assert.equal(spec.TaskTemplate.Networks?.[0]?.Target, swarm.view.idOf("networks", "back"));
  });

  it("warns both projects of an alias once a service can see it in each", async () => {
    await using swarm = await createSwarm();
    await swarm.requestOk("POST /networks/create", { Name: "web", Driver: "overlay" });
    const deploy = async (project: string, members: Record<string, string[]>): Promise<string> => {
      const Labels = { "com.docker.stack.namespace": project };
      const services = Object.entries(members).map(([name, targets]) => {
        const Networks = targets.map((Target) => ({ Target, Aliases: [name] }));
        return service(`${project}_${name}`, {}, { Networks }, { Labels });
      });
      const request = applyRequestSchema({ networks: [{ Name: project }], services }, "request");
      const { objects } = unwrapControlResult(
        await handleControlRequest(swarm.context, "Workload.Apply", { apply: request }),
      );
      return objects.flatMap(({ warnings }) => warnings).join();
    };
    assert.equal(await deploy("wiki", { db: ["web"] }), "");
    assert.equal(await deploy("live", { app: ["live"], db: ["live"] }), "");
    const warning = await deploy("live", { app: ["live", "web"], db: ["live"] });
    assert.match(
      warning,
      /^the name db is ambiguous, because service wiki_db has it on network web/,
    );
    assert.match(await deploy("wiki", { db: ["web"] }), /live_db has it on network live/);
  });

  it("writes nothing when the specs are unchanged", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, PROJECT);
    const before = getService(swarm, "web").changedOn;
    assert.deepEqual(
      await apply(swarm, PROJECT),
      names.map((name) => `unchanged ${name}`),
    );
    assert.equal(getService(swarm, "web").changedOn, before);
  });

  it("writes nothing and names the object when one spec is invalid", async () => {
    await using swarm = await createSwarm();
    const services = [...PROJECT.services, service("bad", { CpuSet: "many" })];
    await assert.rejects(apply(swarm, { ...PROJECT, services }), {
      failure: {
        code: "invalid-spec",
        message: 'invalid CpuSet "many": expected CPU numbers, such as 0-3 or 0,2',
        object: { kind: "service", name: "bad" },
      },
    });
    assert.equal(swarm.view.services.size + swarm.view.secrets.size + swarm.view.volumes.size, 0);
  });

  const timing = {
    InitialDelay: 0,
    Interval: 1,
    Timeout: 1,
    SuccessThreshold: 1,
    FailureThreshold: 1,
  };
  for (const [spec, message] of [
    [service("a", { Privilegd: true }), /Privilegd is not a known field/],
    [service("a", { Probes: { Readiness: timing } }), /exactly one action/],
    [service("a", { Probes: { Liveness: { ...timing, Tcp: { Port: "x" } } } }), /unknown port/],
    [service("a", {}, { Sidecars: [{ Image: "idle:1" }] }), /needs a name/],
    [
      service("a", { Mounts: [{ Type: "task", Source: "x", Target: "/x" }] }),
      /unknown task volume/,
    ],
    [service("a", {}, { Volumes: [{ Name: "x", Persistent: { Name: "x" } }] }), /volume not found/],
    [service("a", {}, {}, { DependsOn: [{ Service: "a", Condition: "ready" }] }), /cycle: a -> a/],
  ] as const)
    it(`rejects a spec with the message ${message}`, async () => {
      await using swarm = await createSwarm();
      await assert.rejects(apply(swarm, { services: [spec] }), { message });
    });

  it("shows the node of a project's volume in the details of its service", async () => {
    await using swarm = await createSwarm();
    swarm.addNode("n1");
    const Mounts = [{ Type: "volume", Source: "data", Target: "/data" }];
    const Volumes = [{ Name: "volume-0", Persistent: { Name: "data" } }];
    await apply(swarm, {
      volumes: [{ Name: "data" }],
      services: [service("a", { Mounts }, { Volumes }, { Mode: { Replicated: { Replicas: 1 } } })],
    });
    await swarm.run(1_000);
    const details = await swarm.requestOk("GET /services/a/details");
    assert.deepEqual(details["Volumes"], [{ ...Mounts[0], ReadOnly: false, Nodes: ["n1"] }]);
  });

  it("replaces a service whose mode changes", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, { services: [service("a")] });
    const job = service("a", {}, {}, { Mode: { GlobalJob: {} } });
    assert.deepEqual(await apply(swarm, { services: [job] }), ["replace a"]);
    assert.deepEqual(getService(swarm, "a").spec.Mode, { GlobalJob: {} });
  });

  it("lets two services exchange their ports", async () => {
    await using swarm = await createSwarm();
    const publish = (name: string, PublishedPort: number) =>
      service(name, {}, {}, { EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort }] } });
    await apply(swarm, { services: [publish("a", 81), publish("b", 82)] });
    await apply(swarm, { services: [publish("a", 82), publish("b", 81)] });
    await assert.rejects(apply(swarm, { services: [publish("c", 81)] }), /already in use/);
  });

  it("removes an object only if the services that use it are removed too", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, PROJECT);
    const secret = { kind: "secret", name: "password" };
    await assert.rejects(
      apply(swarm, { remove: [secret] }),
      /in use by the following service: web/,
    );
    assert.deepEqual(await apply(swarm, { remove: [{ ...secret, ifUnused: true }] }), [
      "unchanged password",
    ]);
    const remove = [secret, { kind: "service", name: "web" }];
    assert.deepEqual(await apply(swarm, { remove }), ["remove web", "remove password"]);
  });

  it("rejects network mode none if the service needs networking, and accepts it otherwise", async () => {
    await using swarm = await createSwarm();
    const none = { NetworkMode: "none" };
    const hook = { Hooks: { PreStop: [{ Tcp: { Port: 80 } }] } };
    for (const spec of [
      service("a", {}, { ...none, Networks: [{ Target: "back" }] }),
      service("a", {}, none, { EndpointSpec: { Ports: [{ TargetPort: 80 }] } }),
      service("a", hook, none),
      service("a", { Image: "process", Command: ["true"] }, none),
    ]) {
      const request = { networks: PROJECT.networks, services: [spec] };
      await assert.rejects(apply(swarm, request), /network.mode:? "?none/);
    }
    assert.deepEqual(await apply(swarm, { services: [service("a", {}, none)] }), ["create a"]);
  });

  it("requires the host ACL rule whenever any container requests a host privilege", async () => {
    await using swarm = await createSwarm();
    const deny = (): void => {
      throw new KvorumError("permission-denied", "Permission denied");
    };
    const binds = [{ Name: "b", Image: "idle:1", Mounts: [{ Source: "/srv", Target: "/srv" }] }];
    for (const spec of [
      service("a", { Privileged: true }),
      service("a", { Devices: [{ Source: "/dev/null", Target: "/dev/x", Permissions: "r" }] }),
      service("a", { Privileges: { Seccomp: { Mode: "unconfined" } } }),
      service("a", { Privileges: { AppArmor: { Mode: "disabled" } } }),
      service("a", { Privileges: { AppArmor: { Mode: "default", Profile: "any" } } }),
      service("a", {}, { PidMode: "host" }),
      service("a", {}, { IpcMode: "host" }),
      service("a", { Name: "a" }, { Sidecars: binds }),
      service("a", { Name: "a" }, { InitContainers: binds }),
    ])
      await assert.rejects(apply(swarm, { services: [spec] }, deny), { code: "permission-denied" });
    await apply(swarm, PROJECT, deny);
  });

  it("lists a namespace without secret values and registry credentials", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, PROJECT);
    await apply(swarm, { namespace: "other", services: [service("other")] });
    const { value } = readNamespace(swarm.store, "shop");
    assert.deepEqual(value.services.map(({ spec }) => spec.Name).sort(), ["db", "web"]);
    assert.equal(value.secrets.length, 1);
    assert.doesNotMatch(JSON.stringify(value), new RegExp(`credentials|${DATA}`));
  });
});

describe("Docker API access to objects created through Compose or Kubernetes", () => {
  it("hides fields that Docker does not support, and preserves them across an update", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, PROJECT);
    const before = getService(swarm, "web").spec;
    const shown = await swarm.requestOk("GET /services/web");
    const secrets = await swarm.requestOk("GET /secrets");
    assert.doesNotMatch(
      JSON.stringify([shown, secrets]),
      /Owner|Namespace|DependsOn|HostIp|ShmSize|"task"/,
    );
    const Mode = { Replicated: { Replicas: 2 } };
    const body = Object.assign({}, shown["Spec"], { Mode });
    await swarm.requestOk(`POST /services/web/update?version=${shown["Version"]?.["Index"]}`, body);
    assert.deepEqual(getService(swarm, "web").spec, { ...before, Mode });
  });

  it("refuses to change a Kubernetes service, and names its owner", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, { services: [service("a")] });
    const row = omitStoreMetadata(getService(swarm, "a"));
    const Owner = { FrontEnd: "kubernetes", Kind: "Deployment", Name: "api" } as const;
    const put = { ...row, spec: { ...row.spec, Owner } };
    await swarm.context.write([{ table: "services", seen: undefined, put }], { atomic: true });
    const message = /managed by Kubernetes Deployment api in namespace shop/;
    assert.match(await swarm.requestError("DELETE /services/a"), message);
    assert.match(
      await swarm.requestError("POST /services/a/update?version=1", service("a")),
      message,
    );
    await assert.rejects(apply(swarm, { services: [service("a")] }), message);
    await assert.rejects(apply(swarm, { remove: [{ kind: "service", name: "a" }] }), message);
  });

  it("hides a key-value secret from Docker clients and from projects that do not own the secret", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, { secrets: [{ Name: "keys", Entries: { a: DATA } }] });
    assert.deepEqual(await swarm.requestOk("GET /secrets"), []);
    assert.equal(await swarm.requestError("GET /secrets/keys"), "404 secret keys not found");
    const services = [
      service("a", { EnvSources: [{ Name: "", Data: { Kind: "secret", Name: "keys" } }] }),
    ];
    await assert.rejects(
      apply(swarm, { owner: { ...OWNER, Name: "other" }, services }),
      /secret not found/,
    );
    assert.deepEqual(await apply(swarm, { services }), ["create a"]);
  });
});

it("lets services publish one port only on different addresses", async () => {
  await using swarm = await createSwarm();
  const publish = (...addresses: readonly string[]) =>
    apply(swarm, {
      services: addresses.map((HostIp, at) =>
        service(
          `dns${at}`,
          {},
          {},
          { EndpointSpec: { Ports: [{ TargetPort: 53, PublishedPort: 53, HostIp }] } },
        ),
      ),
    });
  for (const other of ["10.0.0.1", "0.0.0.0"]) {
    await assert.rejects(publish("10.0.0.1", other), /already in use/);
    await assert.rejects(publish(other, "10.0.0.1"), /already in use/);
  }
  assert.equal((await publish("10.0.0.1", "10.0.0.2")).length, 2);
});

describe("a request with expected versions", () => {
  it("changes nothing if a service has been changed or removed since then", async () => {
    await using swarm = await createSwarm();
    await apply(swarm, { services: [service("db")] });
    const { id, modifyIndex: version } = getService(swarm, "db");
    const edit = (Image: string): Promise<string[]> =>
      apply(swarm, { services: [service("db", { Image })], expectedVersions: [{ id, version }] });
    assert.deepEqual(await edit("idle:2"), ["update db"]);
    await assert.rejects(edit("idle:3"), /out of sequence/);
    assert.equal(getService(swarm, "db").spec.TaskTemplate.ContainerSpec?.Image, "idle:2");
    await apply(swarm, { remove: [{ kind: "service", name: "db" }] });
    await assert.rejects(edit("idle:3"), /out of sequence/);
  });
});
