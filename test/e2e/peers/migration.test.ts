import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, it } from "node:test";
import { inNamespace } from "../../support/in-namespace.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { findCurrentProgram, findPeerProgram, PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

// Follows docs/guides/migration.md. The namespace has only a loopback interface.

const CONSUL = findPeerProgram("usr/bin/consul") ?? "consul-1.8.7-from-scripts/peers";
const VAULT = findCurrentProgram("vault") ?? "vault-from-scripts/peers";
const ROOT_TOKEN = "11111111-1111-4111-8111-111111111111";
const SERVERS = [1, 2, 3];
const TIMEOUT_MS = 90_000;

const POLICIES = {
  vault: `key_prefix "vault/" { policy = "write" }
    service "vault" { policy = "write" }
    agent_prefix "" { policy = "read" }
    session_prefix "" { policy = "write" }`,
  app: 'key_prefix "app/" { policy = "write" }\nkey "app/secret" { policy = "deny" }',
  elsewhere: 'key_prefix "" { policy = "write" }',
};
const TOKENS = [
  "-policy-name=vault",
  "-role-name=apps",
  "-policy-name=elsewhere",
  "-service-identity=web",
  "-node-identity=s1:dc1 -expires-ttl=1h",
];
/** Commands that test a token's permissions. Each command succeeds only if the token allows it. */
const PROBES = [
  "kv get vault/core/seal-config",
  "kv put app/setting 1",
  "kv get app/secret",
  "services register -name=web",
  "acl policy list",
];

/** Three servers with ACLs, TLS and gossip encryption, and a Vault that stores its data in them. */
class Site {
  readonly directory = createTempDirectory("migration");
  #servers: RunningProgram[] = [];
  #vault: RunningProgram | undefined;

  run(program: string, command: string, env: Record<string, string> = {}) {
    return spawnSync(program, command.split(" "), {
      cwd: this.directory,
      encoding: "utf8",
      env: {
        PATH: process.env["PATH"],
        HOME: this.directory,
        CHECKPOINT_DISABLE: "1",
        CONSUL_HTTP_ADDR: "https://127.0.0.1:8501",
        CONSUL_CACERT: "consul-agent-ca.pem",
        CONSUL_HTTP_TOKEN: ROOT_TOKEN,
        VAULT_ADDR: "http://127.0.0.1:8200",
        ...env,
      },
    });
  }

  /** Runs a command that must succeed, and returns its output. */
  output(program: string, command: string, env: Record<string, string> = {}): string {
    const { status, stdout, stderr } = this.run(program, command, env);
    assert.equal(status, 0, `${command}: ${stderr}`);
    return stdout.trim();
  }

  waitFor(program: string, command: string, env: Record<string, string> = {}): Promise<unknown> {
    return until(command, () => this.run(program, command, env).status === 0, TIMEOUT_MS, 500);
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  writeServerConfigs(): void {
    this.output(CONSUL, "tls ca create");
    this.output(CONSUL, "tls cert create -server");
    const encrypt = this.output(CONSUL, "keygen");
    for (const number of SERVERS) {
      const config = {
        node_name: `s${number}`,
        server: true,
        bootstrap_expect: SERVERS.length,
        retry_join: ["127.0.0.1"],
        retry_interval: "1s",
        bind_addr: `127.0.0.${number}`,
        client_addr: `127.0.0.${number}`,
        data_dir: this.path(`data/s${number}`),
        disable_update_check: true,
        ports: { http: -1, https: 8501 },
        encrypt,
        ca_file: this.path("consul-agent-ca.pem"),
        cert_file: this.path("dc1-server-consul-0.pem"),
        key_file: this.path("dc1-server-consul-0-key.pem"),
        verify_incoming_rpc: true,
        verify_server_hostname: true,
        verify_outgoing: true,
        acl: {
          enabled: true,
          default_policy: "deny",
          tokens: { master: ROOT_TOKEN, agent: ROOT_TOKEN },
        },
        service: { name: `on-s${number}`, token: ROOT_TOKEN },
      };
      writeFileSync(this.path(`s${number}.json`), JSON.stringify(config));
    }
  }

  async startServers(program: string): Promise<void> {
    mkdirSync(this.path("data"), { recursive: true });
    this.#servers = SERVERS.map(
      (number) =>
        new RunningProgram({
          command: program,
          args: ["agent", `-config-file=${this.path(`s${number}.json`)}`],
          logFile: this.path(`s${number}.log`),
          env: { CHECKPOINT_DISABLE: "1" },
        }),
    );
    await this.waitFor(CONSUL, "acl policy read -name=global-management");
  }

