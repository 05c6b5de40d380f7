import assert from "node:assert/strict";
import { Api, addWebServer, select } from "../api.ts";
import type { Feature } from "../interfaces.ts";

const ORIGIN = "http://receiver.test";
const PROBLEM = "node/printer/check-failing";
/** Covers the longest pause between the retries of a delivery. */
const DELIVERED_WITHIN_MS = 330_000;

/** Keeps receivers informed during the faults, and afterwards follows one problem to its end. */
export const notificationsFeature: Feature = {
  name: "notifications",
  share: 0.25,
  excludes: ["quota", "old-version"],
  create(world, random) {
    const api = new Api(world, random);
    /** The problems whose start the webhook has received, but not their end. */
    const open = new Set<string>();
    return {
      extendPlatform: (_run, platform) => ({
        web: addWebServer(platform, ({ url, body = [] }) => {
          if (!url.startsWith(ORIGIN)) return undefined;
          if (world.calmSinceMs === undefined && random.chance(0.3)) return [503, "busy"];
          if (url.endsWith("/webhook")) recordMessage(open, Buffer.from(body).toString());
          return [200, "ok"];
        }),
      }),
      async setUp() {
        for (const Type of ["webhook", "slack", "ntfy"])
          await api.put(`notify/receiver/${Type}`, { Type, URL: `${ORIGIN}/${Type}`, Delay: "2s" });
      },
      check: () => followProblem(api, open),
    };
  },
};

function recordMessage(open: Set<string>, text: string): void {
  const message: Record<"Problems" | "Resolved", { ID: string }[]> = JSON.parse(text);
  for (const { ID } of message.Problems) open.add(ID);
  for (const { ID } of message.Resolved) open.delete(ID);
}

async function followProblem(api: Api, open: ReadonlySet<string>): Promise<void> {
  const { world } = api;
  const setStatus = (Status: string): Promise<unknown> =>
    api.put("catalog/register", {
      Node: "printer",
      Address: "192.0.2.6",
      Check: { Name: "toner", Status },
    });
  await api.put("notify/silence/printer", { Duration: "10h" });
  await setStatus("critical");
  await api.expect("notify", "Silences.*.Match", ["printer"]);
  assert.ok(!(await world.until(() => open.has(PROBLEM), 5_000)), "a silenced problem was sent");
  await api.delete("notify/silence/printer");
  assert.ok(
    await world.until(() => open.has(PROBLEM), DELIVERED_WITHIN_MS),
    "a problem was not sent",
  );
  await setStatus("passing");
  const listUnresolved = (): readonly string[] =>
    [...open].filter((id) => id === PROBLEM || id.endsWith("/node-down"));
  await world.until(() => listUnresolved().length === 0, DELIVERED_WITHIN_MS);
  assert.deepEqual(listUnresolved(), []);
  assert.equal(select(await api.expectStatus(200, "POST", "notify/test/slack"), "Delivered"), true);
  await api.delete("notify/receiver/slack");
  await api.expect("notify", "Receivers.*.Name", ["ntfy", "webhook"]);
}
