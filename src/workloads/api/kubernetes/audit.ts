import type { IncomingMessage } from "node:http";
import { type AuditRecord, formatAddress } from "../../../lib/platform/index.ts";
import { getBearerToken } from "./authenticate.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";

const READ_METHODS = ["GET", "HEAD", "OPTIONS"];
/** Token and access reviews are sent with POST, but change nothing. */
const REVIEW_PATH = /^\/apis\/(authentication|authorization)\.k8s\.io\//;

type Caller = Pick<AuditRecord, "accessorId" | "tokenName" | "user" | "from">;

/** Writes the audit record of a write, an interactive stream or a denied request. */
export class RequestAudit {
  /** The name of the object that the request creates. */
  object: string | undefined;
  readonly #options: KubernetesApiOptions;
  readonly #message: IncomingMessage;
  /** Node detaches the socket from a message whose body was abandoned. */
  readonly #socket: IncomingMessage["socket"];
  readonly #path: string;
  /** Absent for a read, whose caller is identified only if it is denied. */
  readonly #writer: Caller | undefined;

  constructor(options: KubernetesApiOptions, message: IncomingMessage, path: string) {
    this.#options = options;
    this.#message = message;
    this.#socket = message.socket;
    this.#path = path;
    const isRead = READ_METHODS.includes(message.method ?? "") || REVIEW_PATH.test(path);
    // Identify the caller now, because the request may delete its account or lose its connection.
    this.#writer = options.audit === undefined || isRead ? undefined : this.#identify();
  }

  /** Records the outcome. The status of an upgraded connection is 101. */
  finish(status: number): void {
    if (this.#writer === undefined && ![101, 401, 403].includes(status)) return;
    const { method = "", headers } = this.#message;
    this.#options.audit?.({
      // This server may not have known a new token when the request began.
      ...(this.#writer?.user === undefined ? this.#identify() : this.#writer),
      impersonatedUser: headers["impersonate-user"]?.toString(),
      method,
      path: this.#path,
      object: this.object,
      userAgent: headers["user-agent"] ?? "",
      host: headers.host ?? "",
      status,
    });
  }

  #identify(): Caller {
    const { authority, getAdminToken } = this.#options;
    const caller = authority.authenticate(getBearerToken(this.#message) ?? "", getAdminToken());
    const { remoteAddress, remotePort } = this.#socket;
    return {
      accessorId: caller?.acl?.accessorId ?? "",
      tokenName: caller?.acl?.tokenName,
      user: caller?.user.username,
      from: remoteAddress === undefined ? "" : formatAddress(remoteAddress, remotePort),
    };
  }
}
