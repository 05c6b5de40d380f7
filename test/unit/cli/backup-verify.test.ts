import assert from "node:assert/strict";
import { once } from "node:events";
import { rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { it } from "node:test";
import { runAllSteps } from "../../../src/lib/util/steps.ts";
import { combineHashes, hashTables } from "../../../src/server/index.ts";
import { createStore } from "../daemon/backup/backed-up-store.ts";
import { kvorum } from "./support.ts";

it("`backup verify` exits with 2 for another hash, and with 1 for a gap", async (t) => {
  const { state, settings, control, list, serveTerm } = await createStore(t);
  await serveTerm("a", "b");
  const keyFile = join(settings.directory, "key");
  writeFileSync(keyFile, control.master.export().toString("base64"));
  const server = { Name: "s1", Hash: combineHashes(runAllSteps(hashTables(state.tables))) };
  const report = { Epoch: state.epoch, Index: state.lastIndex, Servers: [server] };
  const backup = { location: settings.directory, isContinuous: true };
  await using agent = createServer(({ method }, response) =>
    response.end(JSON.stringify(method === "GET" ? backup : report)),
  );
  await once(agent.listen(0, "127.0.0.1"), "listening");
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(agent.address() as AddressInfo).port}` };
  const verify = async () => {
    const { code, out, err } = await kvorum(["backup", "verify", `-key-file=${keyFile}`], { env });
    return `${code} ${out}${err}`;
  };
  assert.match(await verify(), /^0 Rebuilt 2 keys.*matches the cluster/s);
  server.Hash = "other";
  assert.match(await verify(), /^2 .*s1 has hash other.*differs from the cluster/s);
  rmSync(list("log")[0] ?? "");
  assert.match(await verify(), /^1 .*missing or damaged/s);
});

it("`backup verify` starts again if its snapshot expires meanwhile", async (t) => {
  const { state, settings, control, serveTerm, write, passInterval } = await createStore(t);
  settings.retain = 1;
  await serveTerm("a");
  const keyFile = join(settings.directory, "key");
  writeFileSync(keyFile, control.master.export().toString("base64"));
  let expiries = 1;
  const checkpoint = async () => {
    const server = { Name: "s1", Hash: combineHashes(runAllSteps(hashTables(state.tables))) };
    const report = { Epoch: state.epoch, Index: state.lastIndex, Servers: [server] };
    if (expiries-- > 0) {
      write("b");
      await passInterval();
    }
    return report;
  };
  const backup = { location: settings.directory, isContinuous: true };
  await using agent = createServer(async ({ method }, response) =>
    response.end(JSON.stringify(method === "GET" ? backup : await checkpoint())),
  );
  await once(agent.listen(0, "127.0.0.1"), "listening");
  const env = { CONSUL_HTTP_ADDR: `127.0.0.1:${(agent.address() as AddressInfo).port}` };
  const verify = () => kvorum(["backup", "verify", `-key-file=${keyFile}`], { env });
  assert.match((await verify()).out, /^Rebuilt 2 keys.*matches the cluster/s);
  expiries = Number.POSITIVE_INFINITY;
  assert.match((await verify()).err, /Raise backup.retain/);
});
