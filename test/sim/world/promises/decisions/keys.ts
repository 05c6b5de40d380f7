import type { AgentRun, WorldAgent } from "../../interfaces.ts";
import { describeResult } from "../../requests.ts";
import { broken, judgeRead, judgeText, unsure } from "../findings.ts";
import type { Commitment } from "../site/cluster.ts";
import type { Site } from "../site/site.ts";

/** The header has whole milliseconds, and a server hears of a commit with the next heartbeat. */
const AGE_TOLERANCE_MS = 500;

export const WRITES_SURVIVE: Commitment = {
  name: "an acknowledged write or delete survives",
  methods: ["KV.Apply"],
  endedBy: ["restored data"],
  vias: "either",
  async prepare({ site, operator }, via) {
    const [kept, deleted] = [`writes-${via}/kept`, `writes-${via}/deleted`];
    await site.administer("DELETE", `kv/${kept}`);
    await site.administer("PUT", `kv/${deleted}`, "old");
    return {
      async decide() {
        const agent = site.random.pick(site.running);
        await operator.send(
          { cli: `kv put ${kept} new`, http: ["PUT", `kv/${kept}`, "new"], agent },
          via,
        );
        await operator.send(
          { cli: `kv delete ${deleted}`, http: ["DELETE", `kv/${deleted}`] },
          via,
        );
      },
      probe: (agent) =>
        judgeText(agent, `kv/writes-${via}/?keys`, { has: [kept], lacks: [deleted] }),
    };
  },
};

export const TRANSACTIONS_SURVIVE: Commitment = {
  name: "a transaction survives as a whole",
  methods: ["Txn.Apply"],
  endedBy: ["restored data"],
  vias: ["http"],
  async prepare({ site }) {
    await site.administer("DELETE", "kv/moved/to");
    await site.administer("PUT", "kv/moved/from", "value");
    const move = [
      { Verb: "delete", Key: "moved/from" },
      { Verb: "set", Key: "moved/to" },
    ];
    return {
      decide: async () =>
        void (await site.administer(
          "PUT",
          "txn",
          move.map((KV) => ({ KV })),
        )),
      probe: (agent) =>
        judgeText(agent, "kv/moved/?keys", { has: ["moved/to"], lacks: ["moved/from"] }),
    };
  },
};

export const RESTORED_KEY: Commitment = {
  name: "a key that was restored from its history stays",
  methods: ["History.Restore"],
  endedBy: ["restored data"],
  vias: "either",
  async prepare({ site, operator }, via) {
    await site.administer("PUT", "kv/undone/key", "value");
    await site.administer("DELETE", "kv/undone/?recurse");
    const request = {
      cli: "kv undo -yes undone/",
      http: ["PUT", "kv-history/undo/undone/?recurse"],
    } as const;
    return {
      decide: async () => void (await operator.send(request, via)),
      probe: (agent) => judgeText(agent, "kv/undone/key?raw", { has: ["value"] }),
    };
  },
};

export const PURGED_VALUE: Commitment = {
  name: "a purged value stays out of the history",
  methods: ["History.Retain", "History.Purge"],
  endedBy: ["emptied history"],
  vias: "either",
  async prepare({ site, operator }, via) {
    const prefix = `history-${via}/`;
    await operator.send(
      {
        cli: `kv retain -max-age=87600h ${prefix}`,
        http: ["PUT", `kv-history/rule/${prefix}?max-age=87600h`],
      },
      via,
    );
    for (const name of ["leaked", "harmless"])
      for (const value of [`${name}-value`, "replacement"])
        await site.administer("PUT", `kv/${prefix}${name}`, value);
    const key = `${prefix}leaked`;
    const [leaked = "", harmless = ""] = ["leaked", "harmless"].map((name) =>
      btoa(`${name}-value`),
    );
    const path = `kv-history/versions/${prefix}?recurse`;
    return {
      async decide() {
        const http = ["DELETE", `kv-history/versions/${key}`] as const;
        await operator.send({ cli: `kv purge-history ${key}`, http }, via);
      },
      probe: (agent) => judgeText(agent, path, { lacks: [leaked] }),
      control: (agent) => judgeText(agent, path, { has: [harmless] }),
    };
  },
};

