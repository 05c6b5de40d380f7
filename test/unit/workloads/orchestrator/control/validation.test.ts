import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { ApiSwarm, minimalService } from "./support.ts";

const container = (more: object): object => ({
  TaskTemplate: { ContainerSpec: { Image: "a", ...more } },
});
const task = (more: object): object => ({
  TaskTemplate: { ContainerSpec: { Image: "a" }, ...more },
});
const secret = (id: string, file?: object): object => ({
  SecretID: id,
  SecretName: `n${id}`,
  ...(file === undefined ? {} : { File: file }),
});
const INVALID = "400 rpc error: code = InvalidArgument desc = ";
const FIELD = "into Go struct field";

/** Invalid requests and the exact errors that Docker 20.10 returns. */
const CASES: readonly (readonly [object | undefined, string])[] = [
  [undefined, "400 got EOF while reading request body"],
  [[], "400 json: cannot unmarshal array into Go value of type swarm.ServiceSpec"],
  [{ Name: 5 }, `400 json: cannot unmarshal number ${FIELD} ServiceSpec.Name of type string`],
  [
    container({ Env: ["a", 5] }),
    `400 json: cannot unmarshal number ${FIELD} ContainerSpec.TaskTemplate.ContainerSpec.Env of type string`,
  ],
  [
    container({ Mounts: [{ Type: 5 }] }),
    `400 json: cannot unmarshal number ${FIELD} Mount.TaskTemplate.ContainerSpec.Mounts.Type of type mount.Type`,
  ],
  [
    { Mode: { Replicated: { Replicas: -1 } } },
    `400 json: cannot unmarshal number -1 ${FIELD} ReplicatedService.Mode.Replicated.Replicas of type uint64`,
  ],
  [
    { Mode: "x" },
    `400 json: cannot unmarshal string ${FIELD} ServiceSpec.Mode of type swarm.ServiceMode`,
  ],
  [{ TaskTemplate: {} }, "400 mismatched Runtime and *Spec fields"],
  [task({ Runtime: "nosuch" }), "400 unsupported runtime"],
  [container({ Mounts: [{ Type: "nosuch" }] }), '400 invalid MountType: "nosuch"'],
  [
    task({ RestartPolicy: { Condition: "sometimes" } }),
    '400 invalid RestartCondition: "sometimes"',
  ],
  [{ UpdateConfig: { Order: "sideways" } }, "400 unrecognized update order sideways"],
  [{ EndpointSpec: { Mode: "nosuch" } }, '400 invalid resolution mode: "nosuch"'],
  [{ Mode: { Replicated: {}, Global: {} } }, "400 must specify only one service mode"],
  [{ Networks: [{ Target: "nosuch" }] }, "500 network nosuch not found"],
  [{ Name: "with blank" }, `${INVALID}name must be valid as a DNS name component`],
  [{ Name: "b".repeat(64) }, `${INVALID}name must be 63 characters or fewer`],
  [container({ Image: "" }), `${INVALID}ContainerSpec: image reference must be provided`],
  [
    container({ Image: "UPPER/case" }),
    `${INVALID}ContainerSpec: "UPPER/case" is not a valid repository/tag`,
  ],
  [
    task({ Resources: { Limits: { NanoCPUs: 5 } } }),
    `${INVALID}invalid cpu value 5e-09: Must be at least 0.001`,
  ],
  [
    task({ Resources: { Reservations: { MemoryBytes: 1048576 } } }),
    `${INVALID}invalid memory value 1048576: Must be at least 4MiB`,
  ],
  [
    task({ Placement: { Constraints: ["node.role = x"] } }),
    "500 rpc error: code = Unknown desc = constraint expected one operator from ==, !=",
  ],
  [
    container({ Secrets: [secret("1")] }),
    `${INVALID}malformed secret reference, no target provided`,
  ],
  [
    container({ Secrets: [secret("1", { Name: "x" }), secret("2", { Name: "x" })] }),
    `${INVALID}secret references 'n1' and 'n2' have a conflicting target: 'x'`,
  ],
  [
    container({ Secrets: [secret("1", { Name: "x" }), secret("2", { Name: "y" })] }),
    `${INVALID}secrets not found: n1, n2`,
  ],
  [
    container({ Configs: [{ ConfigID: "1", ConfigName: "c", Runtime: {} }] }),
    `${INVALID}config not found: c`,
  ],
  [
    container({ Mounts: [{ Target: "/a" }, { Target: "/a" }] }),
    `${INVALID}ContainerSpec: duplicate mount point: /a`,
  ],
  [
    container({ Hostname: "{{.Nosuch}}" }),
    `${INVALID}expanding hostname failed: template: expansion:1:2: executing "expansion" at <.Nosuch>: can't evaluate field Nosuch in type *template.Context`,
  ],
  [
    container({ Healthcheck: { Interval: 1000 } }),
    `${INVALID}ContainerSpec: Interval in HealthConfig cannot be less than 1ms`,
  ],
  [
    { Mode: { Replicated: { Replicas: 18446744073709551615n } } },
    `${INVALID}Number of replicas must be non-negative`,
  ],
  [{ Mode: { GlobalJob: {} }, UpdateConfig: {} }, `${INVALID}Jobs may not have an update config`],
  [
    { UpdateConfig: { MaxFailureRatio: 2 } },
    `${INVALID}TaskSpec: update-maxfailureratio cannot be less than 0 or bigger than 1`,
  ],
  [
    { EndpointSpec: { Mode: "dnsrr", Ports: [{ TargetPort: 80 }] } },
    `${INVALID}EndpointSpec: port published with ingress mode can't be used with dnsrr mode`,
  ],
  [
    {
      EndpointSpec: { Ports: [{ PublishedPort: 80 }, { PublishedPort: 80, PublishMode: "host" }] },
    },
    `${INVALID}EndpointSpec: duplicate published ports provided`,
  ],
  [
    { EndpointSpec: { Ports: [{ TargetPort: 80 }] } },
    "400 rpc error: code = FailedPrecondition desc = service needs ingress network, but no ingress network is present",
  ],
];

