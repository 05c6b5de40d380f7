import assert from "node:assert/strict";
import { generateKeyPairSync, randomUUID } from "node:crypto";
import { it } from "node:test";
import { SignJWT } from "jose";
import { Cluster } from "../../support/cluster.ts";
import { oldProgram } from "../../support/old-builds.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import { cli, withLogs } from "./upgrade-support.ts";

it("names the stored auth methods and schedules that an upgrade affects", async (t) => {
  const old = await oldProgram(t, "format-2");
  if (old === undefined) return;
  const master = randomUUID();
  const acl = { enabled: true, default_policy: "deny", tokens: { master, default: master } };
  const config = { acl, engine: "none", enable_process_tasks: true };
  await using cluster = await Cluster.form({ servers: 1, program: old, config });
  const server = await cluster.leader();
  server.api.token = master;
  const put = (path: string, body: object) =>
    server.api.json("PUT", `/v1/acl/${path}`, { body: JSON.stringify(body) });
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const JWTValidationPubKeys = [publicKey.export({ type: "spki", format: "pem" })];
  const Config = { JWTValidationPubKeys, VerboseOIDCLogging: true };

  await withLogs([server], async () => {
    await put("auth-method", { Name: "ci", Type: "jwt", Config });
    await put("binding-rule", { AuthMethod: "ci", BindType: "service", BindName: "web" });
    const job = ["--mode=replicated-job", "--label=kvorum.schedule=0 3 */2 * 1", "process", "true"];
    await cli(old, server, "service", "create", "--detach", "--name=report", ...job);
    await server.stop();
    server.executable = PROGRAM;
    server.start();

    await until("the schedule is named", () => /both day fields.*report/.test(server.logTail(99)));
    assert.match(server.logTail(99), /name=ci .*no effect: VerboseOIDCLogging/);
    assert.match(server.logTail(99), /name=ci .*BoundAudiences/);
    const jwt = new SignJWT({}).setProtectedHeader({ alg: "RS256" }).setIssuedAt();
    const body = JSON.stringify({ AuthMethod: "ci", BearerToken: await jwt.sign(privateKey) });
    server.api.token = "";
    await server.api.json("POST", "/v1/acl/login", { body });
  });
});
