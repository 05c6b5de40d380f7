import { join } from "node:path";
import { freeLoopback } from "../../test/support/addresses.ts";
import { Api } from "../../test/support/api.ts";
import {
  createTempDirectory,
  RunningProgram,
  removeDirectory,
} from "../../test/support/processes.ts";
import { until } from "../../test/support/until.ts";

const SERVERS = 3;

interface EtcdServer {
  readonly host: string;
  readonly process: RunningProgram;
}

/** A three-server etcd cluster. Measure it only by gRPC, because its JSON gateway is slower. */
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
  ): Promise<Etcd> {
    const directory = createTempDirectory("etcd");
    const loopback = await freeLoopback();
    const hosts = Array.from({ length: SERVERS }, (_, at) => `${loopback}.${at + 1}`);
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