export const ONE_LOCK_HOLDER: Commitment = {
  name: "a lock has one holder",
  methods: ["Session.Create", "Session.Renew", "Session.Destroy", "KV.Apply"],
  endedBy: ["restored data", "renamed node"],
  canBeMade: (site) => site.world.scheduler.now >= site.locksRefusedUntilMs,
  vias: "either",
  async prepare({ site, operator }, via) {
    const key = `locks/${site.nextSerial()}`;
    const [holder, contender] = [await createSession(site), await createSession(site)];
    const previous = await createSession(site);
    const acquire = (agent: WorldAgent, session: string) =>
      agent.http("PUT", `/v1/kv/${key}?acquire=${session}`, { body: session });
    return {
      async decide() {
        await site.administer("PUT", `kv/${key}?release=${contender}`);
        await site.administer("PUT", `session/destroy/${previous}`);
        await site.administer("PUT", `session/renew/${holder}`);
        const cli = `kv put -acquire -session=${holder} ${key}`;
        await site.waitFor("the lock is acquired", async () => {
          const output = await operator.send(
            { cli, http: ["PUT", `kv/${key}?acquire=${holder}`] },
            via,
          );
          return output.trim() !== "false";
        });
      },
      async probe(agent) {
        const result = await acquire(agent, contender);
        if (result.text.trim() === "false") return undefined;
        const text = `a contender gets ${describeResult(result)}`;
        return result.status === 200 ? broken(text) : unsure(text);
      },
      // A lock delay would also keep the contender out.
      control: (agent) => judgeText(agent, `kv/${key}`, { has: [holder] }),
    };
  },
};

/** Creates a session on the first server, which does not depend on that node's health. */
export async function createSession(site: Site, TTL = "24h"): Promise<string> {
  const body = {
    Node: site.world.agents[0]?.name,
    TTL,
    Checks: [],
    NodeChecks: [],
    LockDelay: "1ms",
  };
  return (await site.administer("PUT", "session/create", body)).json<{ ID: string }>().ID;
}

export const LINEARIZABLE_READS: Commitment = {
  name: "a default read has every acknowledged write",
  methods: [],
  endedBy: ["restored data"],
  vias: ["http"],
  async prepare({ site }) {
    let latest = "";
    const revise = async (): Promise<void> => {
      latest = String(site.nextSerial());
      await site.administer("PUT", "kv/counter", latest);
    };
    await revise();
    return {
      revise,
      probe: (agent) =>
        judgeRead(agent, "kv/counter?raw", ({ text }) =>
          text === latest ? undefined : `it is "${text}" instead of "${latest}"`,
        ),
    };
  },
};

export const STALE_READ_AGE: Commitment = {
  name: "a stale read does not go back, or understate its age",
  methods: [],
  endedBy: ["restored data"],
  vias: ["http"],
  async prepare({ site, backups }) {
    const { scheduler } = site.world;
    const path = `kv/ages/${site.nextSerial()}`;
    /** When each value was acknowledged. The first is 1, and a missing key counts as 0. */
    const writtenMs: number[] = [];
    const seen = new Map<AgentRun | undefined, number>();
    const revise = async (): Promise<void> => {
      await site.administer("PUT", path, String(writtenMs.length + 1));
      writtenMs.push(scheduler.now);
    };
    await revise();
    return {
      revise,
      async probe(agent) {
        const { run } = agent;
        const [askedMs, earlier] = [scheduler.now, seen.get(run) ?? 0];
        const result = await agent.http("GET", `/v1/${path}?raw&stale`);
        if (result.status !== 200 && result.status !== 404) return unsure(describeResult(result));
        const value = Number(result.text);
        seen.set(run, Math.max(value, seen.get(run) ?? 0));
        if (value < earlier) return broken(`${agent.name} answers ${value} after ${earlier}`);
        // The key was also missing between a restore and its undo.
        const replacedMs = Math.max(
          writtenMs[value] ?? askedMs,
          value === 0 ? backups.lastRestoreMs : 0,
        );
        const ageMs = askedMs - replacedMs;
        const statedMs = Number(result.headers["x-consul-lastcontact"]);
        if (ageMs <= statedMs + AGE_TOLERANCE_MS) return undefined;
        return broken(`${agent.name} states ${statedMs} ms for an age of ${Math.floor(ageMs)} ms`);
      },
    };
  },
};
