import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { RegistrationFileStore } from "../../../../src/agent/discovery/index.ts";
import { DataEncryption } from "../../../../src/cluster/storage/index.ts";
import { importConsulDirectory } from "../../../../src/daemon/migration/takeover/index.ts";
import { openAgentAcls } from "../../../../src/daemon/roles/access/open.ts";
import { importTokenFile } from "../../../../src/daemon/roles/access/token-file.ts";
import { AgentTokenStore } from "../../../../src/daemon/roles/access/tokens.ts";
import { createRealPlatform } from "../../../../src/lib/platform/index.ts";
import { Scope } from "../../../../src/lib/util/scope.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { kvorum } from "../../cli/support.ts";
import { createServerConfig } from "../../server/cluster.ts";

const NODE_ID = "11111111-2222-3333-4444-555555555555";
const [FIRST, SECOND] = ["a".repeat(64), "b".repeat(32)];

/** Creates a Consul directory with the service `web`, and an encrypted directory for Kvorum. */
async function createHost(t: TestContext) {
  const root = createTempDirectory("takeover");
  const scope = new Scope();
  scope.defer(() => removeDirectory(root));
  t.after(() => scope[Symbol.asyncDispose]());
  const [directory, consulDirectory] = [join(root, "kvorum"), join(root, "consul")];
  const keyFile = join(root, "key");
  writeFileSync(keyFile, Buffer.alloc(32, 1).toString("base64"), { mode: 0o600 });
  const real = createRealPlatform(scope, { log: { level: "error", write: () => {} } });
  const encryption = await DataEncryption.open({ platform: real, directory, keyFile });
  const { files } = encryption;
  const store = new RegistrationFileStore({ directory, files, logger: real.log.logger });
  const write = (name: string, content: object | string): void => {
    const path = join(consulDirectory, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
  };
  write("node-id", NODE_ID);
  write(`services/${FIRST}`, { Token: "secret", Service: { ID: "web", Service: "web" } });
  const paths = [`-data-dir=${directory}`, `-consul-data-dir=${consulDirectory}`];
  return {
    directory,
    consulDirectory,
    store,
    files,
    keyFile,
    write,
    /** Imports as a starting agent does, and returns the IDs of its services. */
    async start(): Promise<readonly string[]> {
      const platform = { ...real, files };
      await importConsulDirectory({
        platform,
        directory,
        consulDirectory,
        encryption,
        importTokenFile,
      });
      return (await store.services()).map(({ definition }) => definition.id);
    },
    export: (flags = [`-data-key-file=${keyFile}`]) =>
      kvorum(["migrate", "export", ...paths, ...flags]),
  };
}

describe("taking over Consul's data directory", () => {
  it("prefers a token that Consul has saved, until the configuration has a new one", async (t) => {
    const host = await createHost(t);
    host.write("acl-tokens.json", { default: "saved" });
    await host.start();
    const startAgent = async (configured: string) => {
      const { access, ...rest } = createServerConfig(1);
      const tokens = new AgentTokenStore({ ...access.tokens, default: configured });
      const acls = { ...access, enabled: true, persistTokens: true };
      const config = { ...rest, dataDir: host.directory, access: acls };
      await openAgentAcls({ tokens, config, platform: { files: host.files } } as never);
      return tokens.forRequests;
    };
    assert.equal(await startAgent("revoked"), "saved");
    assert.equal(await startAgent("revoked"), "saved");
    assert.equal(await startAgent("newer"), "newer");
  });

  it("imports again only after Consul has changed its registrations", async (t) => {
    const host = await createHost(t);
    assert.deepEqual(await host.start(), ["web"]);
    await host.store.deleteService("web");
    host.write("serf/local.snapshot", "clock: 9\n");
    assert.deepEqual(await host.start(), []);
    for (const ID of ["db", "cache"]) {
      host.write(`services/${FIRST}`, { Service: { ID, Service: ID } });
      assert.deepEqual(await host.start(), [ID]);
    }
    rmSync(host.consulDirectory, { recursive: true });
    assert.deepEqual(await host.start(), ["cache"]);
  });

  it("keeps the changes of both agents if Consul has run without an export", async (t) => {
    const host = await createHost(t);
    await host.start();
    const [web = assert.fail()] = await host.store.services();
    await host.store.saveService("new", { ...web, definition: { ...web.definition, id: "new" } });
    await host.store.deleteService("web");
    host.write(`services/${SECOND}`, { Service: { ID: "late /1", Service: "late" } });
    assert.deepEqual((await host.start()).toSorted(), ["late /1", "new"]);
  });

  it("accepts unset fields of a newer Consul and empty files, but no unsupported check", async (t) => {
    const host = await createHost(t);
    const Check = { CheckID: "ping", Name: "ping", ServiceID: "web" };
    const ChkType = { H2PING: "a:1", H2PingUseTLS: false, Interval: 1e9, Future: "" };
    host.write(`checks/${FIRST}`, { Check, ChkType });
    host.write(`checks/${SECOND}`, "");
    await host.start();
    const check = (await host.store.services())[0]?.checks[0];
    assert.deepEqual([check?.intervalMs, check?.h2pingUseTls], [1000, false]);
    host.write(`checks/${SECOND}`, { Check, ChkType: { OSService: "spooler" } });
    await assert.rejects(host.start(), /checks\/b+.*OSService/);
  });

  it("imports a service that has a locality", async (t) => {
    const host = await createHost(t);
    const Locality = { Region: "eu", Zone: "a" };
    host.write(`services/${FIRST}`, {
      Service: { ID: "db", Service: "db", PeerName: "", Locality },
    });
    assert.deepEqual(await host.start(), ["db"]);
  });

  it("refuses a missing directory and that of another node", async (t) => {
    const host = await createHost(t);
    rmSync(host.consulDirectory, { recursive: true });
    await assert.rejects(host.start(), /not the data directory of a Consul agent/);
    host.write("node-id", NODE_ID);
    await host.start();
    host.write("node-id", NODE_ID.replace("1", "9"));
    await assert.rejects(host.start(), /different nodes/);
    assert.match((await host.export()).err, /different nodes/);
  });

  it("warns when it exports a check that an older Consul would drop", async (t) => {
    const host = await createHost(t);
    const Check = { CheckID: "ping", Name: "ping", ServiceID: "web" };
    host.write(`checks/${FIRST}`, { Check, ChkType: { UDP: "a:1", Interval: 1e9 } });
    await host.start();
    const { code, err } = await host.export();
    assert.equal(code, 0);
    assert.match(err, /Consul drops this check before version 1\.13.*ping/);
  });

  it("exports only with -force while Kvorum is the active store", async (t) => {
    const host = await createHost(t);
    await host.start();
    const record = JSON.stringify({ version: 2, store: "kvorum", holdMs: 0 });
    await host.files.replace(join(host.directory, "migration-record.json"), Buffer.from(record));
    assert.match((await host.export()).err, /Kvorum is the active store/);
    assert.equal((await host.export(["-force", `-data-key-file=${host.keyFile}`])).code, 0);
  });

  it("encrypts the imported tokens, and exports only once for each run", async (t) => {
    const host = await createHost(t);
    const readServices = (root: string): string =>
      readdirSync(join(root, "services"))
        .map((name) => readFileSync(join(root, "services", name), "latin1"))
        .join("");
    assert.match((await host.export()).err, /imported nothing/);
    await host.start();
    assert.doesNotMatch(readServices(host.directory), /secret/);
    assert.match((await host.export([])).err, /encrypted/);
    assert.match((await host.export()).out, /^Exported/);
    assert.equal(JSON.parse(readServices(host.consulDirectory)).Token, "secret");
    host.write(`services/${SECOND}`, { Service: { ID: "db", Service: "db" } });
    assert.match((await host.export()).out, /^Nothing to export/);
    assert.deepEqual((await host.start()).toSorted(), ["db", "web"]);
  });
});
