import type { ClientOptions } from "../../api/client/index.ts";
import type { Client } from "./client.ts";

/** Settings by their names in configuration files: `{ node_name: "one", ports: { http: 8500 } }`. */
export type Settings = Readonly<Record<string, unknown>>;

export interface ConfigRequest {
  /**
   * Starts from the settings of `agent -dev`: one server that keeps everything in memory and listens on 127.0.0.1. Ports that neither files nor
   * settings name are free ones.
   */
  readonly dev?: boolean;
  /** Configuration files (JSON or HCL) and folders of them; later ones count more. */
  readonly files?: readonly string[];
  /** Count more than files. A port of 0 is a free port here; in a file it is off. */
  readonly settings?: Settings;
}

/** A configuration that was read and found valid, for `startAgent`. */
export interface AgentConfig {
  readonly nodeName: string;
  readonly datacenter: string;
  readonly server: boolean;
  /** Empty: everything is kept in memory. */
  readonly dataDir: string;
  /** What the agent logs at its start: settings without effect, files passed over. */
  readonly warnings: readonly string[];
}

export interface AgentOptions {
  /** From `loadConfig`; a development agent on free ports when not given. */
  readonly config?: AgentConfig;
  /** Gets each line of the log, without its line end; nobody does when not given. `log_level` says which lines there are. */
  readonly log?: (line: string) => void;
}

/** An agent that runs inside this program. Disposing stops it: its ports and files are free then. */
export interface Agent extends AsyncDisposable {
  readonly id: string;
  readonly name: string;
  readonly datacenter: string;
  /** `host:port` of the HTTP API; empty where it is off. */
  readonly httpAddress: string;
  /** `host:port` for DNS, UDP and TCP; empty where it is off. */
  readonly dnsAddress: string;
  /** `host:port` that other agents join by (`retry_join`); empty where gossip is off. */
  readonly gossipAddress: string;
  /** A client of this agent. */
  client(options?: ClientRequest): Client;
  /** Leaves the cluster, then stops. */
  leave(): Promise<void>;
  /** Reads files and settings anew; what can change while running changes. Rejects with a `KvorumError` of code `config`, and nothing has changed. */
  reload(): Promise<void>;
  /** Resolves once the agent has stopped, whoever stopped it. */
  readonly stopped: Promise<void>;
}

/** The agent knows its own address. */
export type ClientRequest = Omit<ClientOptions, "address" | "ssl">;
