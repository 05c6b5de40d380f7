import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { type KeyView, watchKeys } from "../../../../src/api/mirror/index.ts";
import { KeyFilter } from "../../../../src/api/mirror/key-filter.ts";
import { Client } from "../../../../src/index.ts";
import { forwardTo, startProxy } from "../../../support/agent-proxy.ts";
import { findClosedPort } from "../../../support/listening.ts";
import { createTempDirectory, removeDirectory } from "../../../support/processes.ts";
import { until } from "../../../support/until.ts";
import { agent, json, ROOT, useAclAgent } from "../consul/acl-agent.ts";

const connect = () => agent.client({ token: ROOT });
const listValues = (view: KeyView) => view.snapshot?.list().map(({ value }) => String(value));
const READ_ALL = 'key_prefix "" { policy = "read" }';

/** Enough keys for a view to confirm their mirror instead of reading them. */
const LARGE = 150;

/** Writes empty keys. */
async function fillFolder(folder: string, count: number): Promise<void> {
  const sets = Array.from({ length: count }, (_, at) => ({
    KV: { Verb: "set", Key: folder + at },
  }));
  while (sets.length > 0) await json("PUT txn", sets.splice(0, 50));
}

async function createToken(Name: string, Rules: string) {
  const { ID } = await json("PUT acl/policy", { Name, Rules });
  const { SecretID, AccessorID } = await json("PUT acl/token", { Policies: [{ ID }] });
  const setRules = (rules: string) => json(`PUT acl/policy/${ID}`, { Name, Rules: rules });
  return { token: SecretID as string, accessor: AccessorID as string, setRules };
}

describe("the prefixes of a selection", () => {
  it("omit each name that another one contains", () => {
    const filter = new KeyFilter({ keys: ["/a/b", "a/b2", "c/d"], folders: ["c/", "e/"] });
    assert.deepEqual(filter.prefixes, ["a/b", "c/", "e/"]);
    const keys = ["a/b", "a/b/x", "a/b3", "c", "c/x", "e"];
    assert.deepEqual(
      keys.filter((key) => filter.includes(key)),
      ["a/b", "a/b/x", "c/x"],
    );
  });

  it("widen only the deepest names when there are too many", () => {
    const keys = Array.from({ length: 1_000 }, (_, at) => `users/all/${at}/name`);
    const filter = new KeyFilter({ keys: [...keys, "top/key"], folders: [] });
    assert.deepEqual(filter.prefixes, ["top/key", "users/all/"]);
  });
});

