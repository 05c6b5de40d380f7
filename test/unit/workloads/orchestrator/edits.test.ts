import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type {
  ContainerSpec,
  ServiceSpec,
  TaskRow,
  TaskSpec,
} from "../../../../src/model/workload/index.ts";
import { SERVICE_OPTION_LABELS } from "../../../../src/model/workload/index.ts";
import { promoteService } from "../../../../src/workloads/orchestrator/plan/index.ts";
import { classifySpecChange } from "../../../../src/workloads/orchestrator/plan/updates/spec-changes.ts";
import { FakeSwarm } from "./support/fake-swarm.ts";

const SECOND = 1e9;
const UPDATE = {
  Parallelism: 1,
  MaxFailureRatio: 0,
  Order: "stop-first",
  Monitor: SECOND,
} as const;
const MOUNTS = ["/a", "/b"].map((Target) => ({ Type: "tmpfs", Target }));
const PORT = {
  Protocol: "tcp",
  TargetPort: 80,
  PublishedPort: 8080,
  PublishMode: "ingress",
} as const;
const FILE = { Name: "f", UID: "0", GID: "0", Mode: 0o444 };
const BASE: ServiceSpec = {
  Name: "app",
  Labels: {},
  Mode: { Replicated: { Replicas: 3 } },
  TaskTemplate: {
    ForceUpdate: 0,
    ContainerSpec: { Image: "app:1", Mounts: MOUNTS },
    RestartPolicy: { Delay: 0 },
  },
  EndpointSpec: { Mode: "vip", Ports: [PORT] },
  UpdateConfig: UPDATE,
};

type Edit = (spec: ServiceSpec) => ServiceSpec;
const withTask = (spec: ServiceSpec, fields: Partial<TaskSpec>): ServiceSpec => ({
  ...spec,
  TaskTemplate: { ...spec.TaskTemplate, ...fields },
});
const withContainer = (spec: ServiceSpec, fields: ContainerSpec): ServiceSpec =>
  withTask(spec, { ContainerSpec: { ...spec.TaskTemplate.ContainerSpec, ...fields } });
const withLabel = (spec: ServiceSpec, name: string, value: string): ServiceSpec => ({
  ...spec,
  Labels: { ...spec.Labels, [name]: value },
});

/** These types cause a compile error when a field is added to a spec but not classified here. */
const CONTAINER_WORKLOAD: Required<Omit<ContainerSpec, "PullOptions">> = {
  Image: "app:2",
  Labels: { a: "" },
  Command: ["a"],
  Args: [""],
  Hostname: "a",
  Env: ["A=1"],
  Dir: "/a",
  User: "a",
  Groups: ["a"],
  Privileges: { SELinuxContext: { Disable: true } },
  Init: true,
  StopSignal: "INT",
  TTY: true,
  OpenStdin: true,
  ReadOnly: true,
  Mounts: [],
  StopGracePeriod: 0,
  Healthcheck: { Test: ["NONE"] },
  Hosts: ["10.0.0.1 a"],
  DNSConfig: { Search: ["a"] },
  Secrets: [{ SecretID: "a", SecretName: "a", File: FILE }],
  Configs: [{ ConfigID: "a", ConfigName: "a", File: FILE }],
  Isolation: "process",
  Sysctls: { a: "1" },
  CapabilityAdd: ["CAP_KILL"],
  CapabilityDrop: ["CAP_KILL"],
  Ulimits: [{ Name: "nofile", Soft: 1, Hard: 1 }],
  OomScoreAdj: 1,
  Name: "a",
  Limits: { MemoryBytes: 1 },
  PullPolicy: "always",
  Platform: "linux/arm64",
  PullSecrets: [{ Kind: "secret", Name: "a" }],
  Expansion: "none",
  EnvSources: [{ Name: "A", Field: "name" }],
  Ports: [{ Port: 80, Protocol: "tcp" }],
  Probes: {
    Liveness: {
      Tcp: { Port: 80 },
      InitialDelay: 0,
      Interval: SECOND,
      Timeout: SECOND,
      SuccessThreshold: 1,
      FailureThreshold: 1,
    },
  },
  Hooks: { PreStop: [{ Sleep: 1 }] },
  StdinOnce: true,
  RunAsNonRoot: true,
  Privileged: true,
  Devices: [{ Source: "/dev/a", Target: "/dev/a", Permissions: "r" }],
  ShmSize: 1,
  CpuShares: 2,
  CpuSet: "0",
  ExitOutput: { FallBackToLogs: true },
};
const TASK_WORKLOAD: Required<
  Omit<TaskSpec, "ContainerSpec" | "Placement" | "AdmittedTemplate" | "Gates">
