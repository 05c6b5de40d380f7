import type { ClientOptions } from "../api/client/index.ts";
import type { Client } from "./client.ts";

/**
 * Settings with the same keys as in configuration files, such as `{ node_name: "one", ports: {
 * http: 8500 } }`.
 */
export type Settings = Readonly<Record<string, unknown>>;

export interface ConfigRequest {
  /**
   * Uses the defaults of `agent -dev`: a single in-memory server on 127.0.0.1. Ports that are not
   * set in `files` or `settings` are selected automatically.
   */
  readonly dev?: boolean;
  /** Configuration files (JSON or HCL) and directories. Later ones take precedence. */
  readonly files?: readonly string[];
  /**
   * Settings that override the configuration files. In these settings, port 0 selects a free port.
   * In a configuration file, port 0 disables the listener.
   */
  readonly settings?: Settings;
}

/** A validated configuration to pass to `startAgent`. */
export interface AgentConfig {
  readonly nodeName: string;
  readonly datacenter: string;
  readonly server: boolean;
  /** Empty if all state is kept in memory. */
  readonly dataDir: string;
  /** Warnings that the agent logs at startup, such as ignored settings and skipped files. */
  readonly warnings: readonly string[];
}

export interface AgentOptions {
  /** The result of `loadConfig`. Defaults to a development agent on free ports. */
  readonly config?: AgentConfig;
  /**
   * Receives each log line without its trailing newline. By default, logs are discarded.
   * `log_level` controls the verbosity.
   */
  readonly log?: (line: string) => void;
}

/**
 * An agent that runs in the current process. Disposing of it stops the agent and releases its ports
 * and files.
 */
export interface Agent extends AsyncDisposable {
  readonly id: string;
  readonly name: string;
  readonly datacenter: string;
  /** `host:port` of the HTTP API, or empty if it is disabled. */
  readonly httpAddress: string;
  /** `host:port` of the DNS server (UDP and TCP), or empty if it is disabled. */
  readonly dnsAddress: string;
  /** `host:port` for other agents to join (`retry_join`), or empty if gossip is disabled. */
  readonly gossipAddress: string;
  /** Creates a client for this agent. */
  client(options?: ClientRequest): Client;
  /**
   * Waits until the agent has joined a cluster that has a leader, which `retry_join` does in the
   * background. Rejects with the reason of `signal`, or with code `unavailable` if the agent stops.
   */
  waitForJoin(options?: { readonly signal?: AbortSignal }): Promise<void>;
  /** Leaves the cluster, then stops. */
  leave(): Promise<void>;
  /**
   * Reloads the files and settings, and applies the changes that need no restart. If the
   * configuration is invalid, changes nothing and rejects with a `KvorumError` with code `config`.
   */
  reload(): Promise<void>;
  /** Resolves when the agent has stopped for any reason. */
  readonly stopped: Promise<void>;
}

/** Client options without the address, which the agent provides. */
export type ClientRequest = Omit<ClientOptions, "address" | "ssl">;
