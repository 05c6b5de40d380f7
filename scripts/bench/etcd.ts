import { request } from "node:http";
import { connect } from "node:http2";
import { join } from "node:path";
import { freeLoopback } from "../../test/support/addresses.ts";
import { Api } from "../../test/support/api.ts";
import type { Network } from "../../test/support/network.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import { until } from "../../test/support/until.ts";
import { requestBytes } from "./raw-connection.ts";
import { onEach } from "./watchers.ts";

const SERVERS = 3;
const WINDOW_BYTES = 4 * 2 ** 20;

interface EtcdServer {
  readonly host: string;
  readonly process: RunningProgram;
}

/**
 * A three-server etcd cluster, accessed through its JSON gRPC gateway. The gateway listens on the
 * port that the load generator uses for the other programs.
 */
export class Etcd implements AsyncDisposable {
  readonly servers: readonly EtcdServer[];
  readonly #directory: string;

  private constructor(servers: readonly EtcdServer[], directory: string) {
    this.servers = servers;
    this.#directory = directory;
  }

  /** With `tls`, the servers encrypt their own traffic, and also serve TLS on port 8501. */
  static async form(
    program: string,
    tls?: { readonly cert: string; readonly key: string },
    network?: Network,
  ): Promise<Etcd> {
    const directory = createTempDirectory("etcd");
    const loopback = await freeLoopback();
    const hosts = Array.from(
      { length: SERVERS },
      (_, at) => network?.hosts[at]?.address ?? `${loopback}.${at + 1}`,
    );
    const scheme = tls === undefined ? "http" : "https";
    const members = hosts.map((host, at) => `e${at}=${scheme}://${host}:8300`).join();
    const servers = hosts.map((host, at) => {
      const peers = `${scheme}://${host}:8300`;
      const clients = `http://${host}:8500${tls === undefined ? "" : `,https://${host}:8501`}`;
      const urls = [
        "--listen-peer-urls",
        peers,
        "--initial-advertise-peer-urls",
        peers,
        "--listen-client-urls",
        clients,
        "--advertise-client-urls",
        clients,
      ];
      const args = [
        "--name",
        `e${at}`,
        "--data-dir",
        join(directory, `e${at}`),
        "--initial-cluster",
        members,
        "--log-level",
        "error",
        ...urls,
        ...(tls ? ["--peer-auto-tls", "--cert-file", tls.cert, "--key-file", tls.key] : []),
      ];
      return {
        host,
        process: new RunningProgram({
          command: program,
          args,
          namespace: network?.hosts[at]?.namespace,
          logFile: join(directory, `e${at}.log`),
        }),
      };
    });
    const etcd = new Etcd(servers, directory);
    await until("etcd accepts writes", () => etcd.leader());
    return etcd;
  }

  used(): number {
    return this.servers.reduce((sum, { process }) => sum + process.cpuTimeMs(), 0);
  }

  memory(): number {
    return this.servers.reduce((sum, { process }) => sum + process.memory(), 0);
  }

  /** Returns the leader's address. */
  leader(): Promise<string> {
    return until("etcd has a leader", async () => {
      for (const { host } of this.servers) {
        const api = new Api(host);
        const { header, leader } = (await api.json("POST", "/v3/maintenance/status", {
          body: "{}",
        })) as {
          readonly header: { readonly member_id: string };
          readonly leader?: string;
        };
        api.close();
        if (header.member_id === leader) return host;
      }
      return undefined;
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.servers.map(({ process }) => process.kill()));
    removeDirectory(this.#directory);
  }
}

/** Requests for the load generator. */
export const etcdRequests = {
  put: (key: string, value: Uint8Array): string =>
    encodeRequest("/v3/kv/put", { key: base64(key), value: base64(value) }),
  get: (key: string): string => encodeRequest("/v3/kv/range", { key: base64(key) }),
  /** Builds a range request for all keys with the prefix. */
  list: (prefix: string): string =>
    encodeRequest("/v3/kv/range", { key: base64(prefix), range_end: base64(getRangeEnd(prefix)) }),
};

export async function etcdPut(api: Api, key: string, value: string): Promise<void> {
  await api.json("POST", "/v3/kv/put", {
    body: JSON.stringify({ key: base64(key), value: base64(value) }),
  });
}

/**
 * Opens a watch on its own connection. Resolves with a cancel function once the watch is
 * established.
 */
export function etcdWatch(host: string, key: string, onChange: () => void): Promise<() => void> {
  return new Promise((resolve, reject) => {
    const requested = request(
      { host, port: 8500, method: "POST", path: "/v3/watch", agent: false },
      (response) => {
        response.on("error", () => {}); // Expected on cancellation.
        response.on("data", (line: Buffer) => {
          if (line.includes('"events"')) onChange();
          else resolve(() => requested.destroy());
        });
      },
    );
    requested.on("error", reject).end(JSON.stringify({ create_request: { key: base64(key) } }));
  });
}

/**
 * Opens `count` watches of a short key on one gRPC stream, as etcd's client does. Returns a cancel
 * function.
 */
export function etcdStreamed(
  host: string,
  key: string,
  count: number,
  onChange: () => void,
): () => void {
  const session = connect(
    `http://${host}:8500`,
    { settings: { initialWindowSize: WINDOW_BYTES } },
    () => session.setLocalWindowSize(WINDOW_BYTES),
  );
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.Watch/Watch",
    "content-type": "application/grpc",
    te: "trailers",
  });
  // Encode the gRPC message header, followed by WatchRequest { create_request { key } }.
  // `create_request` and `key` both have protobuf field number 1.
  const create = Buffer.from([
    0,
    0,
    0,
    0,
    key.length + 4,
    0x0a,
    key.length + 2,
    0x0a,
    key.length,
    ...Buffer.from(key),
  ]);
  stream.write(Buffer.concat(Array<Buffer>(count).fill(create)));
  // The key appears only in change events, so each match is one event.
  onEach(stream, key, onChange);
  return () => session.destroy();
}

/** Returns a function that acquires an etcd lock and resolves with a release function. */
export async function etcdLocker(api: Api): Promise<() => Promise<() => Promise<void>>> {
  const { ID: lease } = (await api.json("POST", "/v3/lease/grant", { body: '{"TTL": 60}' })) as {
    readonly ID: string;
  };
  return async () => {
    const { key } = (await api.json("POST", "/v3/lock/lock", {
      body: JSON.stringify({ name: base64("bench/lock"), lease }),
      timeoutMs: 20_000,
    })) as {
      readonly key: string;
    };
    return async () => {
      await api.json("POST", "/v3/lock/unlock", { body: JSON.stringify({ key }) });
    };
  };
}

function encodeRequest(path: string, body: object): string {
  return requestBytes("POST", path, Buffer.from(JSON.stringify(body))).toString("base64");
}

function base64(bytes: string | Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function getRangeEnd(prefix: string): string {
  return prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
}
