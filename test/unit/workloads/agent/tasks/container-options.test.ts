import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ContainerSpec, NodeDescription } from "../../../../../src/model/workload/index.ts";
import { buildContainerConfig } from "../../../../../src/workloads/agent/tasks/docker/container.ts";
import { chooseNameServers } from "../../../../../src/workloads/agent/tasks/docker/name-servers.ts";
import { listRegistryAuths } from "../../../../../src/workloads/agent/tasks/docker/registry-auth.ts";
import {
  capCpuLimit,
  checkSecurityOptionsSupported,
  resolveUser,
} from "../../../../../src/workloads/agent/tasks/docker/security-options.ts";
import {
  expandProbe,
  expandTaskSpec,
} from "../../../../../src/workloads/agent/tasks/expand-spec.ts";
import { getTaskFields } from "../../../../../src/workloads/agent/tasks/task-data.ts";
import { task } from "./servers.ts";
import { dataRow, supervisedTask } from "./supervised.ts";

const NOTHING = { secrets: [], configs: [], networks: [] };

describe("the engine's container settings", () => {
  it("include the restrictions, swap and host addresses of a single container", () => {
    const spec: ContainerSpec = {
      OomScoreAdj: 500,
      Devices: [{ Source: "/dev/a", Target: "/dev/b", Permissions: "r" }],
      Privileges: {
        NoNewPrivileges: true,
        Seccomp: { Mode: "custom", Profile: btoa("{}") },
        AppArmor: { Mode: "disabled" },
      },
    };
    const row = supervisedTask(
      { PidMode: "host", Resources: { Limits: { MemoryBytes: 100 }, SwapBytes: 20 } },
      {
        ports: [
          { TargetPort: 80, PublishedPort: 8080, PublishMode: "host", HostIp: "127.0.0.1" },
          { TargetPort: 81, PublishedPort: 8081, PublishMode: "ingress", HostIp: "127.0.0.1" },
        ],
      },
    );
    const attachments = { mode: undefined, endpoints: [], nameServers: undefined };
    const { HostConfig } = buildContainerConfig(
      { task: row, assigned: NOTHING },
      { spec, mounts: { Mounts: [] }, attachments },
    );
    assert.deepEqual(HostConfig, {
      Devices: [{ PathOnHost: "/dev/a", PathInContainer: "/dev/b", CgroupPermissions: "r" }],
      SecurityOpt: ["seccomp={}", "apparmor=unconfined", "no-new-privileges"],
      Memory: 100,
      MemorySwap: 120,
      OomScoreAdj: 500,
      PidMode: "host",
      PortBindings: {
        "80/tcp": [{ HostIp: "127.0.0.1", HostPort: "8080" }],
        "81/tcp": [{ HostIp: "", HostPort: "" }],
      },
      Ulimits: [],
      Mounts: [],
    });
  });

  it("apply network mode none and the AppArmor profile from the spec", () => {
    const spec: ContainerSpec = { Privileges: { AppArmor: { Mode: "default", Profile: "web" } } };
    const row = supervisedTask({ NetworkMode: "none", ContainerSpec: spec });
    const attachments = { mode: undefined, endpoints: [], nameServers: undefined };
    const config = buildContainerConfig(
      { task: row, assigned: NOTHING },
      { spec, mounts: { Mounts: [] }, attachments },
    );
    assert.match(JSON.stringify(config), /"SecurityOpt":\["apparmor=web"\].*"NetworkMode":"none"/);
    assert.throws(() => checkSecurityOptionsSupported(row.spec, {}), /does not support AppArmor/);
  });

  it("are rejected if the engine would ignore a restriction of any container", () => {
    const { spec } = supervisedTask({
      Resources: { SwapBytes: 0 },
      Sidecars: [{ Privileges: { Seccomp: { Mode: "default" } } }],
    });
    checkSecurityOptionsSupported(spec, {
      SecurityOptions: ["name=seccomp,profile=builtin"],
      SwapLimit: true,
    });
    assert.throws(
      () => checkSecurityOptionsSupported(spec, { SecurityOptions: [], SwapLimit: false }),
      /does not support a default seccomp profile or swap limits/,
    );
  });

  it("lower a CPU limit only if it exceeds the node's capacity", () => {
    const node = { Resources: { NanoCPUs: 2e9 } } as NodeDescription;
    const cap = (NanoCPUs: number) => capCpuLimit({ Limits: { NanoCPUs, Pids: 9 } }, node).Limits;
    assert.deepEqual(cap(8e9), { NanoCPUs: 2e9, Pids: 9 });
    assert.deepEqual(cap(1e9), { NanoCPUs: 1e9, Pids: 9 });
  });

  it("accept only a numeric user other than root with RunAsNonRoot", () => {
    const resolve = (User: string, imageUser = "") =>
      resolveUser({ User, RunAsNonRoot: true }, imageUser);
    assert.deepEqual(
      [resolve("", "10"), resolve("7:0"), resolve(":5", "10:10")],
      ["10", "7:0", "10:5"],
    );
    for (const user of ["", "0", "00:5", ":5", "root", "www"])
      assert.throws(() => resolve(user), /must not run as root/, user);
  });
});

