import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { randomUUID } from "node:crypto";
import { symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it, type TestContext } from "node:test";
import { promisify } from "node:util";
import { createAgentCa, issueAgentCertificate } from "../../../src/lib/pki/index.ts";
import { ROOT, readProjectFile } from "../../architecture/files.ts";
import { freeLoopback } from "../../support/addresses.ts";
import { forwardTo, startProxy } from "../../support/agent-proxy.ts";
import { printLogOnFailure } from "../../support/log-tail.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram } from "../../support/programs.ts";
import { until } from "../../support/until.ts";
import {
  agent,
  json,
  kvorum,
  ROOT as ROOT_TOKEN,
  useAclAgent,
} from "../../unit/api/consul/acl-agent.ts";
import { parseSections } from "./page.ts";

const CERTIFICATES = {
  address: { dnsNames: [], ipAddresses: ["127.0.0.1"] },
  service: { dnsNames: ["api.service.consul"], ipAddresses: [] },
  other: { dnsNames: ["other.test"], ipAddresses: [] },
};

describe("programs with the installed client package", { timeout: 900_000 }, () => {
  const cwd = createTempDirectory("installed-services");
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text);
  useAclAgent();

  before(async () => {
    const run = async (command: string, ...args: string[]) =>
      (await promisify(execFile)(command, args, { cwd })).stdout.trim();
    const archive = await run(process.execPath, join(ROOT, "scripts/build/pack-client.mjs"), cwd);
    write("package.json", "{}");
    await run("npm", "install", "--offline", "--no-audit", "--cache", join(cwd, "cache"), archive);
    symlinkSync(join(ROOT, "node_modules/zod"), join(cwd, "node_modules/zod"));
    for (const { steps } of parseSections(readProjectFile("docs/guides/service-discovery.md")))
      for (const step of steps) if (step.kind === "file") write(step.path, step.text);
    for (const name of ["shop", "users"])
      await kvorum(`acl policy create -name=${name} -rules=@${cwd}/${name}-policy.hcl`);
    await json("PUT acl/policy", { Name: "extra", Rules: 'operator = "read"' });

    write("node-behavior.mjs", readProjectFile("test/fixtures/library/node-behavior.mjs"));
    const validity = { days: 1, now: Date.now() - 60_000 };
    const ca = await createAgentCa({ ...validity, permittedDomains: [] });
    write("ca.pem", ca.certificate);
    for (const [commonName, names] of Object.entries(CERTIFICATES)) {
      const issued = await issueAgentCertificate(ca, {
        ...validity,
        ...names,
        commonName,
        usages: ["server"],
      });
      write(`${commonName}.pem`, `${issued.certificate}\n${issued.key}`);
    }
  });
  after(() => removeDirectory(cwd));

  for (const version of [20, 24, 26]) {
    const node = findCurrentProgram(`node${version}`, "node");

    const start = (t: TestContext, file: string, env: Record<string, string>): RunningProgram => {
      const logFile = join(cwd, `${randomUUID()}.log`);
      const program = new RunningProgram({
        command: String(node),
        args: ["--expose-gc", join(cwd, file)],
        logFile,
        env: { KVORUM_HTTP_ADDR: agent.httpAddress, ...env },
      });
      printLogOnFailure(logFile, file, () => program.log());
      t.after(() => program.terminate());
      return program;
    };

    it(`keep the shop's last valid settings, and follow a removal, an undo and a restore, on Node ${version}`, async (t) => {
      if (node === undefined) return cannotRun(t, `Node ${version}`);
      const createToken = (Name: string) => json("PUT acl/token", { Policies: [{ Name }] });
      const [shopToken, usersToken] = await Promise.all(["shop", "users"].map(createToken));
      const proxy = await startProxy(t, forwardTo(agent));
      const HOST = `${await freeLoopback()}.1`;
      await kvorum(`kv apply -yes -document shop/settings ${cwd}/shop.yaml`);
      start(t, "users.mjs", { HOST, PORT: "9001", KVORUM_HTTP_TOKEN: usersToken.SecretID });
      const shop = start(t, "shop.mjs", {
        HOST,
        PORT: "9000",
        KVORUM_HTTP_ADDR: proxy.address,
        KVORUM_HTTP_TOKEN: shopToken.SecretID,
      });
      const readGreeting = async () =>
        (await (await fetch(`http://${HOST}:9000`)).text()).split(", Ada")[0];
      const waitForGreeting = (greeting: string) =>
        until(`the shop says ${greeting}`, async () => (await readGreeting()) === greeting);
      const assertKeeps = async (greeting: string, error: RegExp) => {
        await until(`the shop reports ${error}`, () => error.test(shop.log()));
        assert.equal(await readGreeting(), greeting);
      };
      const apply = (greeting: string, timeoutMs = "60000") =>
        kvorum(
          "kv apply -yes -document shop/settings -",
          `greeting: ${greeting}\ntimeoutMs: ${timeoutMs}`,
        );
      await waitForGreeting("Welcome");
      await kvorum(`snapshot save ${cwd}/${version}.snap`);

      await apply("Broken", "soon");
      await assertKeeps("Welcome", /Invalid settings: shop\/settings at timeoutMs/);

      await kvorum(`acl token update -id=${shopToken.AccessorID} -policy-name=extra`);
      await apply("Hi");
      await assertKeeps("Welcome", /Missing permission: key_prefix "shop\/settings"/);
      await kvorum(`acl token update -id=${shopToken.AccessorID} -policy-name=shop`);
      await waitForGreeting("Hi");

      proxy.switchTo((_request, response) => response.writeHead(404).end("no route"));
      await apply("Howdy");
      await assertKeeps("Hi", /404 has no X-Consul-Index/);
      proxy.switchTo(forwardTo(agent));
      await waitForGreeting("Howdy");

      await kvorum("kv apply -yes -document shop/settings -", "timeoutMs: 60000");
      await waitForGreeting("Hello");
      await kvorum("kv undo -yes shop/settings");
      await waitForGreeting("Howdy");
      await kvorum(`snapshot restore ${cwd}/${version}.snap`);
      await waitForGreeting("Welcome");
    });

    it(`verify a service's name, resend unsent requests and keep deadlines, on Node ${version}`, async (t) => {
      if (node === undefined) return cannotRun(t, `Node ${version}`);
      const env = { KVORUM_HTTP_TOKEN: ROOT_TOKEN, NODE_EXTRA_CA_CERTS: join(cwd, "ca.pem") };
      const program = start(t, "node-behavior.mjs", env);
      await until("the program exits", () => !program.running);
      assert.equal((await program.exited).code, 0, program.log());
    });
  }
});