> = {
  KeyAccess: { Read: ["shop/"], Write: [] },
  NetworkAttachmentSpec: { ContainerID: "a" },
  Resources: { Limits: { Pids: 1 } },
  RestartPolicy: { Condition: "none" },
  Networks: [{ Target: "a" }],
  LogDriver: { Name: "none" },
  ForceUpdate: 1,
  Runtime: "plugin",
  Namespace: "a",
  Labels: { a: "" },
  InitContainers: [{ Name: "a" }],
  Sidecars: [{ Name: "a" }],
  Volumes: [{ Name: "a", Scratch: { InMemory: true } }],
  ContainerRestart: "always",
  Instance: { Prefix: "a", Suffix: "id" },
  Domain: "a",
  VolumeGroup: 1,
  VolumeGroupChange: "always",
  PidMode: "task",
  IpcMode: "host",
  NetworkMode: "none",
  NetworkOwner: { Service: "a", Aliases: [] },
  IsGateway: true,
  ActiveDeadline: 1e9,
};
/**
 * Sample edits, by spec field, that must not replace tasks or rerun jobs. `Suspended` is excluded,
 * as are the fields that cannot be changed individually through the API.
 */
const HARMLESS: Record<
  Exclude<
    keyof ServiceSpec,
    "Name" | "Networks" | "Namespace" | "Owner" | "Identity" | "Suspended" | "ReleasedBy"
  >,
  Readonly<Record<string, Edit>>
> = {
  DependsOn: {
    "an optional dependency": (spec) => ({
      ...spec,
      DependsOn: [{ Service: "absent", Condition: "started", Optional: true }],
    }),
  },
  Labels: { "a label": (spec) => withLabel(spec, "team", "a") },
  Mode: {
    "the concurrency of a job, or nothing": (spec) => {
      const { ReplicatedJob } = spec.Mode;
      return ReplicatedJob === undefined
        ? spec
        : { ...spec, Mode: { ReplicatedJob: { ...ReplicatedJob, MaxConcurrent: 2 } } };
    },
  },
  UpdateConfig: {
    "the update settings": (spec) => ({
      ...spec,
      UpdateConfig: { ...UPDATE, ...spec.UpdateConfig, Delay: 1 },
    }),
  },
  RollbackConfig: {
    "the rollback settings": (spec) => ({ ...spec, RollbackConfig: { ...UPDATE, Parallelism: 2 } }),
  },
  EndpointSpec: {
    "the number of an ingress port": (spec) => ({
      ...spec,
      EndpointSpec: { Mode: "vip", Ports: [{ ...PORT, PublishedPort: 9090 }] },
    }),
  },
  TaskTemplate: {
    "empty fields": (spec) =>
      withTask(withContainer(spec, { DNSConfig: {}, Env: [] }), {
        Resources: { Limits: {} },
        Placement: {},
      }),
    "the order of mounts": (spec) => withContainer(spec, { Mounts: MOUNTS.toReversed() }),
    "registry credentials": (spec) => withContainer(spec, { PullOptions: { RegistryAuth: "new" } }),
    "a constraint that every node meets": (spec) =>
      withTask(spec, { Placement: { Constraints: ["node.role==worker"] } }),
  },
};

const getImage = ({ spec }: TaskRow): string => spec.ContainerSpec?.Image ?? "";
const listTaskIds = (swarm: FakeSwarm): readonly string[] => swarm.tasks("app").map(({ id }) => id);
const edit = (swarm: FakeSwarm, change: Edit): void =>
  swarm.setService("app", change(swarm.service("app").spec));
const deploy = (swarm: FakeSwarm, Image: string): void =>
  edit(swarm, (spec) => withContainer(spec, { Image }));

/** Starts `app`. Jobs complete at once, and images whose name starts with `bad` crash. */
async function start(spec: Partial<ServiceSpec> = {}): Promise<FakeSwarm> {
  const ends = (task: TaskRow, ranMs: number) => {
    if (getImage(task).startsWith("bad")) return ranMs >= 500 ? "failed" : undefined;
    return task.jobIteration === undefined ? undefined : "complete";
  };
  const swarm = new FakeSwarm({ behaviour: { ends } });
  swarm.addNode("n1");
  swarm.addService("app", { ...BASE, ...spec });
  await swarm.run(1_500);
  return swarm;
}

