import assert from "node:assert/strict";
import { after, before } from "node:test";
import { Cluster } from "../../support/cluster.ts";
import { TestApi } from "../../support/kubernetes-api.ts";
import type { ServerProcess } from "../../support/server-process.ts";
import { until } from "../../support/until.ts";
import { getUiUrl, send } from "./requests.ts";

const ADMIN = "0f6f4c3e-6d5b-4a39-9c1e-3b7a52d8e901";

/** A JSON object whose fields a test knows. */
// biome-ignore lint/suspicious/noExplicitAny: tests read nested fields of responses
export type Json = any;

/**
 * Servers with ACLs and process tasks, on which a caller without a token is an administrator. They
 * run for the duration of the current suite.
 */
export class AdminSite {
  #cluster: Cluster | undefined;

  constructor(servers = 1) {
    before(async () => {
      const tokens = { master: ADMIN, agent: ADMIN, default: ADMIN };
      const config = {
        ui: true,
        engine: "none",
        enable_process_tasks: true,
        ingress_http_port: -1,
        ingress_https_port: -1,
        acl: { enabled: true, default_policy: "deny", tokens },
      };
      this.#cluster = await Cluster.form({ servers, config });
      for (const server of this.#cluster.servers) server.api.token = ADMIN;
    });
    after(() => this.#cluster?.[Symbol.asyncDispose]());
  }

  get cluster(): Cluster {
    return this.#cluster ?? assert.fail("the cluster has not started");
  }

  /** The server that the browser uses. */
  get server(): ServerProcess {
    return this.cluster.servers[0] ?? assert.fail("no server");
  }

  getUrl(path: string): string {
    return getUiUrl(this.server, `dc1/${path}`);
  }

  /** Sends a request such as `PUT kv/a` that must succeed, and returns its JSON. */
  send(line: string, body?: object): Promise<Json> {
    return send(this.server, line.replace(" ", " /v1/"), body);
  }

  /** Returns the text at a path below `/v1/`, or `undefined` unless the status is 200. */
  async read(path: string): Promise<string | undefined> {
    const { status, body } = await this.server.api.request("GET", `/v1/${path}`);
    return status === 200 ? body.toString() : undefined;
  }

  async put(key: string, value: string): Promise<void> {
    const { status } = await this.server.api.request("PUT", `/v1/kv/${key}`, { body: value });
    assert.equal(status, 200, key);
  }

  async connectKubernetes(): Promise<TestApi> {
    const credentials = await until("the Kubernetes API is up", () =>
      this.send("PUT kubernetes/credentials"),
    );
    return TestApi.connect(credentials.Server, credentials.CertificateAuthority, ADMIN);
  }
}