describe("pull secrets", () => {
  const auths = {
    "https://index.docker.io/v1/": { auth: btoa("hub:a:b") },
    "registry.invalid": { username: "host" },
    "registry.invalid/team": { username: "team" },
    "*.mirror.invalid": { username: "mirror" },
  };
  const secrets = [dataRow("login", { ".dockerconfigjson": JSON.stringify({ auths }) })];
  const PullSecrets = [
    { Kind: "secret", Name: "absent" },
    { Kind: "secret", Name: "login" },
  ] as const;
  const cases = [
    ["busybox", "hub"],
    ["registry.invalid/team/app:1", "team"],
    ["registry.invalid/teammate/app", "host"],
    ["eu.mirror.invalid/app", "mirror"],
    ["registry.invalid:5000/app", undefined],
    ["registry.invalid.example/app", undefined],
  ] as const;
  for (const [Image, username] of cases) {
    it(`select ${username ?? "no"} credentials for ${Image}`, () => {
      const [auth = ""] = listRegistryAuths(
        { task: task({}), assigned: { ...NOTHING, secrets } },
        { Image, PullSecrets },
      );
      const credentials = JSON.parse(Buffer.from(auth, "base64url").toString() || "{}");
      assert.equal(credentials.username, username);
    });
  }
});

describe("variable expansion", () => {
  const node = {
    Hostname: "n",
    Platform: { Architecture: "", OS: "" },
    Resources: { MemoryBytes: 2500 },
  } as NodeDescription;
  const assign = (spec: ContainerSpec) => {
    const row = task(spec);
    const sandbox = { id: "", address: "", ports: [] };
    const fields = getTaskFields(row, sandbox, { name: "n", address: "192.0.2.1" });
    const run = { name: "main", number: 0, spec, sandbox, fields };
    const configs = [dataRow("c", { key: "$(A)" })];
    return { task: row, assigned: { ...NOTHING, configs }, run };
  };
  const expand = (spec: ContainerSpec): ContainerSpec => expandTaskSpec(assign(spec), node).spec;

  it("replaces the dots in a pod's host name unless it ends in a random suffix", () => {
    const getHostname = (Prefix: string, Suffix: "id" | "ordinal" | "none") => {
      const networks = [{ networkId: "pods", addresses: [], aliases: [] }];
      const row = supervisedTask({ Instance: { Prefix, Suffix } }, { id: "1234567", networks });
      return expandTaskSpec({ task: row, assigned: NOTHING }, node).spec.Hostname;
    };
    assert.equal(getHostname("db.shop.svc.cluster.local", "none"), "db-shop-svc-cluster-local");
    assert.equal(getHostname("db.shop", "ordinal"), "db-shop-0");
    assert.equal(getHostname("web.v1", "id"), "web.v1-1234567");
    const long = "a".repeat(58);
    assert.equal(getHostname(`${long}.test`, "id"), `${long}-test`);
  });

  const withVariables: ContainerSpec = {
    Expansion: "variables",
    EnvSources: [
      { Name: "NODE", Field: "node-name" },
      { Name: "DIR", Value: "logs-$(NODE)" },
      { Name: "EMPTY", Value: "" },
      { Name: "UP", Value: ".." },
      { Name: "DATA", Data: { Kind: "config", Name: "c" }, Key: "key" },
      { Name: "DERIVED", Value: "x$(DATA)" },
    ],
  };

  it("expands subpaths and the sources of bind mounts", () => {
    const { Mounts } = expand({
      ...withVariables,
      Mounts: [
        { Type: "task", Source: "v", VolumeOptions: { Subpath: "$(DIR)/$$(DIR)" } },
        { Type: "bind", Source: "/srv/$(NODE)" },
      ],
    });
    assert.deepEqual(Mounts, [
      { Type: "task", Source: "v", VolumeOptions: { Subpath: "logs-n/$(DIR)" } },
      { Type: "bind", Source: "/srv/n" },
    ]);
  });

  it("ends a reference at the first closing parenthesis", () => {
    const unchanged = ["$(cat $(NODE))", "$(( $$ + 1 ))", "$(".repeat(100_000)];
    const { Args } = expand({ ...withVariables, Args: [...unchanged, "$(NODE) $( $$"] });
    assert.deepEqual(Args, [...unchanged, "n $( $"]);
  });

  it("rejects a mount path with an undefined or mutable variable, or with .. after expansion", () => {
    for (const name of ["UNKNOWN", "EMPTY", "DATA", "DERIVED", "UP"]) {
      const Mounts = [{ Type: "bind", Source: `/srv/$(${name})` }];
      assert.throws(() => expand({ ...withVariables, Mounts }), /the path \/srv\//, name);
    }
  });

  it("expands $(NAME) in a probe command only if Expansion is variables", () => {
    const probe = { kind: "exec", command: ["$(DIR)", "$(date)", "$(DATA)"] } as const;
    const expanded = expandProbe(probe, assign(withVariables));
    assert.deepEqual(expanded, { kind: "exec", command: ["logs-n", "$(date)", "$(DATA)"] });
    assert.equal(expandProbe(probe, assign({ ...withVariables, Expansion: "none" })), probe);
  });

  it("sets a NodeResource variable to the node's capacity, if the node reports it", () => {
    const { Env } = expand({
      EnvSources: [
        { Name: "A", Value: "0", NodeResource: { Name: "MemoryBytes", Divisor: 1000 } },
        { Name: "B", Value: "0", NodeResource: { Name: "NanoCPUs", Divisor: 1 } },
      ],
    });
    assert.deepEqual(Env, ["A=3", "B=0"]);
  });

  it("does not expand Go templates or values that come from configs", () => {
    const { Env } = expand({
      Expansion: "variables",
      Env: ["A={{.Task.ID}}", "B=old"],
      EnvSources: [
        { Name: "B", Data: { Kind: "config", Name: "c" }, Key: "key" },
        { Name: "C", Value: "$(A) $(D)" },
        { Name: "D", Field: "address" },
      ],
    });
    assert.deepEqual(Env, ["A={{.Task.ID}}", "B=$(A)", "C={{.Task.ID}} $(D)", "D=192.0.2.1"]);
  });

  it("rejects a config that is imported too many times", () => {
    const importConfig = (length: number, entries: Record<string, string>) => {
      const Data = { Kind: "config", Name: "c" } as const;
      const EnvSources = Array.from({ length }, (_, index) => ({ Name: `P${index}_`, Data }));
      const assigned = { ...NOTHING, configs: [dataRow("c", entries)] };
      return expandTaskSpec({ ...assign({ EnvSources }), assigned }, node).spec.Env;
    };
    const many = Object.fromEntries(Array.from({ length: 1000 }, (_, index) => [index, ""]));
    assert.equal(importConfig(5, many)?.length, 5000);
    assert.throws(() => importConfig(51, many), /more than 50000 environment variables/);
    assert.throws(() => importConfig(70, { key: "x".repeat(100_000) }), /exceed 6 MiB/);
  });

  it("limits the total that references expand to", () => {
    const base = { Expansion: "variables", Env: [`A=${"x".repeat(100_000)}`] } as const;
    const command = Array.from({ length: 70 }, () => "$(A)");
    const specs: ContainerSpec[] = [
      { Args: command },
      { EnvSources: command.map((Value, index) => ({ Name: `B${index}`, Value })) },
      { Mounts: command.map((Source) => ({ Type: "bind", Source })) },
    ];
    for (const spec of specs) assert.throws(() => expand({ ...base, ...spec }), /exceed 6 MiB/);
    assert.throws(() => expandProbe({ kind: "exec", command }, assign(base)), /exceed 6 MiB/);
  });

  it("rejects values that grow exponentially", () => {
    const EnvSources = Array.from({ length: 40 }, () => ({ Name: "A", Value: "$(A)$(A)" }));
    assert.throws(() => expand({ Expansion: "variables", EnvSources }), /exceeds \d+ characters/);
  });
});

it("a task's name servers replace the node's, but a pod's follow them", () => {
  const choose = (Search: readonly string[]) =>
    chooseNameServers(["10.244.0.1"], ["192.0.2.1", "192.0.2.2"], {
      Nameservers: ["192.0.2.9"],
      Search,
    });
  assert.deepEqual(choose([]), ["10.244.0.1", "192.0.2.9"]);
  assert.deepEqual(choose(["cluster.local"]), ["10.244.0.1", "192.0.2.1", "192.0.2.9"]);
});
