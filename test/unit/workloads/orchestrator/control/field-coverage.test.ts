import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm } from "./support.ts";

type Outcome = "stored" | "warned" | "refused";
type Json = Readonly<Record<string, unknown>>;

const SECOND = 1e9;
const FILE = { Name: "f", UID: "1", GID: "2", Mode: 0o400 };
const UPDATE = {
  Parallelism: 2,
  Delay: SECOND,
  FailureAction: "continue",
  Monitor: SECOND,
  MaxFailureRatio: 0.5,
  Order: "start-first",
};

const task = (TaskTemplate: Json): Json => ({ TaskTemplate });
const container = (ContainerSpec: Json): Json => task({ ContainerSpec });
const mount = (Type: string, fields: Json): Json =>
  container({ Mounts: [{ Type, Target: "/m", ...fields }] });
const bind = (BindOptions: Json): Json => mount("bind", { Source: "/srv", BindOptions });
const each = (wrap: (fields: Json) => Json, fields: Json): Json[] =>
  Object.entries(fields).map(([name, value]) => wrap({ [name]: value }));

/**
 * Lists every field of `ServiceSpec` in Engine API 1.52, grouped by what happens when the field is
 * set.
 */
const FIELDS: Readonly<Record<Outcome, readonly Json[]>> = {
  stored: [
    ...each((fields) => fields, {
      Name: "other",
      Labels: { a: "b" },
      UpdateConfig: UPDATE,
      RollbackConfig: UPDATE,
      Networks: [{ Target: "NETWORK", Aliases: ["a"] }],
      EndpointSpec: {
        Mode: "dnsrr",
        Ports: [
          { Name: "p", Protocol: "udp", TargetPort: 1, PublishedPort: 2, PublishMode: "host" },
        ],
      },
    }),
    ...each((Mode) => ({ Mode }), {
      Replicated: { Replicas: 3 },
      Global: {},
      ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 3 },
      GlobalJob: {},
    }),
    ...each(task, {
      Resources: {
        Limits: { NanoCPUs: 1e9, MemoryBytes: 2 ** 30, Pids: 9 },
        Reservations: {
          NanoCPUs: 1e9,
          MemoryBytes: 2 ** 30,
          GenericResources: [
            { NamedResourceSpec: { Kind: "gpu", Value: "a" } },
            { DiscreteResourceSpec: { Kind: "ssd", Value: 1 } },
          ],
        },
        SwapBytes: 0,
        MemorySwappiness: 10,
      },
      RestartPolicy: { Condition: "none", Delay: SECOND, MaxAttempts: 1, Window: SECOND },
      Placement: {
        Constraints: ["node.role==worker"],
        Preferences: [{ Spread: { SpreadDescriptor: "node.labels.zone" } }],
        MaxReplicas: 1,
        Platforms: [{ Architecture: "amd64", OS: "linux" }],
      },
      Networks: [{ Target: "NETWORK", Aliases: ["a"], DriverOpts: { a: "b" } }],
      LogDriver: { Name: "local", Options: { a: "b" } },
      ForceUpdate: 1,
      Runtime: "container",
    }),
    ...each(container, {
      Image: "idle:2",
      Labels: { a: "b" },
      Command: ["a"],
      Args: ["a"],
      Hostname: "a",
      Env: ["A=b"],
      Dir: "/a",
      User: "a",
      Groups: ["a"],
      Privileges: {
        CredentialSpec: { File: "a" },
        SELinuxContext: { Disable: true, User: "u", Role: "r", Type: "t", Level: "l" },
        Seccomp: { Mode: "custom", Profile: "e30=" },
        AppArmor: { Mode: "disabled" },
        NoNewPrivileges: true,
      },
      TTY: true,
      OpenStdin: true,
      ReadOnly: true,
      StopSignal: "SIGINT",
      StopGracePeriod: SECOND,
      Healthcheck: {
        Test: ["CMD", "true"],
        Interval: SECOND,
        Timeout: SECOND,
        Retries: 1,
        StartPeriod: SECOND,
        StartInterval: SECOND,
      },
      Hosts: ["10.0.0.1 a"],
      DNSConfig: { Nameservers: ["10.0.0.1"], Search: ["a"], Options: ["ndots:1"] },
      Secrets: [{ File: FILE, SecretID: "SECRET", SecretName: "data" }],
      Configs: [
        { File: FILE, ConfigID: "CONFIG", ConfigName: "data" },
        { Runtime: {}, ConfigID: "CONFIG", ConfigName: "data" },
      ],
      OomScoreAdj: 1,
      Isolation: "process",
      Init: true,
      Sysctls: { a: "b" },
      CapabilityAdd: ["CAP_NET_RAW"],
      CapabilityDrop: ["ALL"],
      Ulimits: [{ Name: "nofile", Soft: 1, Hard: 2 }],
    }),
    ...each(bind, { Propagation: "rslave", NonRecursive: true, CreateMountpoint: true }),
    mount("volume", {
      Source: "data",
      ReadOnly: true,
      VolumeOptions: {
        NoCopy: true,
        Labels: { a: "b" },
        Subpath: "a",
        DriverConfig: { Name: "local", Options: { a: "b" } },
      },
    }),
    mount("tmpfs", { TmpfsOptions: { SizeBytes: 1, Mode: 0o700, Options: [["exec"]] } }),
  ],
  warned: [
    bind({ ReadOnlyNonRecursive: true }),
    mount("bind", { Source: "/srv", Consistency: "cached" }),
    task({ Networks: [{ Target: "NETWORK", GwPriority: 1 }] }),
    task({ PluginSpec: { name: "a" } }),
    task({ NetworkAttachmentSpec: { ContainerID: "a" } }),
  ],
  refused: [
    bind({ ReadOnlyForceRecursive: true }),
    mount("tmpfs", { TmpfsOptions: { Options: [["suid"]] } }),
    mount("image", { Source: "idle:1", ImageOptions: { Subpath: "a" } }),
    mount("cluster", { Source: "a", ClusterOptions: {} }),
  ],
};

