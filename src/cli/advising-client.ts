import type { IncomingMessage } from "node:http";
import {
  type CallOptions,
  Client,
  type ClientOptions,
  getMissingPermission,
  isAgentAbsent,
  isFilteredByAcls,
  isHiddenResult,
  StatusError,
} from "../api/client/index.ts";
import type { Terminal } from "./command.ts";
import { watchForFreeze } from "./frozen-agent.ts";

const NO_TOKEN_ADVICE =
  'No token was sent. Set KVORUM_HTTP_TOKEN, pass -token-file, or save a token with "kvorum context set".';

/** A client that tells the terminal what the user could do about a failed request. */
export class AdvisingClient extends Client {
  /** Whether the last response said that ACLs hid results. Only a caller with a token is told. */
  hasHiddenResults = false;
  /** The file that the token comes from, if any. */
  tokenFile: string | undefined;
  #needsToken = false;
  #hasReportedFreeze = false;
  #isAdvising = true;
  readonly #terminal: Terminal;

  constructor(options: ClientOptions, terminal: Terminal) {
    super({ ...options, explainsEmptyLists: true });
    this.#terminal = terminal;
  }

  get isAnonymous(): boolean {
    return !this.options.token;
  }

  override async open(
    method: string,
    path: string,
    options?: CallOptions,
  ): Promise<IncomingMessage> {
    using _watch = watchForFreeze(this.options, () => this.#reportFreeze());
    try {
      const response = await super.open(method, path, options);
      this.#hasReportedFreeze = false;
      const { headers } = response;
      const deniesByDefault = headers["x-consul-default-acl-policy"] === "deny";
      // As in Consul, a denied keyring request has status 500 and names no permission.
      const isKeyringDenial =
        deniesByDefault && path === "/v1/operator/keyring" && response.statusCode === 500;
      this.hasHiddenResults = isFilteredByAcls(headers);
      const isRestricted =
        isKeyringDenial || getMissingPermission(headers) !== "" || this.hasHiddenResults;
      this.#needsToken ||= isRestricted && this.isAnonymous;
      this.#advise(this.#needsToken ? NO_TOKEN_ADVICE : explainDeniedBulkWrite(path, response));
      return response;
    } catch (error) {
      if (isAgentAbsent(error))
        this.#advise(
          `No agent is running at ${this.#address}. Start one with "sudo systemctl start kvorum" or ` +
            '"kvorum agent -dev", or set its address with -http-addr or KVORUM_HTTP_ADDR.',
        );
      throw error;
    }
  }

  /** Gives the advice for a denial that no response's headers show, such as that of a stream. */
  adviseOnFailure(error: unknown): void {
    if (this.isAnonymous && isHiddenResult(error)) this.#advise(NO_TOKEN_ADVICE);
  }

  /** Clears the hint for a failed command, and sets none for pending or later requests. */
  stopAdvising(): void {
    this.#advise(undefined);
    this.#isAdvising = false;
  }

  /** Returns an error's message for a log. That of a refusal includes the remedy. */
  describeError(error: Error): string {
    if (!(error instanceof StatusError) || error.status !== 403) return error.message;
    if (error.detail) return `${error.message}. Missing permission: ${error.detail}`;
    // As in Consul, only this text tells an unknown token from a denial.
    if (!error.body.includes("ACL not found")) return error.message;
    const remedy = this.tokenFile
      ? `Write a valid token to ${this.tokenFile}`
      : "Use a valid token";
    return `ACL not found (status 403): the token is wrong, deleted or expired. ${remedy}`;
  }

  get #address(): string {
    const { endpoint } = this;
    return endpoint.kind === "unix" ? endpoint.path : endpoint.origin;
  }

  #advise(advice: string | undefined): void {
    if (this.#isAdvising) this.#terminal.advise?.(advice);
  }

  #reportFreeze(): void {
    if (this.#hasReportedFreeze) return;
    this.#hasReportedFreeze = true;
    this.#terminal.error(
      `Warning: the agent at ${this.#address} is not responding. To use another agent, pass -http-addr`,
    );
  }
}

/** Returns advice if ACLs denied a bulk write, which needs permission for its whole prefix. */
function explainDeniedBulkWrite(path: string, { headers }: IncomingMessage): string | undefined {
  const permission = getMissingPermission(headers);
  if (permission === "" || !/^\/v1\/kv-history\/(changes|restore|undo)\//.test(path))
    return undefined;
  return (
    `Missing permission: ${permission}. This command needs write access to every key under ` +
    "the prefix, including all subfolders. Use such a token, or a narrower prefix."
  );
}
