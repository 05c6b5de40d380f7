import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Answer, ApiSwarm, smallest } from "./support.ts";

describe("services of Docker's API", () => {
  it("are given back as the cluster keeps them: defaults in, what is empty left out", async () => {
    await using swarm = new ApiSwarm();
    const { ID } = await swarm.got("POST /services/create", { name: "web", tasktemplate: { containerspec: { image: "idle:1", tty: false, env: [] } } });
    const { modifyIndex = 0 } = swarm.view.services.get(ID ?? "") ?? {};
    assert.deepEqual(await swarm.got("GET /services/web"), {
      ID,
      Version: { Index: modifyIndex },
      CreatedAt: "1970-01-01T00:00:00Z",
      UpdatedAt: "1970-01-01T00:00:00Z",
      Spec: {
        Name: "web",
        Labels: {},
        TaskTemplate: { ContainerSpec: { Image: "idle:1", Isolation: "default" }, ForceUpdate: 0, Runtime: "container" },
        Mode: { Replicated: { Replicas: 1 } },
      },
      Endpoint: { Spec: {} },
    });
  });

  it("keep every member that Docker keeps", async () => {
    await using swarm = new ApiSwarm();
    const { Id } = await swarm.got("POST /networks/create", { Name: "back", Driver: "overlay" });
    await swarm.got("POST /networks/create", { Name: "ingress", Driver: "overlay", Ingress: true });
    const mounts = [
      { Target: "/a" },
      { Type: "VOLUME", Source: "v", Target: "/b", Consistency: "cached", BindOptions: {}, VolumeOptions: { DriverConfig: {} } },
      { Type: "bind", Source: "/x", Target: "/x", BindOptions: { NonRecursive: true } },
    ];
    await swarm.got("POST /services/create", {
      Name: "full",
      TaskTemplate: {
        ContainerSpec: { Image: "busybox", Mounts: mounts, StopGracePeriod: 0, Init: false, Privileges: {}, Isolation: "HYPERV" },
        RestartPolicy: { Delay: 1 },
        Placement: { Preferences: [{}], MaxReplicas: 4 },
        Networks: [{ Target: "back", Aliases: ["b"] }],
        LogDriver: { Name: "json-file" },
      },
      Mode: { ReplicatedJob: { MaxConcurrent: 2 } },
      RollbackConfig: { Delay: 5, MaxFailureRatio: 0.3 },
      EndpointSpec: { Ports: [{ TargetPort: 80 }, { Protocol: "UDP", TargetPort: 81, PublishedPort: 9081, PublishMode: "HOST" }] },
    });
    const { Spec, JobStatus } = await swarm.got("GET /services/full");
    assert.deepEqual(Spec, {
      Name: "full",
      Labels: {},
      TaskTemplate: {
        ContainerSpec: {
          Image: "busybox",
          Init: false,
          Privileges: { CredentialSpec: null, SELinuxContext: null },
          Mounts: [
            { Type: "bind", Target: "/a" },
            { Type: "volume", Source: "v", Target: "/b", VolumeOptions: { DriverConfig: {} } },
            { Type: "bind", Source: "/x", Target: "/x", BindOptions: { Propagation: "rprivate", NonRecursive: true } },
          ],
          StopGracePeriod: 0,
          Isolation: "hyperv",
        },
        RestartPolicy: { Condition: "any", Delay: 1, MaxAttempts: 0 },
        Placement: { MaxReplicas: 4 },
        Networks: [{ Target: Id, Aliases: ["b"] }],
        LogDriver: { Name: "json-file" },
        ForceUpdate: 0,
        Runtime: "container",
      },
      Mode: { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 2 } },
      RollbackConfig: { Parallelism: 0, Delay: 5, FailureAction: "pause", MaxFailureRatio: 0.3, Order: "stop-first" },
      EndpointSpec: {
        Mode: "vip",
        Ports: [
          { Protocol: "tcp", TargetPort: 80, PublishMode: "ingress" },
          { Protocol: "udp", TargetPort: 81, PublishedPort: 9081, PublishMode: "host" },
        ],
      },
    });
    assert.deepEqual(JobStatus, { JobIteration: {}, LastExecution: "1970-01-01T00:00:00Z" });
  });

  it("show what counts where nothing was said, on request", async () => {
    await using swarm = new ApiSwarm();
    await swarm.got("POST /services/create", smallest("a", { UpdateConfig: { Parallelism: 2 } }));
    const { Spec } = await swarm.got("GET /services/a?insertDefaults=true");
    const update = { FailureAction: "pause", Monitor: 5e9, MaxFailureRatio: 0, Order: "stop-first" };
    assert.deepEqual(Spec?.["TaskTemplate"], {
      ContainerSpec: { Image: "idle:1", StopGracePeriod: 1e10, DNSConfig: {}, Isolation: "default" },
      Resources: {},
      RestartPolicy: { Condition: "any", Delay: 5e9, MaxAttempts: 0 },
      Placement: {},
      ForceUpdate: 0,
      Runtime: "container",
    });
    assert.deepEqual(
      [Spec?.["UpdateConfig"], Spec?.["RollbackConfig"]],
      [
        { Parallelism: 2, ...update },
        { Parallelism: 1, ...update },
      ],
    );
  });

  it("change only from the version that was seen, and return to what was before", async () => {
    await using swarm = new ApiSwarm();
    await swarm.got("POST /services/create", smallest("a"));
    const first = (await swarm.got("GET /services/a"))["Version"]?.["Index"];
    // what planners do to a service is no news to whoever changes its specification
    const row = swarm.service([...swarm.view.services.entries()][0]?.[0] ?? "");
    swarm.write([{ table: "services", seen: undefined, put: { ...row, endpoint: { ...row.endpoint, spec: { Mode: "vip" } } } }]);
    assert.deepEqual(await swarm.got(`POST /services/a/update?version=${first}`, smallest("a", { Labels: { n: "1" } })), { Warnings: null });
    const again = await swarm.refusal(`POST /services/a/update?version=${first}`, smallest("a", { Labels: { n: "2" } }));
    assert.equal(again, "500 rpc error: code = Unknown desc = update out of sequence");
    const second = (await swarm.got("GET /services/a"))["Version"]?.["Index"];
    await swarm.got(`POST /services/a/update?version=${second}&rollback=previous`, smallest("a"));
    const { Spec, PreviousSpec, UpdateStatus } = await swarm.got("GET /services/a");
    assert.deepEqual([Spec?.["Labels"], PreviousSpec?.["Labels"]], [{}, { n: "1" }]);
    // there is nothing to roll back, so the planner may have said already that it is done
    assert.match(UpdateStatus?.["State"] ?? "", /^rollback_(started|completed)$/);
  });

  it("are made in spite of fields that nobody knows, which are named", async () => {
    await using swarm = new ApiSwarm();
    const body = smallest("a", { Replica: 3, Labels: { team: "blue" }, UpdateConfig: { Paralelism: 2, Delay: 0 }, OomScoreAdj: 0 });
    assert.deepEqual((await swarm.got("POST /services/create", body))["Warnings"], [
      "Unknown field Replica was ignored",
      "Unknown field UpdateConfig.Paralelism was ignored",
    ]);
  });

  it("return to a numbered version with as many replicas as now", async () => {
    await using swarm = new ApiSwarm();
    const set = async (image: string, replicas: number, query = ""): Promise<void> => {
      const version = (await swarm.got("GET /services/a"))["Version"]?.["Index"];
      const body = { Name: "a", TaskTemplate: { ContainerSpec: { Image: image } }, Mode: { Replicated: { Replicas: replicas } } };
      await swarm.got(`POST /services/a/update?version=${version}${query}`, body);
    };
    await swarm.got("POST /services/create", smallest("a"));
    await set("idle:2", 0);
    await set("idle:3", 0);
    await set("idle:3", 5);
    assert.deepEqual(
      ((await swarm.got("GET /services/a/versions")) as unknown as readonly Answer[]).map(({ Number: number, Spec: spec }) => [
        number,
        spec?.["TaskTemplate"]?.["ContainerSpec"]?.["Image"],
      ]),
      [
        [2, "idle:2"],
        [1, "idle:1"],
      ],
    );
    await set("idle:3", 5, "&rollback=1");
    const { Spec } = await swarm.got("GET /services/a");
    assert.deepEqual([Spec?.["TaskTemplate"]?.["ContainerSpec"]?.["Image"], Spec?.["Mode"]], ["idle:1", { Replicated: { Replicas: 5 } }]);
  });

  it("show credentials of a registry to nobody, and keep them until there are others", async () => {
    await using swarm = new ApiSwarm();
    await swarm.ask("POST /services/create", smallest("a"), { registryAuth: "c2VjcmV0" });
    const version = (await swarm.got("GET /services/a"))["Version"]?.["Index"];
    await swarm.got(`POST /services/a/update?version=${version}`, smallest("a", { Labels: { x: "y" } }));
    const row = [...swarm.view.services.entries()][0]?.[1];
    assert.deepEqual(row?.spec.TaskTemplate.ContainerSpec?.PullOptions, { RegistryAuth: "c2VjcmV0" });
    assert.ok(!JSON.stringify(await swarm.got("GET /services")).includes("c2VjcmV0"));
  });

  it("leave out what the client's version of the API did not have", async () => {
    await using swarm = new ApiSwarm();
    const template = { ContainerSpec: { Image: "i", Sysctls: { a: "b" }, CapabilityAdd: ["x"] }, Placement: { MaxReplicas: 2 } };
    await swarm.ask("POST /services/create", { Name: "a", TaskTemplate: template, Mode: { GlobalJob: {} } }, { version: "1.39" });
    const { Spec } = await swarm.got("GET /services/a");
    assert.deepEqual(Spec?.["TaskTemplate"]?.["ContainerSpec"], { Image: "i", Isolation: "default" });
    assert.deepEqual([Spec?.["TaskTemplate"]?.["Placement"], Spec?.["Mode"]], [{}, { Replicated: { Replicas: 1 } }]);
  });

  it("are counted: running, wanted, and ended for jobs", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    await swarm.got("POST /services/create", smallest("web", { Mode: { Replicated: { Replicas: 2 } } }));
    await swarm.run(1_000);
    const counted = async (): Promise<readonly unknown[]> =>
      ((await swarm.got("GET /services?status=true")) as unknown as readonly { readonly ServiceStatus: unknown }[]).map(({ ServiceStatus }) => ServiceStatus);
    assert.deepEqual(await counted(), [{ RunningTasks: 2, DesiredTasks: 2, CompletedTasks: 0 }]);

    const [web] = (await swarm.got("GET /services")) as unknown as readonly { readonly ID: string; readonly Version: { readonly Index: number } }[];
    await swarm.got(`POST /services/web/update?version=${web?.Version.Index}`, smallest("web", { Mode: { Replicated: { Replicas: 1 } } }));
    await swarm.run(1_000);
    assert.deepEqual(await counted(), [{ RunningTasks: 1, DesiredTasks: 1, CompletedTasks: 0 }]);

    await swarm.got("DELETE /services/web");
    await swarm.got("POST /services/create", smallest("all", { Mode: { Global: {} } }));
    swarm.addNode("n2");
    await swarm.run(1_000);
    assert.deepEqual(await counted(), [{ RunningTasks: 2, DesiredTasks: 2, CompletedTasks: 0 }]);
  });
});
