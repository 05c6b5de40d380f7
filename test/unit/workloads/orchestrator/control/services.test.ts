import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm, type JsonResponse, minimalService } from "./support.ts";

describe("service API", () => {
  it("returns the normalized spec, with defaults applied and empty fields omitted", async () => {
    await using swarm = new ApiSwarm();
    const { ID } = await swarm.requestOk("POST /services/create", {
      name: "web",
      tasktemplate: { containerspec: { image: "idle:1", tty: false, env: [] } },
    });
    const { modifyIndex = 0 } = swarm.view.services.get(ID ?? "") ?? {};
    assert.deepEqual(await swarm.requestOk("GET /services/web"), {
      ID,
      Version: { Index: modifyIndex },
      CreatedAt: "1970-01-01T00:00:00Z",
      UpdatedAt: "1970-01-01T00:00:00Z",
      Spec: {
        Name: "web",
        Labels: {},
        TaskTemplate: {
          ContainerSpec: { Image: "idle:1", Isolation: "default" },
          ForceUpdate: 0,
          Runtime: "container",
        },
        Mode: { Replicated: { Replicas: 1 } },
      },
      Endpoint: { Spec: {} },
    });
  });

  it("preserves every field that Docker preserves", async () => {
    await using swarm = new ApiSwarm();
    const { Id } = await swarm.requestOk("POST /networks/create", {
      Name: "back",
      Driver: "overlay",
    });
    await swarm.requestOk("POST /networks/create", {
      Name: "ingress",
      Driver: "overlay",
      Ingress: true,
    });
    const mounts = [
      { Target: "/a" },
      {
        Type: "VOLUME",
        Source: "v",
        Target: "/b",
        Consistency: "cached",
        BindOptions: {},
        VolumeOptions: { DriverConfig: {} },
      },
      { Type: "bind", Source: "/x", Target: "/x", BindOptions: { NonRecursive: true } },
    ];
    await swarm.requestOk("POST /services/create", {
      Name: "full",
      TaskTemplate: {
        ContainerSpec: {
          Image: "busybox",
          Mounts: mounts,
          StopGracePeriod: 0,
          Init: false,
          Privileges: {},
          Isolation: "HYPERV",
        },
        RestartPolicy: { Delay: 1 },
        Placement: { Preferences: [{}], MaxReplicas: 4 },
        Networks: [{ Target: "back", Aliases: ["b"] }],
        LogDriver: { Name: "json-file" },
      },
      Mode: { ReplicatedJob: { MaxConcurrent: 2 } },
      RollbackConfig: { Delay: 5, MaxFailureRatio: 0.3 },
      EndpointSpec: {
        Ports: [
          { TargetPort: 80 },
          { Protocol: "UDP", TargetPort: 81, PublishedPort: 9081, PublishMode: "HOST" },
        ],
      },
    });
    const { Spec, JobStatus } = await swarm.requestOk("GET /services/full");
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
            {
              Type: "bind",
              Source: "/x",
              Target: "/x",
              BindOptions: { Propagation: "rprivate", NonRecursive: true },
            },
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
      RollbackConfig: {
        Parallelism: 0,
        Delay: 5,
        FailureAction: "pause",
        MaxFailureRatio: 0.3,
        Order: "stop-first",
      },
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

  it("fills in defaults with insertDefaults=true", async () => {
    await using swarm = new ApiSwarm();
    await swarm.requestOk(
      "POST /services/create",
      minimalService("a", { UpdateConfig: { Parallelism: 2 } }),
    );
    const { Spec } = await swarm.requestOk("GET /services/a?insertDefaults=true");
    const update = {
      FailureAction: "pause",
      Monitor: 5e9,
      MaxFailureRatio: 0,
      Order: "stop-first",
    };
    assert.deepEqual(Spec?.["TaskTemplate"], {
      ContainerSpec: {
        Image: "idle:1",
        StopGracePeriod: 1e10,
        DNSConfig: {},
        Isolation: "default",
      },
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

  it("rejects an update from a stale version and rolls back to the previous spec", async () => {
    await using swarm = new ApiSwarm();
    await swarm.requestOk("POST /services/create", minimalService("a"));
    const first = (await swarm.requestOk("GET /services/a"))["Version"]?.["Index"];
    // A write by the planner must not make the user's version stale.
    const row = swarm.service([...swarm.view.services.entries()][0]?.[0] ?? "");
    swarm.write([
      {
        table: "services",
        seen: undefined,
        put: { ...row, endpoint: { ...row.endpoint, spec: { Mode: "vip" } } },
      },
    ]);
    assert.deepEqual(
      await swarm.requestOk(
        `POST /services/a/update?version=${first}`,
        minimalService("a", { Labels: { n: "1" } }),
      ),
      { Warnings: null },
    );
    const again = await swarm.requestError(
      `POST /services/a/update?version=${first}`,
      minimalService("a", { Labels: { n: "2" } }),
    );
    assert.equal(again, "500 rpc error: code = Unknown desc = update out of sequence");
    const second = (await swarm.requestOk("GET /services/a"))["Version"]?.["Index"];
    await swarm.requestOk(
      `POST /services/a/update?version=${second}&rollback=previous`,
      minimalService("a"),
    );
    const { Spec, PreviousSpec, UpdateStatus } = await swarm.requestOk("GET /services/a");
    assert.deepEqual([Spec?.["Labels"], PreviousSpec?.["Labels"]], [{}, { n: "1" }]);
    // No tasks need to be rolled back, so the planner may already have marked the rollback as
    // completed.
    assert.match(UpdateStatus?.["State"] ?? "", /^rollback_(started|completed)$/);
  });

  it("creates a service with unknown fields and warns about them", async () => {
    await using swarm = new ApiSwarm();
    const body = minimalService("a", {
      Replica: 3,
      Labels: { team: "blue" },
      UpdateConfig: { Paralelism: 2, Delay: 0 },
      OomScoreAdj: 0,
    });
    assert.deepEqual((await swarm.requestOk("POST /services/create", body))["Warnings"], [
      "Unknown field Replica was ignored",
      "Unknown field UpdateConfig.Paralelism was ignored",
    ]);
  });

  it("keeps the current replica count when rolling back to a numbered version", async () => {
    await using swarm = new ApiSwarm();
    const set = async (image: string, replicas: number, query = ""): Promise<void> => {
      const version = (await swarm.requestOk("GET /services/a"))["Version"]?.["Index"];
      const body = {
        Name: "a",
        TaskTemplate: { ContainerSpec: { Image: image } },
        Mode: { Replicated: { Replicas: replicas } },
      };
      await swarm.requestOk(`POST /services/a/update?version=${version}${query}`, body);
    };
    await swarm.requestOk("POST /services/create", minimalService("a"));
    await set("idle:2", 0);
    await set("idle:3", 0);
    await set("idle:3", 5);
    assert.deepEqual(
      (
        (await swarm.requestOk("GET /services/a/versions")) as unknown as readonly JsonResponse[]
      ).map(({ Number: number, Spec: spec }) => [
        number,
        spec?.["TaskTemplate"]?.["ContainerSpec"]?.["Image"],
      ]),
      [
        [2, "idle:2"],
        [1, "idle:1"],
      ],
    );
    await set("idle:3", 5, "&rollback=1");
    const { Spec } = await swarm.requestOk("GET /services/a");
    assert.deepEqual(
      [Spec?.["TaskTemplate"]?.["ContainerSpec"]?.["Image"], Spec?.["Mode"]],
      ["idle:1", { Replicated: { Replicas: 5 } }],
    );
  });

  it("undoes only the scaling in a rollback, and names the earlier revision if there is one [slow]", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    const set = async (Image: string, Replicas: number, query = ""): Promise<string> => {
      const version = (await swarm.requestOk("GET /services/a"))["Version"]?.["Index"];
      const spec = {
        TaskTemplate: { ContainerSpec: { Image } },
        Mode: { Replicated: { Replicas } },
      };
      const line = `POST /services/a/update?version=${version}${query}`;
      const response = await swarm.requestOk(line, { Name: "a", ...spec });
      await swarm.run(15_000);
      return JSON.stringify(response ?? {});
    };
    await swarm.requestOk("POST /services/create", minimalService("a"));
    await set("idle:1", 2);
    assert.doesNotMatch(await set("idle:1", 2, "&rollback=previous"), /rollback/);
    await set("idle:2", 1);
    await set("idle:2", 2);
    assert.match(await set("idle:2", 2, "&rollback=previous"), /service rollback --to 1 a/);
    const { Spec } = await swarm.requestOk("GET /services/a");
    assert.deepEqual(
      [Spec?.["TaskTemplate"]?.["ContainerSpec"]?.["Image"], Spec?.["Mode"]],
      ["idle:2", { Replicated: { Replicas: 1 } }],
    );
  });

  it("hides registry credentials and keeps them across updates", async () => {
    await using swarm = new ApiSwarm();
    await swarm.request("POST /services/create", minimalService("a"), { registryAuth: "c2VjcmV0" });
    const version = (await swarm.requestOk("GET /services/a"))["Version"]?.["Index"];
    await swarm.requestOk(
      `POST /services/a/update?version=${version}`,
      minimalService("a", { Labels: { x: "y" } }),
    );
    const row = [...swarm.view.services.entries()][0]?.[1];
    assert.deepEqual(row?.spec.TaskTemplate.ContainerSpec?.PullOptions, {
      RegistryAuth: "c2VjcmV0",
    });
    assert.ok(!JSON.stringify(await swarm.requestOk("GET /services")).includes("c2VjcmV0"));
  });

  it("drops fields that are newer than the client's API version", async () => {
    await using swarm = new ApiSwarm();
    const template = {
      ContainerSpec: { Image: "i", Sysctls: { a: "b" }, CapabilityAdd: ["x"] },
      Placement: { MaxReplicas: 2 },
    };
    await swarm.request(
      "POST /services/create",
      { Name: "a", TaskTemplate: template, Mode: { GlobalJob: {} } },
      { version: "1.39" },
    );
    const { Spec } = await swarm.requestOk("GET /services/a");
    assert.deepEqual(Spec?.["TaskTemplate"]?.["ContainerSpec"], {
      Image: "i",
      Isolation: "default",
    });
    assert.deepEqual(
      [Spec?.["TaskTemplate"]?.["Placement"], Spec?.["Mode"]],
      [{}, { Replicated: { Replicas: 1 } }],
    );
  });

  it("reports running, desired and completed task counts", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    await swarm.requestOk(
      "POST /services/create",
      minimalService("web", { Mode: { Replicated: { Replicas: 2 } } }),
    );
    await swarm.run(1_000);
    const counted = async (): Promise<readonly unknown[]> =>
      (
        (await swarm.requestOk("GET /services?status=true")) as unknown as readonly {
          readonly ServiceStatus: unknown;
        }[]
      ).map(({ ServiceStatus }) => ServiceStatus);
    assert.deepEqual(await counted(), [{ RunningTasks: 2, DesiredTasks: 2, CompletedTasks: 0 }]);

    const [web] = (await swarm.requestOk("GET /services")) as unknown as readonly {
      readonly ID: string;
      readonly Version: { readonly Index: number };
    }[];
    await swarm.requestOk(
      `POST /services/web/update?version=${web?.Version.Index}`,
      minimalService("web", { Mode: { Replicated: { Replicas: 1 } } }),
    );
    await swarm.run(1_000);
    assert.deepEqual(await counted(), [{ RunningTasks: 1, DesiredTasks: 1, CompletedTasks: 0 }]);

    await swarm.requestOk("DELETE /services/web");
    await swarm.requestOk("POST /services/create", minimalService("all", { Mode: { Global: {} } }));
    swarm.addNode("n2");
    await swarm.run(1_000);
    assert.deepEqual(await counted(), [{ RunningTasks: 2, DesiredTasks: 2, CompletedTasks: 0 }]);
  });
});
