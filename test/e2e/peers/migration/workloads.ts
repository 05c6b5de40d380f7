import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { Api } from "../../../support/api.ts";
import { CONSUL, type Host, type Site } from "../../../support/migration/site.ts";
import { findCurrentProgram } from "../../../support/programs.ts";
import { sleep, until } from "../../../support/until.ts";

export const VAULT = findCurrentProgram("vault") ?? "vault-from-scripts/peers";

const REQUEST = { timeoutMs: 60_000 };
const PAUSE_MS = 100;
const LOCK_KEYS = ["vault/core/lock", "app/job/.lock"];
const RULES = {
  vault: `key_prefix "vault/" { policy = "write" } service "vault" { policy = "write" }
    agent_prefix "" { policy = "read" } session_prefix "" { policy = "write" }`,
  app: `key_prefix "app/" { policy = "write" } key "app/secret" { policy = "deny" }
    agent_prefix "" { policy = "read" } session_prefix "" { policy = "write" }`,
  dns: 'node_prefix "" { policy = "read" } service_prefix "" { policy = "read" }',
};

/** A client that repeats one request through one host. */
interface Loop {
  readonly name: string;
  readonly host: Host;
  /** When the last successful request started. */
  succeededAt: number;
}

/**
 * The applications of a site with three clients. Each client has a writer, a watcher, a DNS client
 * and a session. Vault and `consul lock` run on c1 and c2, and `web` is drained on c3.
 */
export class Workloads implements AsyncDisposable {
  /** The duration of the slowest successful write. A test may reset it. */
  slowestWriteMs = 0;
  readonly #site: Site;
  readonly #loops: Loop[] = [];
  readonly #running: Promise<void>[] = [];
  readonly #violations: string[] = [];
  /** The hosts whose requests may fail, and when one did. */
  readonly #interrupted = new Map<Host, number[]>();
  readonly #acknowledged: string[] = [];
  readonly #sessions = new Map<Host, string>();
  readonly #services: { host: Host; name: string }[] = [];
  readonly #vaults: Api[] = [];
  #appToken = "";
  #vaultToken = "";
  #secretVersion = 0;
  #isStopped = false;

  constructor(site: Site) {
    this.#site = site;
  }

  async start(): Promise<void> {
    const site = this.#site;
    this.#appToken = await this.#createToken("app");
    const dnsToken = await this.#createToken("dns");
    await site.host("c3").put("agent/service/maintenance/web?enable=true");
    for (const host of site.clients) {
      // DNS depends on this token, which exists only in the data directory.
      await host.put("agent/token/default", { Token: dnsToken });
      await this.register(host, `api-${host.name}`);
      const NodeChecks = ["serfHealth", `service:api-${host.name}`];
      const create = () => host.put("session/create", { NodeChecks });
      const { ID } = await until("a session", create);
      await host.put(`kv/held/${host.name}?acquire=${ID}`);
      this.#sessions.set(host, ID);
    }
    const pair = site.clients.slice(0, 2);
    await this.#startVaults(pair);
    for (const host of pair) this.#startLock(host);
    for (const host of site.clients) await this.#startClients(host);
    await this.#waitForLockHolders();
  }

  /** Registers a passing service and a drained one over HTTP. `verify` expects both. */
  async register(host: Host, name: string): Promise<void> {
    await host.put("agent/service/register", { Name: name, Check: { TTL: "1h" } });
    await host.put(`agent/check/pass/service:${name}`);
    await host.put("agent/service/register", { Name: `${name}-drained` });
    await host.put(`agent/service/maintenance/${name}-drained?enable=true`);
    this.#services.push({ host, name });
  }

  /** Writes keys with values of 100 bytes, which `verify` expects. */
  async addKeys(count: number): Promise<void> {
    const Value = Buffer.alloc(100, "v").toString("base64");
    const keys = Array.from({ length: count }, (_, at) => `app/data/bulk/${at}`);
    while (keys.length > 0) {
      const batch = keys.splice(-64);
      const operations = batch.map((Key) => ({ KV: { Verb: "set", Key, Value } }));
      await this.#site.host("c1").put("txn", operations);
      this.#acknowledged.push(...batch);
    }
  }

  /**
   * Runs `action`, and lets requests through `hosts` fail until they work again. Wrong responses
   * still count. Returns the milliseconds between the first and the last failure.
   */
  async interrupt(hosts: readonly Host[], action: () => Promise<unknown>): Promise<number> {
    const failedAt: number[] = [];
    for (const host of hosts) this.#interrupted.set(host, failedAt);
    await action();
    await this.#waitForProgress();
    for (const host of hosts) this.#interrupted.delete(host);
    return (failedAt.at(-1) ?? 0) - (failedAt[0] ?? 0);
  }