describe("service validation", () => {
  for (const [body, expected] of CASES) {
    it(`rejects an invalid spec with: ${expected}`, async () => {
      await using swarm = new ApiSwarm();
      const whole = Array.isArray(body) || body === undefined ? body : minimalService("x", body);
      assert.equal(await swarm.requestError("POST /services/create", whole), expected);
      assert.equal(swarm.view.services.size, 0);
    });
  }

  it("rejects a name or port that is already in use", async () => {
    await using swarm = new ApiSwarm();
    const port = (more: object): object => ({
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080, ...more }] },
    });
    await swarm.requestOk("POST /networks/create", {
      Name: "ingress",
      Driver: "overlay",
      Ingress: true,
    });
    const { ID } = await swarm.requestOk("POST /services/create", minimalService("web", port({})));
    assert.equal(
      await swarm.requestError("POST /services/create", minimalService("Web")),
      "409 rpc error: code = AlreadyExists desc = name conflicts with an existing object: service Web already exists",
    );
    const taken = `${INVALID}port '8080' is already in use by service 'web' (${ID}) as an ingress port`;
    assert.equal(
      await swarm.requestError("POST /services/create", minimalService("b", port({}))),
      taken,
    );
    await swarm.requestOk("POST /services/create", minimalService("c", port({ Protocol: "udp" })));
  });

  it("rejects a spec that exceeds a limit and names the limit", async () => {
    await using swarm = new ApiSwarm();
    swarm.addNode("n1");
    assert.equal(
      await swarm.requestError(
        "POST /services/create",
        minimalService("x", { Mode: { Replicated: { Replicas: 10_000 } } }),
      ),
      "400 Service x asks for 10000 tasks, at most 1000 are allowed on one node",
    );
    const big = await swarm.requestError(
      "POST /services/create",
      minimalService("x", container({ Env: [`A=${"a".repeat(2 ** 20)}`] })),
    );
    assert.match(
      big,
      /^400 Specification of service x has 10\d{5} bytes, at most 262144 are allowed; put files into configs$/,
    );
  });
});

describe("network removal", () => {
  it("fails and names the container while a standalone container is attached", async () => {
    await using swarm = new ApiSwarm();
    const { Id } = await swarm.requestOk("POST /networks/create", {
      Name: "open",
      Driver: "overlay",
      Attachable: true,
    });
    const row = swarm.view.networks.get(String(Id));
    assert(row !== undefined);
    const use = (names: object): void => {
      const seen = swarm.view.networks.get(row.id)?.modifyIndex ?? 0;
      swarm.write([
        {
          table: "networks",
          seen,
          put: { ...row, containers: [{ nodeId: "n1", address: "10.0.1.2/24", ...names }] },
        },
      ]);
    };
    const why = `400 rpc error: code = FailedPrecondition desc = network ${row.id} is in use by`;
    use({});
    assert.equal(
      await swarm.requestError("DELETE /networks/open"),
      `${why} a container with the address 10.0.1.2/24 on node n1`,
    );
    use({ names: ["guest", "www"] });
    assert.equal(
      await swarm.requestError("DELETE /networks/open"),
      `${why} container guest with the address 10.0.1.2/24 on node n1`,
    );
  });
});
