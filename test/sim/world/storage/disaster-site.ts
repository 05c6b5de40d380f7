import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { ChangeMirror } from "../../../support/change-mirror.ts";
import type { World, WorldAgent } from "../interfaces.ts";
import { checkReplicasMatch, checkVerification } from "../replicas.ts";

const WITHIN_MS = 180_000;

/** The servers that a disaster strikes, and what their users have written and seen. */
export class DisasterSite {
  readonly servers: readonly WorldAgent[];
  readonly #world: World;
  readonly #name: string;
  /** Resumes with only an index, as the libraries of earlier releases do. */
  readonly #mirror: ChangeMirror;
  readonly #keys: string[] = [];

  constructor(world: World, name: string) {
    this.#world = world;
    this.#name = name;
    this.#mirror = new ChangeMirror(`kv/${name}/`);
    this.servers = world.agents.slice(0, world.plan.servers);
  }

  async until(what: string, condition: () => boolean | Promise<boolean>): Promise<void> {
    assert.ok(await this.#world.until(condition, WITHIN_MS), `${what}: not within ${WITHIN_MS} ms`);
  }

  /** Writes keys, and lets the mirror see them. Unless `isDoomed`, they must survive. */
  async write(count: number, { isDoomed = false } = {}): Promise<void> {
    for (let n = 0; n < count; n++) {
      const key = `${this.#name}/${isDoomed ? "doomed" : "kept"}-${this.#keys.length}-${n}`;
      const put = () => this.#world.leader()?.http("PUT", `/v1/kv/${key}`, { body: key });
      await this.until("a write", async () => (await put())?.status === 200);
      if (!isDoomed) this.#keys.push(key);
    }
    await this.#syncMirror();
  }

  /** Waits until `status` on an agent has a critical problem with this code about a server. */
  untilReported(via: WorldAgent, code: string, { name }: WorldAgent): Promise<void> {
    return this.until(`${code} of ${name}`, async () => {
      const result = await via.http("GET", "/v1/internal/ui/overview");
      const { Problems = [] } =
        result.status === 200 ? result.json<{ Problems: Record<string, string>[] }>() : {};
      return Problems.some(
        ({ Code, Node, Severity }) => Code === code && Node === name && Severity === "critical",
      );
    });
  }

  untilAllConnected(): Promise<void> {
    return this.until("all servers see each other", () =>
      this.servers.every(({ server }) =>
        this.servers.every(({ name }) => server?.pools?.lan.member(name)?.status === "alive"),
      ),
    );
  }

  untilAllVote(): Promise<void> {
    return this.until("all servers vote", () =>
      this.servers.every(({ server }) => {
        const { configuration, leader } = server?.raft.status() ?? {};
        const voters = configuration?.servers.filter(({ suffrage }) => suffrage === "voter");
        return (
          leader !== undefined && !server?.raft.fault && voters?.length === this.servers.length
        );
      }),
    );
  }

  /** Checks that all replicas and the mirror have exactly the keys that had to survive. */
  async checkRecovered(): Promise<void> {
    await this.untilAllVote();
    // Let the new history pass the mirror's index, unless the recovery has skipped that.
    await this.write(30);
    await checkReplicasMatch(this.#world);
    await checkVerification(this.#world);
    const listed = await this.#world.leader()?.http("GET", `/v1/kv/${this.#name}/?recurse`);
    assert.deepEqual([...this.#mirror.rows.keys()].sort(), this.#keys.toSorted());
    assert.ok(isDeepStrictEqual(this.#mirror.list, listed?.json()), "the mirror equals the store");
  }

  async #syncMirror(): Promise<void> {
    this.#mirror.isSynced = false;
    const following = this.#world.leader()?.follow(this.#mirror, this.#world.managementToken);
    await this.until("the mirror is current", () => this.#mirror.isSynced);
    this.#mirror.disconnect();
    await following;
  }
}
