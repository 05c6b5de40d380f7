import assert from "node:assert/strict";
import { Client, HistoryClient } from "../../../../src/api/client/index.ts";
import { type Api, select } from "../api.ts";
import { FLAGS, KEY_NAMES } from "./keys.ts";

const PREFIX = "restored/";

/** Restores a prefix as `kv restore` does: values, flags and lifetimes return, and no lock does. */
export async function checkKeyRestore(api: Api): Promise<void> {
  const { world, random } = api;
  if (world.has("small-logs") || random.chance(0.5)) await api.put(`kv-history/rule/${PREFIX}`);
  const session = select(await api.put("session/create", { Behavior: "delete" }), "ID");
  const queries = ["", "&expires-after=100h", `&acquire=${session}`];
  for (const [at, name] of KEY_NAMES.entries()) {
    const query = `flags=${FLAGS[at % FLAGS.length]}${queries[at % queries.length]}`;
    assert.equal(await api.put(`kv/${PREFIX}${name}?${query}`, random.bytes(at)), true);
  }
  const saved = await api.send("GET", `kv/${PREFIX}?recurse&expiry`);
  await api.put(`kv/${PREFIX}member?acquire=${session}`, "ephemeral");
  const { headers } = await api.send("GET", `kv/${PREFIX}?recurse`);
  await api.put(`session/destroy/${session}`);
  // A key of the ended session returns only if it exists again without that session.
  const wasLocked = (at: number): boolean => at % queries.length === queries.length - 1;
  for (const [at, name] of KEY_NAMES.entries())
    if (!wasLocked(at) && random.chance(0.5)) await api.delete(`kv/${PREFIX}${name}`);
    else await api.put(`kv/${PREFIX}${name}?flags=7&expires-after=1h`, "changed");
  await api.put(`kv/${PREFIX}added%FF`, "added");

  const rules = `key_prefix "${PREFIX}" { policy = "write" }`;
  const { token } = world.plan.acls ? await api.withRules("restorer", rules) : api;
  using client = new Client({ address: random.pick(world.agents).httpAddress, token });
  const history = new HistoryClient(client);
  const plan = await history.planRestore(PREFIX, Number(headers["x-consul-index"]));
  const result = await history.restore(plan);
  assert.deepEqual(result, { restored: KEY_NAMES.length + 1, conflicts: [`${PREFIX}member`] });
  const restored = await api.send("GET", `kv/${PREFIX}?recurse&expiry`);
  // Parsing the JSON would round the flags.
  const omitIndexes = (json: string): string => json.replaceAll(/"\w+Index":\d+/g, "");
  const unlocked = saved.text.replaceAll(`"Session":"${session}",`, "");
  assert.equal(omitIndexes(restored.text), omitIndexes(unlocked));
  for (const name of KEY_NAMES) await api.get(`kv/${PREFIX}${name}`);
}
