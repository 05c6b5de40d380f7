import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { ContainerOptions, ContainerSpec } from "../../../../../src/model/workload/index.ts";
import { ApiSwarm } from "./support.ts";

/**
 * Maps each container spec field to a sample value and, if the field is unsupported, the option
 * name expected in the error.
 */
const FIELDS: {
  readonly [Field in Exclude<
    keyof ContainerSpec,
    keyof ContainerOptions | "OomScoreAdj"
  >]: readonly [value: ContainerSpec[Field], rejectedAs?: string];
} = {
  Image: ["process"],
  Labels: [{ a: "b" }],
  Command: [["true"]],
  Args: [["x"]],
  Hostname: ["web"],
  Env: [["A=b"]],
  Dir: ["/"],
  User: ["nobody"],
  Groups: [["100"]],
  Init: [true],
  StopSignal: ["SIGINT"],
  StopGracePeriod: [1e9],
  Healthcheck: [{ Test: ["CMD", "true"] }],
  Secrets: [[]],
  Configs: [[]],
  CapabilityAdd: [["CAP_NET_RAW"]],
  CapabilityDrop: [["ALL"]],
  PullOptions: [undefined],
  Ulimits: [[{ Name: "locks", Soft: 1, Hard: 1 }], "--ulimit locks"],
  Isolation: ["hyperv", "--isolation"],
  Privileges: [{ SELinuxContext: { Type: "web_t" } }, "SELinux"],
  TTY: [true, "--tty"],
  OpenStdin: [true, "stdin_open"],
  ReadOnly: [true, "--read-only"],
  Mounts: [[{ Type: "volume", Source: "data", Target: "/data" }], "--mount"],
  Hosts: [["10.0.0.1 db"], "--host"],
  DNSConfig: [{ Search: ["example.test"] }, "--dns-search"],
  Sysctls: [{ "net.core.somaxconn": "1" }, "--sysctl"],
};

function service(name: string, container: object, task: object = {}) {
  return {
    Name: name,
    TaskTemplate: { ContainerSpec: { Image: "process", Args: ["true"], ...container }, ...task },
  };
}

describe("container options of a process service", () => {
  it("accepts each supported option, and rejects each unsupported option with an error that names it", async () => {
    await using swarm = new ApiSwarm();
    for (const [field, [value, rejectedAs]] of Object.entries(FIELDS)) {
      const { status, body } = await swarm.request(
        "POST /services/create",
        service(field, { [field]: value }),
      );
      assert.equal(status, rejectedAs === undefined ? 201 : 400, field);
      if (rejectedAs !== undefined)
        assert.match(JSON.stringify(body), new RegExp(`does not support .*${rejectedAs}`));
    }
    const logged = await swarm.request(
      "POST /services/create",
      service("logged", {}, { LogDriver: { Name: "syslog" } }),
    );
    assert.match(JSON.stringify(logged.body), /does not support --log-driver/);
  });

  it("accepts unsupported options that are empty", async () => {
    await using swarm = new ApiSwarm();
    const empty = {
      DNSConfig: {},
      Privileges: { CredentialSpec: null, SELinuxContext: null },
      Mounts: [],
      ReadOnly: false,
      Isolation: "default",
    };
    const { Warnings } = await swarm.requestOk("POST /services/create", service("web", empty));
    assert.equal(Warnings, undefined);
  });

  it("rejects an update from container to process that keeps an unsupported option", async () => {
    await using swarm = new ApiSwarm();
    const { ID = "" } = await swarm.requestOk(
      "POST /services/create",
      service("web", { Image: "idle:1", ReadOnly: true }),
    );
    const version = swarm.view.services.get(ID)?.modifyIndex;
    assert.equal(
      (
        await swarm.request(
          `POST /services/web/update?version=${version}`,
          service("web", { ReadOnly: true }),
        )
      ).status,
      400,
    );
  });

  it("rejects internal networks and warns about other networks", async () => {
    await using swarm = new ApiSwarm();
    await swarm.requestOk("POST /networks/create", { Name: "plain", Driver: "overlay" });
    await swarm.requestOk("POST /networks/create", {
      Name: "closed",
      Driver: "overlay",
      Internal: true,
    });
    const attached = (name: string) =>
      swarm.request("POST /services/create", service(name, {}, { Networks: [{ Target: name }] }));
    assert.match(
      JSON.stringify((await attached("plain")).body),
      /"Warnings":\["Processes use the network of their node/,
    );
    assert.equal((await attached("closed")).status, 400);
  });
});
