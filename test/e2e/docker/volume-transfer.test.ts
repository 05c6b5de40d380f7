// Moves, exports and imports volumes on three hosts.
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import {
  DockerClient,
  parseDockerHost,
  requireExistingVolume,
} from "../../../src/lib/docker-client/index.ts";
import { realClock } from "../../../src/lib/platform/index.ts";
import { cannotRun } from "../../support/missing.ts";
import { until } from "../../support/until.ts";
import {
  missingForPostgres,
  POSTGRES_DATA,
  POSTGRES_IMAGE,
  PostgresCluster,
  WriteLoad,
} from "./postgres-cluster.ts";

const CREATE_FILES = `mkdir -p d/e; echo text > d/file; ln d/file hard; ln -s /etc/passwd link
  mkfifo pipe; echo x | dd of=sparse bs=1M seek=900 status=none; echo x > tool
  chown -h 1234:5678 . d link tool; chmod 4750 tool; chmod 2700 d
  find . -exec touch -h -d '2001-02-03 04:05:06.5' {} +`;
const LIST_FILES = "find . -printf '%p %y %m %U %G %n %T@ %l\\n' | sort; cat hard; du -k sparse";

describe("volume transfers between three hosts", { timeout: 600_000 }, () => {
  const cluster = new PostgresCluster();
  const createService = (name: string, node: string, rest: string): Promise<string> =>
    cluster.shell(`kvorum node update --availability active ${node}
      for other in h1 h2 h3; do [ $other = ${node} ] || kvorum node update --availability pause $other; done
      kvorum service create -q --no-resolve-image --name ${name} ${rest}
      for other in h1 h2 h3; do kvorum node update --availability active $other; done`);
  const waitForTask = (service: string, node: string): Promise<unknown> =>
    until(
      `${service} runs on ${node}`,
      async () => {
        const format = "--format={{.Node}} {{.CurrentState}}";
        const tasks = await cluster.manager.docker("service", "ps", service, format);
        return tasks.includes(`${node} Running`);
      },
      120_000,
    );
  const inVolume = async (node: string, script: string): Promise<string> => {
    const host = cluster.host(node);
    const directory = await host.engine("volume", "inspect", "-f", "{{.Mountpoint}}", "files");
    return host.command("sh", "-ec", `cd ${directory}; ${script}`);
  };
  let files = "";

  before(async () => {
    if (missingForPostgres !== undefined) return;
    await cluster.startHosts();
    await cluster.formSwarm();
  });
  after(() => cluster[Symbol.asyncDispose]());

  it("drains PostgreSQL's node under write load, and loses no acknowledged write", async (t) => {
    if (missingForPostgres !== undefined) return cannotRun(t, missingForPostgres);
    await createService(
      "db",
      "h2",
      `-p 5432:5432 --mount src=pg,dst=${POSTGRES_DATA} ${POSTGRES_IMAGE}`,
    );
    await using load = new WriteLoad(cluster);
    await load.waitForWrites();
    const output = await cluster.shell("kvorum node update --availability drain --move-volumes h2");
    assert.match(output, /^Moved pg .* from h2 to h[13]/);
    await load.waitForWrites();
    assert.deepEqual(await load.listLost(), []);
    const format = "--format={{.Spec.Availability}}";
    assert.equal(await cluster.manager.docker("node", "inspect", "h2", format), "drain");
    assert.match(await cluster.host("h2").engine("volume", "ls", "-q"), /^pg$/m);
  });

  it("moves every kind of file, after a first attempt whose target went away", async (t) => {
    if (missingForPostgres !== undefined) return cannotRun(t, missingForPostgres);
    const command = `--init --mount src=files,dst=/data ${POSTGRES_IMAGE} sleep 1000`;
    await createService("app", "h2", command);
    await inVolume("h2", CREATE_FILES);
    files = await inVolume("h2", LIST_FILES);
    const target = cluster.host("h3");
    // The firewall makes the copy hang after its volume has been created.
    const source = cluster.host("h2").address;
    await target.command(
      "iptables",
      "-A",
      "OUTPUT",
      "-p",
      "tcp",
      "-d",
      source,
      "--dport",
      "32768:",
      "-j",
      "DROP",
    );
    const failed = assert.rejects(cluster.shell("kvorum volume move files h3"), /stays on h2/);
    const hasCopy = async (): Promise<boolean> =>
      /^files$/m.test(await target.engine("volume", "ls", "-q"));
    await until("the target has created its copy", hasCopy, 120_000);
    await target.stopAgent();
    await cluster.shell("kvorum volume cancel files || true");
    await failed;
    await waitForTask("app", "h2");
    await target.command("iptables", "-F", "OUTPUT");
    await target.startAgent();
    await until("the unfinished copy is gone", async () => !(await hasCopy()), 120_000);

    await until(
      "the move succeeds",
      async () => (await cluster.shell("kvorum volume move files h3")) !== "",
      120_000,
    );
    await waitForTask("app", "h3");
    assert.equal(await inVolume("h3", LIST_FILES), files);
  });

  it("relies on a mount for which the engine creates no missing volume", async (t) => {
    if (missingForPostgres !== undefined) return cannotRun(t, missingForPostgres);
    const host = cluster.host("h1");
    using engine = new DockerClient(parseDockerHost(host.engineAddress), realClock);
    const Mounts = [requireExistingVolume({ Type: "volume", Source: "pruned", Target: "/data" })];
    const body = { Image: POSTGRES_IMAGE, HostConfig: { Mounts } };
    const create = () => engine.request({ method: "POST", path: "/containers/create", body });
    await assert.rejects(create(), /invalid option/);
    assert.doesNotMatch(await host.engine("volume", "ls", "-q"), /pruned/);
    await host.engine("volume", "create", "pruned");
    await create();
  });

  it("imports an export, and keeps the data if the archive is truncated", async (t) => {
    if (missingForPostgres !== undefined) return cannotRun(t, missingForPostgres);
    await cluster.shell("kvorum volume export files files.tgz; tar tzf files.tgz d/file");
    await inVolume("h3", "rm -r d; touch later");
    const truncated = "zcat files.tgz | head -c 6000 | kvorum volume import files";
    await assert.rejects(cluster.shell(truncated), /h3: invalid archive: it is truncated/);
    await waitForTask("app", "h3");
    assert.equal(await inVolume("h3", "ls -A | xargs"), "hard later link pipe sparse tool\n");
    await cluster.shell("kvorum volume import --keep-setuid files files.tgz");
    await waitForTask("app", "h3");
    assert.equal(await inVolume("h3", LIST_FILES), files);
  });
});