  async startVault(token: string): Promise<void> {
    const consul = {
      address: "127.0.0.1:8501",
      scheme: "https",
      token,
      tls_ca_file: this.path("consul-agent-ca.pem"),
    };
    const config = {
      storage: { consul },
      listener: { tcp: { address: "127.0.0.1:8200", tls_disable: true } },
      api_addr: "http://127.0.0.1:8200",
      disable_mlock: true,
    };
    writeFileSync(this.path("vault.json"), JSON.stringify(config));
    this.#vault = new RunningProgram({
      command: VAULT,
      args: ["server", `-config=${this.path("vault.json")}`],
      logFile: this.path("vault.log"),
      env: { HOME: this.directory },
    });
    await until(
      "Vault is up and sealed",
      () => this.run(VAULT, "status").status === 2,
      TIMEOUT_MS,
      500,
    );
  }

  async stopVault(): Promise<void> {
    await this.#vault?.terminate();
  }

  async stopServers(): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.terminate()));
  }

  /** Locks a key with a new session on a node, and returns the session's ID. */
  lock(key: string, node: string): string {
    const request = [
      "-sf --cacert consul-agent-ca.pem -X PUT",
      `-H X-Consul-Token:${ROOT_TOKEN} -d {"Node":"${node}"}`,
      "https://127.0.0.1:8501/v1/session/create",
    ];
    const { ID } = JSON.parse(this.output("curl", request.join(" ")));
    this.output(CONSUL, `kv put -acquire -session=${ID} ${key} held`);
    return ID;
  }

  getLockHolder(key: string): string | undefined {
    return /^Session +(\S+)/m.exec(this.output(CONSUL, `kv get -detailed ${key}`))?.[1];
  }

  /** Creates the policies and a role, and returns the secrets of `TOKENS`. */
  createTokens(): readonly string[] {
    for (const [name, rules] of Object.entries(POLICIES)) {
      writeFileSync(this.path("rules.hcl"), rules);
      const scope = name === "elsewhere" ? " -valid-datacenter=dc2" : "";
      this.output(CONSUL, `acl policy create -name=${name} -rules=@rules.hcl${scope}`);
    }
    this.output(CONSUL, "acl role create -name=apps -policy-name=app");
    return TOKENS.map(
      (flags) => JSON.parse(this.output(CONSUL, `acl token create -format=json ${flags}`)).SecretID,
    );
  }

  /**
   * Returns one line per token. The line has a + for each probe command that the token is allowed
   * to run.
   */
  probePermissions(tokens: readonly string[]): readonly string[] {
    return [...tokens, "anonymous", ROOT_TOKEN].map((CONSUL_HTTP_TOKEN) =>
      PROBES.map((probe) =>
        this.run(CONSUL, probe, { CONSUL_HTTP_TOKEN }).status === 0 ? "+" : "-",
      ).join(""),
    );
  }
}

const options = { file: import.meta.url, tools: [CONSUL, VAULT] };

inNamespace("moves a Consul cluster that holds Vault's storage, and back", options, () => {
  const site = new Site();
  after(async () => {
    await site.stopVault();
    await site.stopServers();
    removeDirectory(site.directory);
  });

  it("keeps Vault's secrets, locks and the permissions of every token", async () => {
    site.writeServerConfigs();
    await site.startServers(CONSUL);
    const tokens = site.createTokens();
    const [vaultToken = ""] = tokens;
    site.output(CONSUL, "kv put app/secret 1");
    await site.startVault(vaultToken);
    const init = JSON.parse(
      site.output(VAULT, "operator init -key-shares=1 -key-threshold=1 -format=json"),
    );
    const asRoot = { VAULT_TOKEN: init.root_token };
    const unseal = async (): Promise<void> => {
      site.output(VAULT, `operator unseal ${init.unseal_keys_b64[0]}`);
      await site.waitFor(VAULT, "secrets list", asRoot);
    };
    await unseal();
    site.output(VAULT, "secrets enable -path=app kv", asRoot);
    site.output(VAULT, "write app/db password=before", asRoot);
    const permissions = site.probePermissions(tokens);
    assert.deepEqual(permissions, ["+----", "-+---", "-----", "---+-", "-----", "-----", "+++++"]);

    await site.stopVault();
    const sessions = SERVERS.map((number) => site.lock(`locks/${number}`, `s${number}`));
    site.output(CONSUL, "snapshot save consul.snap");
    await site.stopServers();
    renameSync(site.path("data"), site.path("data.consul"));
    // The third server departs from the procedure, and gets a new node ID.
    for (const name of ["s1", "s2"])
      cpSync(site.path(`data.consul/${name}/node-id`), site.path(`data/${name}/node-id`));
    await site.startServers(PROGRAM);
    assert.match(site.output(PROGRAM, "snapshot restore consul.snap"), /Restored snapshot$/);

    await site.startVault(vaultToken);
    await unseal();
    assert.equal(site.output(VAULT, "read -field=password app/db", asRoot), "before");
    assert.deepEqual(site.probePermissions(tokens), permissions);
    // The agents must take over their restored catalog entries, whatever their node ID.
    for (const number of SERVERS)
      site.output(CONSUL, `services register -name=new-${number}`, {
        CONSUL_HTTP_ADDR: `https://127.0.0.${number}:8501`,
        CONSUL_TLS_SERVER_NAME: "localhost",
      });
    const expected = /new-1\nnew-2\nnew-3\non-s1\non-s2\non-s3\nvault/;
    await until(
      "the catalog is in sync",
      () => expected.test(site.output(CONSUL, "catalog services")),
      TIMEOUT_MS,
      500,
    );
    assert.deepEqual(
      SERVERS.map((number) => site.getLockHolder(`locks/${number}`)),
      [sessions[0], sessions[1], "-"],
    );
    site.output(VAULT, "write app/db password=after", asRoot);

    await site.stopVault();
    writeFileSync(site.path("keys.json"), site.output(PROGRAM, "kv export"));
    await site.stopServers();
    renameSync(site.path("data"), site.path("data.kvorum"));
    renameSync(site.path("data.consul"), site.path("data"));
    await site.startServers(CONSUL);
    await site.waitFor(CONSUL, "kv delete -recurse /");
    site.output(CONSUL, "kv import @keys.json");
    await site.startVault(vaultToken);
    await unseal();
    assert.equal(site.output(VAULT, "read -field=password app/db", asRoot), "after");
  });
});
