import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { KeyManager } from "../../../../src/cluster/gossip/key-manager.ts";
import { encodeSerfMessage } from "../../../../src/cluster/gossip/wire/serf.ts";

const payload = encodeSerfMessage({
  kind: "key-response",
  result: true,
  message: "",
  keys: ["key"],
  primaryKey: "key",
});

/** Lists the keys of three members, of which the given ones respond to each query in turn. */
async function listKeys(...attempts: string[]) {
  let sent = 0;
  const send = () => {
    const responders = [...(attempts[sent++] ?? "")];
    return {
      async *[Symbol.asyncIterator]() {
        for (const from of responders) yield { from, ack: false, payload };
      },
      [Symbol.dispose]: () => undefined,
    };
  };
  const manager = new KeyManager({ gossip: { aliveCount: 3 } } as never, { send } as never);
  const { responseCount, keys } = await manager.list();
  return { sent, responseCount, holders: keys.get("key") };
}

describe("a key query", () => {
  it("is sent once if every member responds", async () => {
    assert.deepEqual(await listKeys("abc"), { sent: 1, responseCount: 3, holders: 3 });
  });

  it("is repeated if gossip has missed a member, and counts each member once", async () => {
    assert.deepEqual(await listKeys("ab", "bc"), { sent: 2, responseCount: 3, holders: 3 });
  });

  it("ends without a member that stays silent", async () => {
    assert.deepEqual(await listKeys("ab", "ab", "ab"), { sent: 2, responseCount: 2, holders: 2 });
  });
});