describe("spec change classification", () => {
  it("treats a change to any field that affects the container as a workload change", () => {
    for (const [name, value] of Object.entries(CONTAINER_WORKLOAD))
      assert.equal(
        classifySpecChange(BASE, withContainer(BASE, { [name]: value })),
        "workload",
        name,
      );
    for (const [name, value] of Object.entries(TASK_WORKLOAD))
      assert.equal(classifySpecChange(BASE, withTask(BASE, { [name]: value })), "workload", name);
    for (const port of [
      { TargetPort: 81 },
      { Protocol: "udp" },
      { PublishMode: "host" },
    ] as const) {
      assert.equal(
        classifySpecChange(BASE, { ...BASE, EndpointSpec: { Ports: [{ ...PORT, ...port }] } }),
        "workload",
      );
    }
  });
});

for (const [name, change] of Object.values(HARMLESS).flatMap((edits) => Object.entries(edits))) {
  describe(`an edit of ${name}`, () => {
    it("does not rerun a job", async () => {
      await using swarm = await start({ Mode: { ReplicatedJob: {} } });
      const ids = listTaskIds(swarm);
      edit(swarm, change);
      await swarm.run(300);
      assert.deepEqual([swarm.service("app").job?.iteration, listTaskIds(swarm)], [0, ids]);
    });

    it("leaves a paused canary update paused, and lets a promoted update complete", async () => {
      await using swarm = await start({ Labels: { [SERVICE_OPTION_LABELS.canaries]: "1" } });
      deploy(swarm, "app:2");
      await swarm.run(2_000);
      const [ids, { updateStatus }] = [listTaskIds(swarm), swarm.service("app")];
      assert.equal(updateStatus?.awaitsPromotion, true);
      edit(swarm, change);
      await swarm.run(500);
      assert.deepEqual(
        [swarm.service("app").updateStatus, listTaskIds(swarm)],
        [updateStatus, ids],
      );
      swarm.putService(promoteService(swarm.service("app"), swarm.clock.wall()));
      edit(swarm, (spec) =>
        withLabel(withTask(spec, { Placement: { MaxReplicas: 9 } }), "again", ""),
      );
      await swarm.run(3_000);
      assert.equal(swarm.service("app").updateStatus?.state, "completed");
    });
  });
}

describe("a paused canary update", () => {
  it("resumes when the canary label is removed", async () => {
    await using swarm = await start({ Labels: { [SERVICE_OPTION_LABELS.canaries]: "1" } });
    deploy(swarm, "app:2");
    await swarm.run(2_000);
    swarm.setService("app", { Labels: {} });
    await swarm.run(3_000);
    assert.deepEqual(swarm.images("app"), ["app:2", "app:2", "app:2"]);
  });
});

describe("a scheduled job", () => {
  const edits: Readonly<Record<string, Edit>> = {
    "a new label": (spec) => withLabel(spec, "team", "a"),
    "a new image": (spec) => withContainer(spec, { Image: "app:2" }),
    "more completions": (spec) => ({ ...spec, Mode: { ReplicatedJob: { TotalCompletions: 3 } } }),
    "a schedule that would have been due earlier": (spec) =>
      withLabel(spec, SERVICE_OPTION_LABELS.schedule, "3 * * * * *"),
    "a new time zone": (spec) => withLabel(spec, SERVICE_OPTION_LABELS.timeZone, "Asia/Kolkata"),
    "the removal of its schedule": (spec) => ({ ...spec, Labels: {} }),
  };
  for (const [name, change] of Object.entries(edits)) {
    for (const hasRun of [false, true]) {
      it(`is not started by ${name} ${hasRun ? "after" : "before"} its first run`, async () => {
        await using swarm = await start({
          Mode: { ReplicatedJob: {} },
          Labels: { [SERVICE_OPTION_LABELS.schedule]: "0 3 * * *" },
        });
        if (hasRun) edit(swarm, (spec) => withTask(spec, { ForceUpdate: 1 }));
        await swarm.run(2_500);
        const ids = listTaskIds(swarm);
        assert.equal(ids.length, hasRun ? 1 : 0);
        edit(swarm, change);
        await swarm.run(300);
        swarm.rollBack("app");
        await swarm.run(300);
        assert.deepEqual(listTaskIds(swarm), ids);
      });
    }
  }

  it("does not run on a node that joins between two runs", async () => {
    await using swarm = await start({
      Mode: { GlobalJob: {} },
      Labels: { [SERVICE_OPTION_LABELS.schedule]: "1 * * * * *" },
    });
    await swarm.run(500);
    swarm.addNode("n2");
    await swarm.run(500);
    assert.equal(swarm.tasks("app").length, 1);
  });
});

