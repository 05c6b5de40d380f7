import assert from "node:assert/strict";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { inNamespace } from "../../../support/in-namespace.ts";
import { createTempDirectory, RunningProgram } from "../../../support/processes.ts";
import { findCurrentProgram } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { formAndReplaceServers, Site } from "./site.ts";

const ENDPOINT = "http://127.0.0.1:5000";
const MOTO = findCurrentProgram("moto", "moto_server") ?? "moto_server";
const POLICY = {
  Version: "2012-10-17",
  Statement: [{ Effect: "Allow", Action: "ec2:DescribeInstances", Resource: "*" }],
};

/** Calls an action without a valid signature, and returns the text of one response element. */
async function call(
  service: string,
  form: Record<string, string>,
): Promise<(name: string) => string> {
  const response = await fetch(ENDPOINT, {
    method: "POST",
    headers: {
      Authorization: `AWS4-HMAC-SHA256 Credential=a/20200101/us-east-1/${service}/aws4_request`,
    },
    body: new URLSearchParams(form),
  });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return (name) => new RegExp(`<${name}>([^<]*)`).exec(text)?.[1] ?? "";
}

async function runInstance(address: string, role: string): Promise<string> {
  const read = await call("ec2", {
    Action: "RunInstances",
    ImageId: "ami-12345678",
    MinCount: "1",
    MaxCount: "1",
    PrivateIpAddress: address,
    "TagSpecification.1.ResourceType": "instance",
    "TagSpecification.1.Tag.1.Key": "role",
    "TagSpecification.1.Tag.1.Value": role,
  });
  return read("instanceId");
}

function formatEntry(role: string, id: string, secret: string): string {
  const keys = `access_key_id=${id} secret_access_key="${secret}"`;
  return `provider=aws tag_key=role tag_value="${role}" region=us-east-1 endpoint=${ENDPOINT} ${keys}`;
}

inNamespace(
  "agents find their servers in moto's EC2",
  { file: import.meta.url, tools: [MOTO, "iptables"] },
  () =>
    describe("provider=aws", { timeout: 600_000 }, () => {
      let moto: RunningProgram;

      before(async () => {
        const logFile = join(createTempDirectory("moto"), "log");
        const env = {
          AWS_EC2_METADATA_SERVICE_ENDPOINT: ENDPOINT,
          MOTO_EC2_LOAD_DEFAULT_AMIS: "false",
        };
        moto = new RunningProgram({ command: MOTO, args: ["-H", "127.0.0.1"], logFile, env });
        await until("moto", () => call("ec2", { Action: "DescribeInstances" }), 120_000);
      });
      after(() => moto.kill());

      it("forms a cluster from tags, also after all servers are replaced", async () => {
        const instances = new Map<string, string>();
        await runInstance("127.0.0.99", "database");
        await formAndReplaceServers({
          entry: formatEntry("kv server", "id", "hunter2"),
          secret: "hunter2",
          async add(address) {
            instances.set(address, await runInstance(address, "kv server"));
          },
          async remove(address) {
            const id = instances.get(address) ?? "";
            await call("ec2", { Action: "TerminateInstances", "InstanceId.1": id });
          },
        });
      });

      it("joins another datacenter with a signature that moto accepts, and logs a refusal", async () => {
        await runInstance("127.0.0.30", "hub");
        const user = { UserName: "agent" };
        await call("iam", { Action: "CreateUser", ...user });
        const policy = { PolicyName: "list", PolicyDocument: JSON.stringify(POLICY) };
        await call("iam", { Action: "PutUserPolicy", ...user, ...policy });
        const key = await call("iam", { Action: "CreateAccessKey", ...user });
        // From now on, moto checks signatures and policies.
        await fetch(`${ENDPOINT}/moto-api/reset-auth`, { method: "POST", body: "0" });
        await using site = new Site();
        const startDatacenter = (number: number, secret: string) =>
          site.start(number, {
            datacenter: `dc${number}`,
            bootstrap_expect: 1,
            retry_interval_wan: "1s",
            retry_join_wan: [formatEntry("hub", key("AccessKeyId"), secret)],
          });
        const hub = site.start(30, { datacenter: "dc30", bootstrap_expect: 1 });
        startDatacenter(31, key("SecretAccessKey"));
        const refused = startDatacenter(32, "hunter2");
        const listDatacenters = async () =>
          String(await hub.api.json("GET", "/v1/catalog/datacenters"));
        await until("the WAN join", async () => (await listDatacenters()) === "dc30,dc31", 60_000);
        await until("the refusal", () => /status 401: AuthFailure/.test(refused.logTail()), 60_000);
        assert.doesNotMatch(refused.logTail(1_000), /hunter2/);
      });
    }),
);
