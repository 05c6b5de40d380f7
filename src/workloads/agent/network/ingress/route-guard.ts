import type { Logger } from "../../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../../lib/util/memoize.ts";
import { matchesAnySubnet, parseSubnet } from "../../../../lib/util/net/subnet.ts";
import {
  type BasicAuthOptions,
  getPasswordFileId,
  type PasswordFile,
  type RouteOptions,
} from "../../../../model/workload/index.ts";
import type { Client } from "./client.ts";
import type { HttpExchange } from "./exchange.ts";
import { PasswordVerifier } from "./password-verifier.ts";
import type { RequestTarget } from "./paths.ts";

/** Maximum length of an Authorization header. The cost of some hashes grows with the password. */
const MAX_CREDENTIALS_LENGTH = 1_024;

/** The response to a request that must not reach a task. */
interface Refusal {
  readonly status: number;
  readonly headers?: readonly string[];
}

const parseRanges = memoizeByObject((ranges: readonly string[]) =>
  ranges.flatMap((range) => parseSubnet(range) ?? []),
);
const indexHashes = memoizeByObject(
  ({ users }: PasswordFile) => new Map(users.map(({ name, hash }) => [name, hash])),
);

/** Enforces the restrictions of routes. */
export class RouteGuard implements Disposable {
  readonly #httpsPort: number;
  readonly #verifier: PasswordVerifier;
  #passwordFiles = new Map<string, PasswordFile>();

  constructor(httpsPort: number, logger: Logger) {
    this.#httpsPort = httpsPort;
    this.#verifier = new PasswordVerifier(logger);
  }

  setPasswordFiles(files: readonly PasswordFile[]): void {
    this.#passwordFiles = new Map(files.map((file) => [file.id, file]));
  }

  /** Checks every restriction except the password. Returns `undefined` if the request passes. */
  check(
    { headers }: HttpExchange,
    target: RequestTarget,
    client: Client,
    options: RouteOptions,
  ): Refusal | undefined {
    if (options.Closed !== undefined) return { status: 503 };
    if (!isAddressAllowed(client.address, options)) return { status: 403 };
    if (options.RedirectToHttps === true && !client.usesTls) return this.#redirect(target, client);
    const length = Number(headers["content-length"] ?? 0);
    return length > (options.MaxBodyBytes ?? length) ? { status: 413 } : undefined;
  }

  /** Resolves to `undefined` if the request has a correct password. Never rejects. */
  async authenticate(
    { headers }: HttpExchange,
    client: Client,
    auth: BasicAuthOptions,
  ): Promise<Refusal | undefined> {
    const file = this.#passwordFiles.get(getPasswordFileId(auth));
    const decoy = file?.users[0]?.hash;
    if (file === undefined || decoy === undefined) return { status: 503 };
    const credentials = parseCredentials(headers.authorization ?? "");
    if (credentials === undefined) return buildChallenge(auth);
    const hash = indexHashes(file).get(credentials.user);
    // An unknown user costs a hash too, so that the delay does not reveal which users exist.
    const verdict = await this.#verifier.verify(
      credentials.password,
      hash ?? decoy,
      client.address,
    );
    if (verdict === "busy") return { status: 429, headers: ["Retry-After", "1"] };
    if (verdict === "failed") return { status: 503 };
    return verdict === "correct" && hash !== undefined ? undefined : buildChallenge(auth);
  }

  [Symbol.dispose](): void {
    this.#verifier[Symbol.dispose]();
  }

  /** A client that named no port, or came through a proxy, is sent to the default port. */
  #redirect({ authority, path, query }: RequestTarget, { isProxied }: Client): Refusal {
    const host = authority.replace(/:\d*$/, "");
    if (host === "") return { status: 400 };
    const isDefault = host === authority || isProxied || this.#httpsPort === 443;
    const port = isDefault || this.#httpsPort <= 0 ? "" : `:${this.#httpsPort}`;
    return { status: 308, headers: ["Location", `https://${host}${port}${path}${query}`] };
  }
}

function isAddressAllowed(address: string, { Allow, Deny }: RouteOptions): boolean {
  if (Deny !== undefined && (address === "" || matchesAnySubnet(parseRanges(Deny), address)))
    return false;
  return Allow === undefined || matchesAnySubnet(parseRanges(Allow), address);
}

function parseCredentials(header: string): { user: string; password: string } | undefined {
  if (header.length > MAX_CREDENTIALS_LENGTH) return undefined;
  const encoded = /^basic +([\w+/]+=*)$/i.exec(header)?.[1] ?? "";
  const text = Buffer.from(encoded, "base64").toString("utf8");
  const colon = text.indexOf(":");
  return colon < 0 ? undefined : { user: text.slice(0, colon), password: text.slice(colon + 1) };
}

function buildChallenge({ Realm = "Restricted" }: BasicAuthOptions): Refusal {
  const realm = Realm.replace(/[^\x20-\x7e]|["\\]/g, "");
  return { status: 401, headers: ["WWW-Authenticate", `Basic realm="${realm}"`] };
}