describe("a view of several keys [slow]", () => {
  useAclAgent();

  for (const options of [{}, { stream: false }, { stale: true }])
    for (const otherKeys of [0, LARGE])
      it(`never shows a part of a transaction, with ${JSON.stringify(options)} and ${otherKeys} other keys`, async () => {
        using client = connect();
        const write = (value: number) =>
          client.transaction(
            ["one/a", "two/b", "three/c"].map((key) => ({ verb: "set", key, value: `${value}` })),
          );
        await write(0);
        await fillFolder("three/", otherKeys);
        const seen: unknown[][] = [];
        let view: KeyView | undefined;
        const onChange = () => view && seen.push(listValues(view)?.filter(Boolean) ?? []);
        const selection = { keys: ["one/a", "two/b"], folders: ["three/"] };
        await using started = await watchKeys(client, selection, { ...options, onChange });
        view = started;
        for (let value = 1; value <= 60; value++) await write(value);
        await until("the last write arrives", () => seen.at(-1)?.[0] === "60");
        assert.deepEqual(
          seen.filter((values) => values.length !== 3 || new Set(values).size > 1),
          [],
        );
        await json("DELETE kv/three/?recurse");
      });

  for (const stream of [true, false]) {
    it(`reads no large prefix in a transaction, with stream: ${stream}`, async (t) => {
      using client = connect();
      await fillFolder("large/", LARGE);
      const requests = t.mock.method(client, "ask");
      const selection = { keys: ["small"], folders: ["large/"] };
      await using view = await watchKeys(client, selection, { stream });
      for (const key of ["small", "large/7", "small"]) {
        const value = randomUUID();
        await json(`PUT kv/${key}`, value);
        await until("the key arrives", () => view.snapshot?.get(key)?.value.includes(value));
      }
      await json("DELETE kv/large/7");
      await until("the deletion arrives", () => view.snapshot?.list().length === LARGE);
      const bodies = new Set(requests.mock.calls.map((call) => call.arguments[2]?.body));
      assert.deepEqual([...bodies], ['[{"KV":{"Verb":"get-tree","Key":"small"}}]']);
    });

    for (const event of ["transaction", "restore"])
      it(`does not use a large mirror that has missed a ${event}, with stream: ${stream}`, async (t) => {
        using root = connect();
        const write = (value: string) =>
          root.transaction(["late/a", "prompt"].map((key) => ({ verb: "set", key, value })));
        await fillFolder("late/", LARGE);
        await write("saved");
        const { body: saved } = await root.ask("GET", "/v1/snapshot");
        await write("old");
        const forward = forwardTo(agent);
        let isLate = false;
        let hasStream = false;
        const proxy = await startProxy(t, (request, response) => {
          const { url = "" } = request;
          const isStream = url.includes("changes/kv/late/");
          if (url.includes("recurse") ? url.includes("late/") : isStream && !hasStream) {
            const send = response.write.bind(response);
            t.mock.method(response, "write", (chunk: Buffer) => isLate || send(chunk));
            const end = response.end.bind(response);
            t.mock.method(response, "end", (chunk: Buffer) => (isLate ? response : end(chunk)));
          }
          hasStream ||= isStream;
          forward(request, response);
        });
        using client = new Client({ address: proxy.address, token: ROOT });
        const selection = { keys: ["prompt"], folders: ["late/"] };
        await using view = await watchKeys(client, selection, { stream });
        isLate = true;
        await (event === "restore"
          ? root.ask("PUT", "/v1/snapshot", { body: saved })
          : write("saved"));
        await until("the change arrives", () =>
          view.snapshot?.get("prompt")?.value.includes("saved"),
        );
        assert.equal(String(view.snapshot?.get("late/a")?.value), "saved");
      });
  }

  it("follows more keys than a client has streams", async () => {
    using client = connect();
    const keys = Array.from({ length: 300 }, (_, at) => `many/${at}/value`);
    await using view = await watchKeys(client, { keys: [...keys, "other"], folders: [] });
    await client.kv.put("many/7/unselected", "no");
    await client.kv.put("many/299/value", "yes");
    await until("the key arrives", () => listValues(view)?.length);
    assert.deepEqual(listValues(view), ["yes"]);
  });

  for (const [at, selection] of [
    { keys: ["open/a", "closed/missing"], folders: [] },
    { keys: ["open/a"], folders: ["closed/"] },
    { keys: [], folders: ["", "closed/"] },
    { keys: ["closed/missing"], folders: [""] },
  ].entries())
    it(`is denied with any part of ${JSON.stringify(selection)}, also later`, async () => {
      const denying = `${READ_ALL} key_prefix "closed/" { policy = "deny" }`;
      const { token, setRules } = await createToken(`parts-${at}`, denying);
      using client = agent.client({ token });
      await assert.rejects(watchKeys(client, selection), { code: "permission-denied" });
      await using view = await watchKeys(client, selection, { atStart: "retry" });
      await until("the denial arrives", () => view.error?.code === "permission-denied");
      assert.equal(view.snapshot, undefined);
      await setRules(READ_ALL);
      await until("the keys arrive", () => view.snapshot && !view.error);
      await setRules(denying);
      await until("the denial returns", () => view.error?.code === "permission-denied");
    });

  it("keeps a key that a rotated token may not read, and continues with the next token", async (t) => {
    const directory = createTempDirectory("view");
    t.after(() => removeDirectory(directory));
    const tokenFile = join(directory, "token");
    const first = await createToken("first", READ_ALL);
    const weak = await createToken("weak", `${READ_ALL} key "rotated/b/x" { policy = "deny" }`);
    using root = connect();
    for (const key of ["rotated/a", "rotated/b/x", "rotated/b/y"]) await root.kv.put(key, "1");
    writeFileSync(tokenFile, first.token);
    using client = new Client({ address: agent.httpAddress ?? "", tokenFile });
    await using view = await watchKeys(client, { keys: ["rotated/a"], folders: ["rotated/b/"] });
    writeFileSync(tokenFile, weak.token);
    await root.kv.put("rotated/a", "2");
    await until("the denial arrives", () => view.error?.message.includes('key "rotated/b/x"'));
    assert.deepEqual(listValues(view), ["1", "1", "1"]);
    writeFileSync(tokenFile, (await createToken("next", READ_ALL)).token);
    await json(`DELETE acl/token/${first.accessor}`);
    await root.kv.put("rotated/b/y", "3");
    await until("both changes arrive", () => listValues(view)?.join() === "2,1,3" && !view.error);
  });

  it("reports an absent agent at the start, or retries if it is told to", async () => {
    using client = new Client({ address: `127.0.0.1:${await findClosedPort()}` });
    const selection = { keys: ["a", "b"], folders: [] };
    await assert.rejects(watchKeys(client, selection), { name: "TransportError" });
    await using view = await watchKeys(client, selection, { atStart: "retry" });
    await until("the failure is reported", () => view.error);
    assert.equal(view.snapshot, undefined);
  });
});