describe("a job without a schedule", () => {
  it("runs again with a new image", async () => {
    await using swarm = await start({ Mode: { ReplicatedJob: {} } });
    deploy(swarm, "app:2");
    await swarm.run(500);
    assert.deepEqual(swarm.tasks("app").map(getImage).sort(), ["app:1", "app:2"]);
  });

  it("completes its run when an impossible constraint is removed", async () => {
    await using swarm = await start({
      ...withTask(BASE, { Placement: { Constraints: ["node.id==none"] } }),
      Mode: { ReplicatedJob: {} },
    });
    edit(swarm, (spec) => withTask(spec, { Placement: {} }));
    await swarm.run(500);
    assert.deepEqual(
      swarm.tasks("app").map(({ jobIteration, status }) => [jobIteration, status.state]),
      [[0, "complete"]],
    );
  });
});

describe("rollback [slow]", () => {
  const GOOD = ["app:2", "app:2", "app:2"];
  const interruptions: Readonly<Record<string, (swarm: FakeSwarm) => Promise<void> | void>> = {
    "a second bad version": (swarm) => deploy(swarm, "bad:2"),
    "a label edit": (swarm) => edit(swarm, (spec) => withLabel(spec, "team", "a")),
    "a scaling request": (swarm) =>
      swarm.setService("app", { Mode: { Replicated: { Replicas: 3 } } }),
    "more bad versions than the history holds": (swarm) => {
      for (let number = 2; number < 15; number++) deploy(swarm, `bad:${number}`);
    },
  };
  for (const [name, interrupt] of Object.entries(interruptions)) {
    for (const FailureAction of ["rollback", "pause"] as const) {
      it(`restores the last healthy version ${FailureAction === "pause" ? "on request" : "automatically"} after ${name}`, async () => {
        await using swarm = await start({
          UpdateConfig: { ...UPDATE, FailureAction },
          RollbackConfig: UPDATE,
        });
        deploy(swarm, "app:2");
        await swarm.run(3_000);
        deploy(swarm, "bad:1");
        await swarm.run(400);
        await interrupt(swarm);
        await swarm.run(2_000);
        if (FailureAction === "pause") swarm.rollBack("app");
        await swarm.run(2_500);
        assert.deepEqual(
          [swarm.images("app"), swarm.service("app").updateStatus?.state],
          [GOOD, "rollback_completed"],
        );
        assert(swarm.service("app").versions.length <= 10);
      });
    }
  }

  for (const FailureAction of ["rollback", "pause"] as const) {
    const trigger = FailureAction === "pause" ? "on request" : "automatically";
    const failUpdate = async (swarm: FakeSwarm): Promise<void> => {
      const UpdateConfig = { ...UPDATE, Delay: SECOND, FailureAction };
      edit(swarm, (spec) =>
        withContainer(withTask({ ...spec, UpdateConfig }, { Placement: {} }), { Image: "bad:1" }),
      );
      await swarm.run(2_000);
      if (FailureAction === "pause") swarm.rollBack("app");
    };

    it(`returns ${trigger} to a version that was superseded early and has served since`, async () => {
      await using swarm = await start({ UpdateConfig: { ...UPDATE, Parallelism: 0 } });
      deploy(swarm, "app:2");
      await swarm.run(700);
      assert.deepEqual(
        [swarm.images("app"), swarm.service("app").updateStatus?.state],
        [GOOD, "updating"],
      );
      await failUpdate(swarm);
      assert.equal(swarm.service("app").spec.TaskTemplate.ContainerSpec?.Image, "app:2");
    });

    it(`does not return ${trigger} to a version whose tasks could not be placed`, async () => {
      await using swarm = await start({ UpdateConfig: UPDATE, RollbackConfig: UPDATE });
      deploy(swarm, "app:2");
      await swarm.run(3_000);
      edit(swarm, (spec) => withTask(spec, { Placement: { Constraints: ["node.id==none"] } }));
      await swarm.run(700);
      await failUpdate(swarm);
      await swarm.run(2_500);
      assert.deepEqual(swarm.service("app").spec.TaskTemplate.Placement?.Constraints ?? [], []);
      assert.deepEqual(swarm.images("app"), GOOD);
    });
  }

  it("skips a version whose update completed despite failures", async () => {
    await using swarm = await start({
      UpdateConfig: { ...UPDATE, FailureAction: "continue", Parallelism: 0 },
    });
    deploy(swarm, "bad:1");
    await swarm.run(4_000);
    deploy(swarm, "bad:2");
    swarm.rollBack("app");
    assert.equal(swarm.service("app").spec.TaskTemplate.ContainerSpec?.Image, "app:1");
  });
});