function contains(actual: unknown, expected: unknown): boolean {
  if (typeof expected !== "object" || expected === null) return actual === expected;
  if (typeof actual !== "object" || actual === null) return false;
  return Object.entries(expected).every(([key, value]) =>
    contains(Reflect.get(actual, key), value),
  );
}

/**
 * Creates a service with the given fields and returns how the API handled them, such as `stored` or
 * `dropped`.
 */
async function findOutcome(swarm: ApiSwarm, fields: Json): Promise<Outcome | "dropped"> {
  const template = (fields["TaskTemplate"] ?? {}) as Json;
  const ContainerSpec = { Image: "idle:1", ...(template["ContainerSpec"] as Json) };
  const spec = { ...fields, TaskTemplate: { ...template, ContainerSpec } };
  const { status, body } = await swarm.request("POST /services/create", spec, { version: "1.52" });
  if (status === 400) return "refused";
  const { ID, Warnings = [] } = body as { ID: string; Warnings?: string[] };
  if (Warnings.length > 0) return "warned";
  // A field can be stored in another form than the API shows.
  const shown = (await swarm.request(`GET /services/${ID}`, undefined, { version: "1.52" })).body;
  const specs = [swarm.view.services.get(ID)?.spec, (shown as Json)["Spec"]];
  return specs.some((each) => contains(each, fields)) ? "stored" : "dropped";
}

describe("the service fields of the Engine API", () => {
  for (const [outcome, samples] of Object.entries(FIELDS))
    it(`have the outcome "${outcome}" when the coverage table lists them under that outcome`, async () => {
      await using swarm = new ApiSwarm();
      const data = { Name: "data", Data: "YQ==" };
      const network = { Name: "net", Driver: "overlay" };
      const ids: Readonly<Record<string, unknown>> = {
        NETWORK: (await swarm.requestOk("POST /networks/create", network))["Id"],
        SECRET: (await swarm.requestOk("POST /secrets/create", data))["ID"],
        CONFIG: (await swarm.requestOk("POST /configs/create", data))["ID"],
      };
      for (const sample of samples) {
        const text = JSON.stringify(sample).replace(/NETWORK|SECRET|CONFIG/g, (id) => `${ids[id]}`);
        assert.equal(await findOutcome(swarm, JSON.parse(text) as Json), outcome, text);
      }
    });
});
