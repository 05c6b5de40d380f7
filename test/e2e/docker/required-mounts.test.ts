// Services that declare a mount point, on a host whose agent cannot read their files.
import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { missingForSite, Site } from "./bad-day/site.ts";
import { buildBusyboxArchive } from "./daemon.ts";

const UNMOUNTED = /nothing is mounted at \S+\/app\/disk on node h1/;
const REPLACED = /app\/disk on node h1 has another file system/;
const KUBECTL = findCurrentProgram("kubectl");
const missing = missingForSite ?? (KUBECTL ? undefined : "kubectl");
const LABEL = "kvorum.volumes.mounts";

describe("services whose disk is mounted below their directory", { timeout: 600_000 }, () => {
  let site: Site;
  const services = ["shop_db", "stack_web"];

  const listContainers = async (): Promise<readonly string[]> => {
    const listed = await site.host("h1").engine("ps", "--format", "{{.ID}} {{.Command}}");
    return listed.match(/^\w+(?= "sleep 1000")/gm) ?? [];
  };
  const waitForContainers = (): Promise<unknown> =>
    until("all tasks run", async () => (await listContainers()).length === services.length, 90_000);
  const backUp = (): Promise<string> => site.shell(`kvorum volume backup ${site.directory}/app`);

  async function deploy(labels: object): Promise<void> {
    const service = {
      image: "busybox:latest",
      command: ["sleep", "1000"],
      stop_grace_period: "0s",
      volumes: [`${site.directory}/app:/app`, `${site.directory}/inbox:/inbox`],
      labels: { "kvorum.backup.mounts": "/app,/inbox", "kvorum.backup.retain": "9" },
      deploy: { labels, restart_policy: { delay: "1s" } },
    };
    site.write("compose.yaml", JSON.stringify({ name: "shop", services: { db: service } }));
    site.write("stack.yaml", JSON.stringify({ services: { web: service } }));
    await site.shell(`kvorum compose up -d
      kvorum stack deploy --detach --resolve-image never -c stack.yaml stack`);
    await waitForContainers();
  }

  /** Runs a script, and then kills the containers. */
  async function crashAfter(script: string): Promise<void> {
    const containers = await listContainers();
    await site.shell(script);
    await site.host("h1").engine("kill", ...containers);
  }

  /** Waits until every service names a cause, and returns the command that `why` suggests. */
  async function waitForCause(cause: RegExp): Promise<string> {
    for (const command of [...services.map((name) => `why ${name}`), "status"])
      await until(
        `${command} names the cause`,
        async () => cause.test(await site.shell(`kvorum ${command} || true`)),
        90_000,
      );
    assert.deepEqual(await listContainers(), []);
    await assert.rejects(backUp(), cause);
    const why = await site.shell("kvorum why stack_web");
    return /kvorum volume adopt .*?@h1/.exec(why)?.[0] ?? assert.fail(why);
  }

  before(async () => {
    if (missing) return;
    site = new Site(1);
    await site.start("1h");
    const host = site.host("h1");
    const dropped = "--bounding-set=-dac_override,-dac_read_search";
    site.write("agent", `#!/bin/sh\nexec setpriv ${dropped} '${PROGRAM}' "$@"\n`);
    host.program = join(site.directory, "agent");
    chmodSync(host.program, 0o755);
    await host.stopAgent();
    await host.startAgent();
    await buildBusyboxArchive(join(site.directory, "busybox.tar"));
    await host.engine("import", join(site.directory, "busybox.tar"), "busybox:latest");
    await site.shell(`mkdir -p app/disk inbox; echo x > app/settings; echo x > inbox/letter
      for disk in old new; do truncate -s 8M $disk.img; mkfs.ext4 -q -E root_owner=999:999 $disk.img; done
      mount -o loop old.img app/disk; chown 999 inbox; chmod 700 app/disk inbox`);
    await untilSucceeds("the repository exists", () => site.shell("kvorum backup init"));
  });
  after(() => site?.[Symbol.asyncDispose]());

  it("keep their containers when they get the label", async (t) => {
    if (missing) return cannotRun(t, missing);
    await deploy({});
    const containers = await listContainers();
    await deploy({ [LABEL]: `${site.directory}/app/disk` });
    await untilSucceeds("the node records the disk", () =>
      site.shell("grep -r fsid h1/k --include mounts.json"),
    );
    assert.deepEqual(await listContainers(), containers);
  });

  it("can be Kubernetes pods that declare the mount in an annotation", async (t) => {
    if (missing) return cannotRun(t, missing);
    const annotations = { [LABEL]: `${site.directory}/app/disk` };
    const containers = [
      {
        name: "main",
        image: "busybox:latest",
        imagePullPolicy: "Never",
        command: ["sleep", "1000"],
      },
    ];
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "reader", annotations },
      spec: { containers },
    };
    site.write("pod.json", JSON.stringify(pod));
    await untilSucceeds("the pod is created", () =>
      site.shell(
        `kvorum kubeconfig > kubeconfig; ${KUBECTL} --kubeconfig kubeconfig --cache-dir cache apply -f pod.json`,
      ),
    );
    const names = await until("the pod has a service", async () => {
      const listed = await site.host("h1").docker("service", "ls", "--format", "{{.Name}}");
      return /^.*reader.*$/m.exec(listed) ?? undefined;
    });
    services.push(names[0]);
    await waitForContainers();
  });

  it("start with an emptied inbox, whose backup fails until it is adopted", async (t) => {
    if (missing) return cannotRun(t, missing);
    const backUpInbox = `kvorum volume backup ${site.directory}/inbox`;
    await site.shell(backUpInbox);
    await crashAfter("rm inbox/letter");
    await waitForContainers();
    await assert.rejects(site.shell(backUpInbox), /the volume is empty/);
    await site.shell(`kvorum volume adopt --node h1 ${site.directory}/inbox`);
    for (const _ of ["first", "second"]) await site.shell(backUpInbox);
  });

  it("wait after a reboot until the disk is mounted", async (t) => {
    if (missing) return cannotRun(t, missing);
    await site.host("h1").kill();
    await site.host("h1").start();
    await waitForCause(UNMOUNTED);
    await site.shell("mount -o loop old.img app/disk");
    await waitForContainers();
    await backUp();
  });

  it("wait for a replaced disk until it is adopted", async (t) => {
    if (missing) return cannotRun(t, missing);
    await crashAfter("umount app/disk; mount -o loop new.img app/disk");
    const adopt = await waitForCause(REPLACED);
    const inbox = `${site.directory}/inbox`;
    const [backupId] = /^[0-9a-f]{8}\b/m.exec(await site.shell(`kvorum backup ls ${inbox}`)) ?? [];
    const restore = `kvorum volume restore --force --backup ${backupId} ${inbox}`;
    await assert.rejects(site.shell(restore), REPLACED);
    await site.shell(`kvorum compose stop; kvorum service scale --detach stack_web=0
      ${adopt}; ${restore}
      kvorum compose up -d; kvorum service scale --detach stack_web=1`);
    await waitForContainers();
    await backUp();
  });

  it("start without the disk after adopt --empty", async (t) => {
    if (missing) return cannotRun(t, missing);
    await crashAfter("umount app/disk");
    await site.shell(await waitForCause(UNMOUNTED));
    await waitForContainers();
  });
});
