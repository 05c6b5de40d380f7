import { it } from "node:test";
import { MANAGEMENT_POLICY_ID } from "../../../../src/model/index.ts";
import { inNamespace } from "../../../support/in-namespace.ts";
import { Guide, tolerateSlowRestarts } from "../../../support/migration/guide.ts";
import { CONSUL, Site } from "../../../support/migration/site.ts";
import { PROGRAM } from "../../../support/programs.ts";
import { until } from "../../../support/until.ts";
import { VAULT, Workloads } from "./workloads.ts";

async function moveThereAndBack(site: Site, workloads: Workloads): Promise<void> {
  const guide = new Guide(site);
  const cutOver = (to: string): Promise<void> =>
    workloads.keepingLocks(async () => console.log(await guide.cutOver(site.host("k1"), to)));
  tolerateSlowRestarts(site);
  await site.start();
  await workloads.start();
  await guide.prepare();

  for (const host of site.clients) {
    await guide.preload(host);
    await workloads.interrupt([host], () => guide.swap(host));
  }
  await workloads.register(site.host("c1"), "while-relaying");
  await guide.startServers();
  await workloads.verify();

  await cutOver("kvorum");
  await workloads.keepingLocks(async () => {
    await Promise.all(site.servers.map((host) => guide.kill(host, "kill -TERM")));
    await workloads.register(site.host("c2"), "on-kvorum");
    await workloads.verify();
    await until("status expects Consul's servers to be stopped", async () =>
      (await site.host("k1").run(PROGRAM, "status")).stdout.includes("It is a Consul server"),
    );
    for (const host of site.servers) guide.startConsul(host);
    for (const host of site.servers) await host.waitUntilServing();
    // Consul's new leader sometimes writes this policy again, which must not block the way back.
    const policy = `acl/policy/${MANAGEMENT_POLICY_ID}`;
    await site.host("s1").put(policy, await site.host("s1").get(policy));
    await guide.waitUntilReady();
  });

  await cutOver("consul");
  await workloads.verify();
  for (const host of site.spares) await guide.kill(host, "kill -KILL $KVORUM_PID");
  for (const host of site.clients) await workloads.interrupt([host], () => guide.swapBack(host));
  await workloads.verify();
}

inNamespace(
  "follows the migration guide",
  { file: import.meta.url, tools: [CONSUL, VAULT] },
  () => {
    it("moves a busy datacenter to Kvorum and back without losing anything", async () => {
      await using site = new Site();
      await using workloads = new Workloads(site);
      await site.printLogsOnFailure(() => moveThereAndBack(site, workloads));
    });
  },
);
