import assert from "node:assert/strict";
import { existsSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { Api } from "../../support/api.ts";
import { DnsAgent } from "../../support/dns/recording.ts";
import { cannotRun } from "../../support/missing.ts";
import { createTempDirectory, RunningProgram, removeDirectory } from "../../support/processes.ts";
import { PROGRAM } from "../../support/programs.ts";
import { until } from "../../support/until.ts";

const HAPROXY = "/usr/sbin/haproxy";
const FRONTENDS = { every: 8081, tagged: 8082, node: 8083 } as const;
/** Requests per round. Exceeds the number of servers in any round-robin backend. */
const REQUESTS_PER_PROBE = 8;

/**
 * Builds an HAProxy configuration that discovers servers by SRV record, by tag and by node name,
 * with minimal caching. Keep-alive to servers is off because open connections would stay on the old
 * address.
 */
function buildConfig(address: string): string {
  const found = "resolvers agent resolve-prefer ipv4 init-addr none";
  const frontend = (name: keyof typeof FRONTENDS, servers: string): string =>
    `frontend ${name}-door\n  bind ${address}:${FRONTENDS[name]}\n  default_backend ${name}\nbackend ${name}\n  balance roundrobin\n  ${servers} ${found}\n`;
  return [
    "global\n  maxconn 200\ndefaults\n  mode http\n  timeout connect 5s\n  timeout client 30s\n  timeout server 30s\n  option http-server-close\n",
    `resolvers agent\n  nameserver first ${address}:8600\n  accepted_payload_size 8192\n  timeout resolve 200ms\n  timeout retry 1s\n`,
    ...["valid", "obsolete", "nx", "other", "refused", "timeout"].map(
      (state) => `  hold ${state} 100ms\n`,
    ),
    frontend("every", "server-template s 5 _front._tcp.service.consul"),
    frontend("tagged", "server-template s 3 _front._blue.service.consul"),
    frontend("node", "server s self.node.consul:9003"),
  ].join("");
}

/** Runs an agent, HTTP servers that respond with their names, and HAProxy in front of them. */
class HaproxyFixture implements AsyncDisposable {
  readonly #agent: DnsAgent;
  readonly #directory = createTempDirectory("haproxy");
  readonly #servers: Server[] = [];
  readonly #frontends: Readonly<Record<keyof typeof FRONTENDS, Api>>;
  #haproxy: RunningProgram | undefined;

  private constructor(agent: DnsAgent) {
    this.#agent = agent;
    const frontend = (port: number): Api => new Api(agent.address, port);
    this.#frontends = {
      every: frontend(FRONTENDS.every),
      tagged: frontend(FRONTENDS.tagged),
      node: frontend(FRONTENDS.node),
    };
  }

  static async open(): Promise<HaproxyFixture> {
    return new HaproxyFixture(await DnsAgent.start(PROGRAM, {}));
  }

  /**
   * Starts an HTTP server and registers it as passing. The server listens on the agent's address,
   * or on a different address if `elsewhere` is set.
   */
  async add(
    name: string,
    {
      tag,
      port,
      elsewhere,
    }: { readonly tag: string; readonly port: number; readonly elsewhere: boolean },
  ): Promise<void> {
    const address = elsewhere
      ? this.#agent.address.replace(/\d+$/, String(port % 100))
      : this.#agent.address;
    const server = createServer((_request, response) => response.end(name));
    await new Promise<void>((resolve) => server.listen(port, address, resolve));
    this.#servers.push(server);
    const check = { TTL: "10m", Status: "passing" };
    await this.put("service/register", {
      Name: "front",
      ID: name,
      Port: port,
      Tags: [tag],
      Check: check,
      ...(elsewhere ? { Address: address } : {}),
    });
  }

  async put(path: string, body?: object): Promise<void> {
    const { status } = await this.#agent.api.request(
      "PUT",
      `/v1/agent/${path}`,
      body === undefined ? {} : { body: JSON.stringify(body) },
    );
    assert.equal(status, 200, path);
  }

  startHaproxy(): void {
    const file = join(this.#directory, "haproxy.cfg");
    writeFileSync(file, buildConfig(this.#agent.address));
    this.#haproxy = new RunningProgram({
      command: HAPROXY,
      args: ["-db", "-f", file],
      logFile: join(this.#directory, "log"),
    });
  }

  /**
   * Waits until a frontend routes to exactly the expected servers. If `expected` is empty, waits
   * until the frontend returns 503.
   */
  async waitForServers(
    frontend: keyof typeof FRONTENDS,
    expected: readonly string[],
  ): Promise<void> {
    await until(`behind "${frontend}": ${expected.join(", ") || "nobody"}`, async () => {
      const seen = new Set<string>();
      for (let at = 0; at < REQUESTS_PER_PROBE; at++) {
        const { status, body } = await this.#frontends[frontend].request("GET", "/");
        seen.add(status === 200 ? body.toString() : `${status}`);
      }
      return (
        assert.deepEqual(
          [...seen].sort(),
          expected.length === 0 ? ["503"] : [...expected].sort(),
        ) === undefined
      );
    });
  }

  log(): string {
    return this.#haproxy?.log() ?? "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#haproxy?.kill();
    for (const api of Object.values(this.#frontends)) api.close();
    for (const server of this.#servers) {
      server.close();
      server.closeAllConnections();
    }
    await this.#agent[Symbol.asyncDispose]();
    removeDirectory(this.#directory);
  }
}

describe("HAProxy with server templates", { timeout: 300_000 }, () => {
  it("routes to the targets of SRV and A records and follows changes", async (t: TestContext) => {
    if (!existsSync(HAPROXY)) {
      cannotRun(t, "haproxy, used for DNS service discovery");
      return;
    }
    await using fixture = await HaproxyFixture.open();
    await fixture.add("one", { tag: "blue", port: 9011, elsewhere: true });
    await fixture.add("two", { tag: "green", port: 9012, elsewhere: true });
    await fixture.add("three", { tag: "blue", port: 9003, elsewhere: false });
    fixture.startHaproxy();

    await fixture.waitForServers("every", ["one", "two", "three"]);
    await fixture.waitForServers("tagged", ["one", "three"]);
    await fixture.waitForServers("node", ["three"]);

    await fixture.put("check/fail/service:two");
    await fixture.waitForServers("every", ["one", "three"]);

    await fixture.add("four", { tag: "blue", port: 9014, elsewhere: true });
    await fixture.put("service/deregister/one");
    await fixture.put("check/pass/service:two");
    await fixture.waitForServers("every", ["two", "three", "four"]);
    await fixture.waitForServers("tagged", ["three", "four"]);

    await fixture.put("maintenance?enable=true");
    await fixture.waitForServers("every", []);
    await fixture.waitForServers("node", ["three"]);
    await fixture.put("maintenance?enable=false");
    await fixture.waitForServers("every", ["two", "three", "four"]);
    assert.doesNotMatch(fixture.log(), /DNS (timeout|refused|other|invalid)|ALERT.*pars/i);
  });
});