  /**
   * Runs `action`, and asserts that Vault's leader and the holder of `consul lock` stay the same.
   * Both give up their lock if their agent restarts slowly, so this first waits for holders.
   */
  async keepingLocks(action: () => Promise<unknown>): Promise<void> {
    const before = await this.#waitForLockHolders();
    await action();
    await this.#waitForProgress();
    assert.deepEqual(await this.#waitForLockHolders(), before);
    const path = "/v1/cubbyhole/version";
    const read = await this.#callActiveVault("GET", path);
    if (this.#secretVersion > 0) assert.equal(JSON.parse(read).data.version, this.#secretVersion);
    await this.#callActiveVault("PUT", path, JSON.stringify({ version: ++this.#secretVersion }));
  }

  /** Asserts that nothing was lost, and that no request has failed without permission. */
  async verify(): Promise<void> {
    await this.#waitForProgress();
    assert.deepEqual(this.#violations, []);
    assert.equal(this.#readFile("overlaps"), "", "the lock had two holders");
    for (const [host, session] of this.#sessions) {
      const expected = [...this.#acknowledged];
      const stored = new Set(await host.get<string[]>("kv/app/data/?keys&consistent"));
      const lost = expected.filter((key) => !stored.has(key));
      assert.deepEqual(lost, [], `${host.name} lacks acknowledged writes`);
      assert.equal(await getHolder(host, `held/${host.name}`), session, host.name);
      await this.#verifyDenials(host);
    }
    for (const { host, name } of this.#services) {
      const local = await host.get<Record<string, { Status: string }>>("agent/checks");
      assert.equal(local[`service:${name}`]?.Status, "passing", name);
      assert.equal(local[`_service_maintenance:${name}-drained`]?.Status, "critical", name);
      await until(`${name} is in the catalog`, async () => {
        const passing = await host.get<unknown[]>(`health/service/${name}?passing`);
        const drained = await host.get<unknown[]>(`health/checks/${name}-drained`);
        return passing.length === 1 && drained.length === 1;
      });
    }
    for (const vault of this.#vaults) {
      const status = (await vault.json("GET", "/v1/sys/seal-status")) as { sealed: boolean };
      assert.equal(status.sealed, false);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isStopped = true;
    for (const api of [...this.#vaults, ...this.#site.clients.map(({ api }) => api)]) api.close();
    await Promise.all(this.#running);
  }

  async #verifyDenials(host: Host): Promise<void> {
    const probes = [
      ["GET", "kv/app/secret"],
      ["PUT", "kv/other"],
      ["GET", "acl/tokens"],
      ["PUT", "agent/maintenance?enable=true"],
    ] as const;
    for (const token of [this.#appToken, ""])
      for (const [method, path] of probes) {
        const headers = { "X-Consul-Token": token };
        const { status } = await host.api.request(method, `/v1/${path}`, { headers });
        assert.equal(status, 403, `${method} ${path} on ${host.name}`);
      }
  }

  async #createToken(Name: keyof typeof RULES): Promise<string> {
    const host = this.#site.host("s1");
    await host.put("acl/policy", { Name, Rules: RULES[Name] });
    await host.put("acl/role", { Name, Policies: [{ Name }] });
    return (await host.put<{ SecretID: string }>("acl/token", { Roles: [{ Name }] })).SecretID;
  }

  async #startClients(host: Host): Promise<void> {
    const options = { ...REQUEST, headers: { "X-Consul-Token": this.#appToken } };
    const counter = `/v1/kv/app/counter/${host.name}`;
    await host.api.json("PUT", counter, { ...options, body: "0" });
    let [sent, written, index] = [0, 0, 0];
    this.#repeat("writer", host, async () => {
      const key = `app/data/${host.name}/${++sent}`;
      const startedAt = performance.now();
      const isCreated = await host.api.json("PUT", `/v1/kv/${key}?cas=0`, options);
      if (isCreated !== true) this.#violations.push(`${key} was written twice`);
      this.#acknowledged.push(key);
      await host.api.json("PUT", counter, { ...options, body: String(sent) });
      written = sent;
      this.slowestWriteMs = Math.max(this.slowestWriteMs, performance.now() - startedAt);
    });
    this.#repeat("watcher", host, async () => {
      const floor = written;
      const response = await host.api.request("GET", `${counter}?raw&index=${index}`, options);
      if (response.status === 404) this.#violations.push(`${counter} was missing`);
      assert.equal(response.status, 200, String(response.body));
      const next = Number(response.headers["x-consul-index"]);
      if (next < index || Number(response.body) < floor)
        this.#violations.push(`${counter} went from ${floor}@${index} to ${response.body}@${next}`);
      index = next;
    });
    const resolver = new Resolver({ timeout: 5000, tries: 1 });
    resolver.setServers([`${host.ip}:8600`]);
    const resolve = async () => String((await resolver.resolve4("web.service.consul")).sort());
    const expected = `${this.#site.host("c1").ip},${this.#site.host("c2").ip}`;
    await until("DNS has both instances", async () => (await resolve()) === expected);
    this.#repeat("DNS", host, async () => {
      const found = await resolve();
      if (found !== expected) this.#violations.push(`DNS on ${host.name} returned ${found}`);
    });
  }

  #repeat(name: string, host: Host, request: () => Promise<void>): void {
    const loop: Loop = { name, host, succeededAt: 0 };
    const run = async (): Promise<void> => {
      for (; !this.#isStopped; await sleep(PAUSE_MS)) {
        const startedAt = performance.now();
        try {
          await request();
          loop.succeededAt = startedAt;
        } catch (error) {
          const failedAt = this.#interrupted.get(host);
          if (failedAt !== undefined) failedAt.push(performance.now());
          else this.#violations.push(`${new Date().toISOString()} ${name}@${host.name}: ${error}`);
        }
      }
    };
    this.#loops.push(loop);
    this.#running.push(run());
  }

  async #waitForProgress(): Promise<void> {
    const now = performance.now();
    for (const loop of this.#loops)
      await until(`${loop.name}@${loop.host.name} succeeds`, () => loop.succeededAt > now);
  }

  /** Runs `consul lock` as a supervisor would. A file lock detects a second holder. */
  #startLock(host: Host): void {
    const job = `exec 9>job.lock; flock -n 9 || echo ${host.name} >>overlaps
      echo $$ >job.pid; exec sleep 3600`;
    const script = 'cd "$HOME"; while :; do "$0" lock app/job "$1"; sleep 1; done';
    const env = { ...host.env, CONSUL_HTTP_TOKEN: this.#appToken, SHELL: "/bin/sh" };
    this.#site.spawn(`lock-${host.name}`, "sh", ["-c", script, CONSUL, job], env);
  }

  /** Returns the PID of the locked job and the sessions of both locks. */
  #waitForLockHolders(): Promise<unknown> {
    const read = async (): Promise<unknown> => {
      const pid = Number(this.#readFile("job.pid"));
      assert.match(readFileSync(`/proc/${pid}/stat`, "utf8"), /\(sleep\) [^Z]/);
      await this.#callActiveVault("GET", "/v1/sys/mounts");
      const host = this.#site.host("c3");
      return [pid, ...(await Promise.all(LOCK_KEYS.map((key) => getHolder(host, key))))];
    };
    return until("both locks have a running holder", read, undefined, 250);
  }

  async #startVaults(hosts: readonly Host[]): Promise<void> {
    const token = await this.#createToken("vault");
    let key = "";
    for (const { name, ip } of hosts) {
      const file = this.#site.path(`vault-${name}.json`);
      const config = {
        storage: { consul: { address: `${ip}:8500`, token } },
        listener: { tcp: { address: `${ip}:8200`, tls_disable: true } },
        api_addr: `http://${ip}:8200`,
        disable_mlock: true,
      };
      writeFileSync(file, JSON.stringify(config));
      this.#site.spawn(`vault-${name}`, VAULT, ["server", `-config=${file}`]);
      const vault = new Api(ip, 8200);
      this.#vaults.push(vault);
      const put = (path: string, body: object) =>
        vault.json("PUT", `/v1/sys/${path}`, { ...REQUEST, body: JSON.stringify(body) });
      await until("Vault listens", () => vault.json("GET", "/v1/sys/seal-status"));
      if (key === "") {
        const init = await put("init", { secret_shares: 1, secret_threshold: 1 });
        const { keys, root_token } = init as { keys: [string]; root_token: string };
        [key] = keys;
        this.#vaultToken = root_token;
      }
      await put("unseal", { key });
    }
  }

  async #callActiveVault(method: string, path: string, body = ""): Promise<string> {
    const headers = { "X-Vault-Token": this.#vaultToken };
    for (const vault of this.#vaults) {
      if ((await vault.request("GET", "/v1/sys/health")).status !== 200) continue;
      const response = await vault.request(method, path, { ...REQUEST, headers, body });
      assert.ok(response.status < 300 || response.status === 404, String(response.body));
      return String(response.body);
    }
    return assert.fail("No Vault is active");
  }

  #readFile(name: string): string {
    const path = this.#site.path(name);
    return existsSync(path) ? readFileSync(path, "utf8") : "";
  }
}

async function getHolder(host: Host, key: string): Promise<string | undefined> {
  return (await host.get<{ Session?: string }[]>(`kv/${key}?consistent`))[0]?.Session;
}
