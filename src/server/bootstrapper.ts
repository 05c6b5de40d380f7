import { createEpoch } from "../cluster/raft/index.ts";
import { RecurringTask } from "../lib/platform/index.ts";
import { getErrorMessage } from "../lib/util/errors.ts";
import { Scope } from "../lib/util/scope.ts";
import type { ServerStats } from "../model/index.ts";
import type { ServerContext } from "./context.ts";
import { getServerStats } from "./endpoints/status.ts";
import type { Member } from "./interfaces.ts";
import { BOOTSTRAP_POLL_MS, BOOTSTRAP_VOTE_TTL_MS } from "./limits.ts";

/**
 * Implements `bootstrap_expect`. Bootstraps a cluster once the gossip pool has the expected number
 * of servers and none of them has a log. The server with the lowest ID coordinates and needs a
 * promise from every other server, so one pool cannot form two clusters. The leader adds servers
 * that join later.
 */
export class ClusterBootstrapper implements AsyncDisposable {
  readonly #context: ServerContext;
  readonly #expect: number;
  readonly #scope = new Scope();
  readonly #loop: RecurringTask;
  #lastWarning = "";

  constructor(context: ServerContext, expect: number) {
    this.#context = context;
    this.#expect = expect;
    const { clock, random } = context.platform;
    this.#loop = this.#scope.use(
      new RecurringTask({
        clock,
        run: () => this.#poll(),
        pauseMs: () => BOOTSTRAP_POLL_MS + random.int(BOOTSTRAP_POLL_MS),
        failed: (error) =>
          this.#warnOnce(`Cannot bootstrap the cluster yet: ${getErrorMessage(error)}`),
      }),
    );
    if (expect <= 0) return;
    this.#scope.use(context.members.onChange(() => this.#loop.next(0)));
    this.#loop.next(0);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }

  #isBootstrapped(): boolean {
    const { lastLogIndex, snapshotIndex } = this.#context.raft.status();
    return lastLogIndex > 0 || snapshotIndex > 0;
  }

  async #poll(): Promise<void> {
    if (this.#isBootstrapped()) this.#loop[Symbol.dispose]();
    else await this.#tryBootstrap();
  }

  async #tryBootstrap(): Promise<void> {
    const { settings, raft, platform } = this.#context;
    // New servers can find this one before its own join has led it to an existing cluster.
    if (settings.awaitsFirstJoin?.() === true) return;
    const servers = this.#listLiveServers();
    if (this.#hasConflictingConfig(servers) || servers.length < this.#expect) return;
    const founder = servers
      .filter(({ expect }) => expect === this.#expect)
      .reduce((least, { id }) => (id < least ? id : least), settings.id);
    if (founder !== settings.id) return;
    const startedAt = platform.clock.now();
    const stats = await this.#fetchStats(servers);
    if (!this.#areAllNew(stats) || !(await this.#collectPromises(servers))) return;
    const late = this.#listLiveServers().filter(({ id }) => servers.every((one) => one.id !== id));
    if (!this.#areAllNew(await this.#fetchStats(late))) return;
    if (
      platform.clock.now() - startedAt > BOOTSTRAP_VOTE_TTL_MS / 2 ||
      this.#scope.closed ||
      this.#isBootstrapped()
    )
      return;
    this.#context.logger.info("Found expected number of servers, starting a cluster", {
      servers: servers.map(({ name, address }) => `${name} ${address}`).join(", "),
    });
    await raft.bootstrap(
      servers.map(({ id, name, address }) => ({ id, name, address, suffrage: "voter" })),
      createEpoch(platform.random),
    );
  }

  #listLiveServers(): readonly Member[] {
    return this.#context.members.servers().filter(({ status }) => status === "alive");
  }

  #hasConflictingConfig(servers: readonly Member[]): boolean {
    const other = servers.find(({ expect }) => expect !== 0 && expect !== this.#expect);
    if (other !== undefined)
      this.#warnOnce(
        `Member "${other.name}" has a conflicting expect value (${other.expect} instead of ${this.#expect}); not bootstrapping`,
      );
    const alone = servers.find(({ bootstrap, expect }) => bootstrap && expect === 0);
    if (alone !== undefined)
      this.#warnOnce(
        `Member "${alone.name}" has bootstrap mode enabled; waiting for it to add this server`,
      );
    return other !== undefined || alone !== undefined;
  }

  #fetchStats(servers: readonly Member[]): Promise<ServerStats[]> {
    const { rpc, settings } = this.#context;
    return Promise.all(
      servers.map(({ id, address }) =>
        id === settings.id
          ? getServerStats(this.#context)
          : rpc.call({ id, address }, "Status.Server", {}),
      ),
    );
  }

  #areAllNew(stats: readonly ServerStats[]): boolean {
    const waiting = stats.find(({ condition }) => condition !== undefined);
    if (waiting !== undefined) {
      this.#warnOnce(
        `Server "${waiting.name}" may have data elsewhere, or damaged data; not bootstrapping`,
      );
      return false;
    }
    const old = stats.find(({ empty, servers: known }) => !empty || known.length > 0);
    if (old !== undefined)
      this.#warnOnce(`Server "${old.name}" is in a cluster already; waiting to be added`);
    return old === undefined;
  }

  async #collectPromises(servers: readonly Member[]): Promise<boolean> {
    const { rpc, settings, promises } = this.#context;
    const request = { founder: settings.id, servers: servers.map(({ id }) => id) };
    const own = promises.requestPromise(request);
    if (own !== "") return false;
    for (const { id, address, name } of servers) {
      if (id === settings.id) continue;
      const rejection = await rpc.call({ id, address }, "Status.Pledge", request);
      if (rejection === "") continue;
      this.#warnOnce(`Server "${name}" rejected the bootstrap request: ${rejection}`);
      return false;
    }
    return true;
  }

  /** Logs a warning, but only counts one that repeats the previous one. */
  #warnOnce(text: string): void {
    const level = this.#lastWarning === text ? "debug" : "warn";
    this.#lastWarning = text;
    this.#context.logger[level](text, undefined, { isEvidence: true });
  }
}
