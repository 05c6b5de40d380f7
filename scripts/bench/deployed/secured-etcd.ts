import { randomInt } from "node:crypto";
import { readFileSync } from "node:fs";
import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from "node:http2";
import { Etcd } from "../etcd.ts";
import { buildGrpcHeaders, encodeField, encodeGrpcMessage } from "../grpc.ts";
import { type Certificates, getKeyPair } from "./certificates.ts";
import { FOLDER_SIZE, type Target, VALUE, type Workload } from "./workloads.ts";

const PASSWORD = "password";
/** The field `permType = READWRITE` of a Permission. */
const READ_WRITE = "\x08\x02";
/** A gRPC message starts with a flag and a length of four bytes. */
const GRPC_PREFIX_BYTES = 5;

/**
 * Starts three etcd servers with TLS and authentication. As etcd's own client does, the load
 * generator multiplexes its gRPC calls on one connection. That connection goes to the leader.
 */
export async function startSecuredEtcd(
  program: string,
  certificates: Certificates,
): Promise<Target> {
  const etcd = await Etcd.form(program, getKeyPair(certificates, "server"));
  const tls = { servername: "localhost", ca: readFileSync(certificates.ca) };
  const client = new EtcdClient(connect(`https://${await etcd.leader()}:8501`, tls));
  await client.enableAuthentication();
  for (let folder = 0; folder < FOLDER_SIZE; folder++)
    await Promise.all(
      Array.from({ length: FOLDER_SIZE }, (_, key) => client.put(`app/${folder}/${key}`)),
    );
  return {
    load: (workload, seconds) => client.load(workload, seconds),
    cpuTimeMs: () => etcd.used(),
    [Symbol.asyncDispose]() {
      client.close();
      return etcd[Symbol.asyncDispose]();
    },
  };
}

class EtcdClient {
  readonly #session: ClientHttp2Session;
  #token: string | undefined;

  constructor(session: ClientHttp2Session) {
    this.#session = session;
  }

  /** Creates the root user and one that may use `app/`, and logs in as the latter. */
  async enableAuthentication(): Promise<void> {
    for (const name of ["root", "app"]) {
      await this.#call("Auth/UserAdd", name, PASSWORD);
      await this.#call("Auth/RoleAdd", name);
      await this.#call("Auth/UserGrantRole", name, name);
    }
    const permission = READ_WRITE + encodeField(2, "app/") + encodeField(3, "app0");
    await this.#call("Auth/RoleGrantPermission", "app", permission);
    await this.#call("Auth/AuthEnable");
    const response = await this.#call("Auth/Authenticate", "app", PASSWORD);
    // The token follows the header. Each has one byte for its tag and one for its length.
    const headerBytes = 2 + response.readUInt8(GRPC_PREFIX_BYTES + 1);
    this.#token = response.toString("latin1", GRPC_PREFIX_BYTES + headerBytes + 2);
  }

  put(key: string): Promise<unknown> {
    return this.#call("KV/Put", key, VALUE);
  }

  async load({ kind, connections }: Workload, seconds: number): Promise<number> {
    const endAt = performance.now() + seconds * 1000;
    let count = 0;
    const loop = async (): Promise<void> => {
      for (; performance.now() < endAt; count++) {
        const folder = `app/${randomInt(FOLDER_SIZE)}`;
        const key = `${folder}/${randomInt(FOLDER_SIZE)}`;
        if (kind === "get") await this.#call("KV/Range", key);
        else if (kind === "put" || randomInt(2) === 0) await this.put(key);
        else await this.#call("KV/Range", `${folder}/`, `${folder}0`);
      }
    };
    await Promise.all(Array.from({ length: connections }, loop));
    return count;
  }

  close(): void {
    this.#session.destroy();
  }

  /** Calls a method whose request consists of these fields, numbered from 1. */
  #call(method: string, ...fields: readonly string[]): Promise<Buffer> {
    const headers = { ...buildGrpcHeaders(method), ":scheme": "https", token: this.#token };
    const message = fields.map((field, at) => encodeField(at + 1, field)).join("");
    return new Promise((resolve, reject) => {
      const chunks: Buffer[] = [];
      let outcome: IncomingHttpHeaders = {};
      const setOutcome = (received: IncomingHttpHeaders): void => {
        outcome = received;
      };
      const stream = this.#session.request(headers);
      stream.on("response", setOutcome).on("trailers", setOutcome).on("error", reject);
      stream.on("data", (chunk: Buffer) => chunks.push(chunk));
      stream.on("close", () => {
        if (outcome["grpc-status"] === "0") resolve(Buffer.concat(chunks));
        else reject(new Error(`etcd failed ${method}: ${outcome["grpc-message"]}`));
      });
      stream.end(encodeGrpcMessage(message), "latin1");
    });
  }
}
