// Services with a disk below their directory, on a host whose agent cannot read their files.
import assert from "node:assert/strict";
import { chmodSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { cannotRun } from "../../support/missing.ts";
import { findCurrentProgram, PROGRAM } from "../../support/programs.ts";
import { until, untilSucceeds } from "../../support/until.ts";
import { missingForSite, Site } from "./bad-day/site.ts";
import { buildBusyboxArchive } from "./daemon.ts";

const UNMOUNTED = /missing on node h1; mount its disk at \S+\/app\/disk,/;
const REPLACED = /mount the earlier disk \(.+\) at \S+\/app\/disk,/;
const KUBECTL = findCurrentProgram("kubectl");
const missing = missingForSite ?? (KUBECTL ? undefined : "kubectl");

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

  async function deploy(): Promise<void> {
    const service = {
      image: "busybox:latest",
      command: ["sleep", "1000"],
      stop_grace_period: "0s",
      volumes: [`${site.directory}/app:/app`, `${site.directory}/inbox:/inbox`],
      labels: { "kvorum.backup.mounts": "/app,/inbox", "kvorum.backup.retain": "9" },
      deploy: { restart_policy: { delay: "1s" } },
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
    return /kvorum volume adopt --node h1 \S+\/app\b/.exec(why)?.[0] ?? assert.fail(why);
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

  it("start as a Compose service, a stack and a pod", async (t) => {
    if (missing) return cannotRun(t, missing);
    await deploy();
    const volumes = [{ name: "app", hostPath: { path: `${site.directory}/app` } }];
    const containers = [
      {
        name: "main",
        image: "busybox:latest",
        imagePullPolicy: "Never",
        command: ["sleep", "1000"],
        volumeMounts: [{ name: "app", mountPath: "/app" }],
      },
    ];
    const pod = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "reader" },
      spec: { containers, volumes },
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

  it("start with an emptied inbox, which is backed up", async (t) => {
    if (missing) return cannotRun(t, missing);
    const backUpInbox = `kvorum volume backup ${site.directory}/inbox`;
    await site.shell(backUpInbox);
    await crashAfter("rm inbox/letter");
    await waitForContainers();
    assert.doesNotMatch(await site.shell(`${backUpInbox} 2>&1`), /empty/);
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
    await site.shell(await waitForCause(REPLACED));
    await waitForContainers();
    await backUp();
  });

  it("start without the disk once that is adopted", async (t) => {
    if (missing) return cannotRun(t, missing);
    await crashAfter("umount app/disk");
    await site.shell(await waitForCause(UNMOUNTED));
    await waitForContainers();
  });
});
