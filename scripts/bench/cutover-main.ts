// Follows the migration guide. It needs its own network, because it uses Consul's default ports.
import { Guide } from "../../test/support/migration/guide.ts";
import { type Host, Site } from "../../test/support/migration/site.ts";
import { PROGRAM } from "../../test/support/programs.ts";
import { sleep } from "../../test/support/until.ts";
import type { CutoverInput } from "./cutover.ts";
import { fill } from "./fill.ts";
import { reportFigure } from "./isolated.ts";

const { keys, rounds }: CutoverInput = JSON.parse(process.argv[2] ?? "");

function report(name: string, ms: number): void {
  reportFigure(0, name, "s", "less", ms / 1000);
}

async function measure(name: string, action: () => Promise<void>): Promise<void> {
  const startedAt = performance.now();
  await action();
  report(name, performance.now() - startedAt);
}

/** Returns the latency of the slowest write during a cutover. Rejects if a write fails. */
async function measurePause(client: Host, server: Host, to: string): Promise<number> {
  let slowestMs = 0;
  let isDone = false;
  const write = async (): Promise<void> => {
    for (; !isDone; await sleep(20)) {
      const startedAt = performance.now();
      await client.put("kv/probe", startedAt);
      slowestMs = Math.max(slowestMs, performance.now() - startedAt);
    }
  };
  const cutover = server.output(PROGRAM, `migrate cutover -to=${to} -max-pause=55s`);
  await Promise.all([write(), cutover.then(console.error).finally(() => (isDone = true))]);
  return slowestMs;
}

await using site = new Site();
await site.printLogsOnFailure(async () => {
  const guide = new Guide(site);
  await site.start();
  await guide.prepare();
  for (const host of site.clients) {
    await guide.preload(host);
    await measure("gap while Kvorum replaces a client", () => guide.swap(host));
  }
  await fill(site.host("s1"), "cutover", { keys, valueBytes: 100 });
  await guide.startServers();
  for (let round = 0; round < rounds; round++)
    for (const store of ["Kvorum", "Consul"])
      report(
        `pause of a cutover to ${store} (${keys.toLocaleString("en-US")} keys)`,
        await measurePause(site.host("c1"), site.host("k1"), store.toLowerCase()),
      );
  for (const host of site.clients)
    await measure("gap while a client goes back to Consul", () => guide.swapBack(host));
});
