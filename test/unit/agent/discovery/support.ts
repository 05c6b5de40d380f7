import {
  LocalAgent,
  type LocalAgentOptions,
  type LocalAgentSettings,
} from "../../../../src/agent/discovery/index.ts";
import { EMPTY_CHECK_DEFINITION } from "../../../../src/agent/discovery/sidecar.ts";
import { LocalFileSystem } from "../../../../src/lib/platform/fs/files.ts";
import {
  type HttpClientRequest,
  type HttpClientResponse,
  JobSupervisor,
  type Network,
  type ProcessResult,
  type RunProcessOptions,
} from "../../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../../src/lib/util/errors.ts";
import type {
  CatalogNode,
  Check,
  CheckDefinition,
  MethodRequest,
  RpcBackend,
  ServiceDefinition,
  ServiceInstance,
} from "../../../../src/model/index.ts";
import { TestLog } from "../../api/consul/scripted-backend.ts";
import { SteppedClock } from "./stepped-clock.ts";

type Unindexed<T> = Omit<T, "createIndex" | "modifyIndex">;

/** A fake catalog for a single node that records its writes. */
export class OneNodeCatalog {
  node: Unindexed<CatalogNode> | undefined;
  readonly services = new Map<string, Unindexed<ServiceInstance>>();
  readonly checks = new Map<string, Unindexed<Check>>();
  readonly writes: string[] = [];
  /** If set, every call fails with this error. */
  fault: KvorumError | undefined;
  /** If set, calls block until it resolves. */
  held: Promise<void> | undefined;
  /** Called on every request. */
  asked: () => void = () => undefined;

  readonly backend: Pick<RpcBackend, "call"> = {
    call: (async (method: string, request: never) => {
      await this.held;
      this.asked();
      if (this.fault !== undefined) throw this.fault;
      return this.#handle(method, request);
    }) as RpcBackend["call"],
  };

  #handle(method: string, request: never): unknown {
    const meta = { index: 1, lastContactMs: 0, knownLeader: true };
    switch (method) {
      case "Catalog.NodeServices":
        return {
          value:
            this.node === undefined
              ? undefined
              : { node: this.node, services: [...this.services.values()] },
          meta,
        };
      case "Health.Node":
        return { value: [...this.checks.values()], meta };
      case "Catalog.Register":
        return this.#register(request);
      case "Catalog.Deregister":
        return this.#deregister(request);
      default:
        throw new KvorumError("internal", `Unexpected RPC method ${method}`);
    }
  }

  #register({ registration, options }: MethodRequest<"Catalog.Register">): void {
    const { node, skipNodeUpdate, service, checks } = registration;
    if (options.token === "without-node-write" && !skipNodeUpdate)
      throw new KvorumError("permission-denied", "Permission denied");
    this.node = node;
    if (service !== undefined) this.services.set(service.id, service);
    for (const check of checks) {
      if (check.serviceId !== "" && !this.services.has(check.serviceId))
        throw new KvorumError(
          "unknown-service",
          "failed inserting check: Missing service registration",
        );
      this.checks.set(check.checkId, check);
    }
    this.writes.push(
      [service?.id ?? "", ...checks.map(({ checkId, status }) => `${checkId}=${status}`)]
        .join(" ")
        .trim() || "node",
    );
  }

  #deregister({ serviceId, checkId }: MethodRequest<"Catalog.Deregister">): void {
    this.services.delete(serviceId);
    this.checks.delete(checkId);
    for (const check of [...this.checks.values()])
      if (serviceId !== "" && check.serviceId === serviceId) this.checks.delete(check.checkId);
    this.writes.push(`-${serviceId || checkId}`);
  }
}

export const NODE = {
  id: "id-1",
  node: "n1",
  address: "10.0.0.1",
  datacenter: "dc1",
  taggedAddresses: { lan: "10.0.0.1" },
  meta: {},
};

const SETTINGS: LocalAgentSettings = {
  checkUpdateIntervalMs: 300_000,
  checkOutputMaxBytes: 0,
  discardCheckOutput: false,
  deregisterMinMs: 0,
  reapIntervalMs: 0,
  fullSyncIntervalMs: 0,
  remotePrograms: false,
  localPrograms: false,
  sidecarPorts: { min: 21_000, max: 21_001 },
};

export interface AgentFixture {
  readonly agent: LocalAgent;
  readonly catalog: OneNodeCatalog;
  readonly clock: SteppedClock;
  readonly jobs: JobSupervisor;
}

/**
 * Starts an agent with a manual clock and a fake catalog. Random numbers default to 0, so there is
 * no jitter.
 */
export async function startAgent(
  options: {
    readonly catalog?: OneNodeCatalog;
    /** Replaces the fake catalog. */
    readonly backend?: Pick<RpcBackend, "call">;
    readonly clock?: SteppedClock;
    readonly directory?: string;
    readonly settings?: Partial<LocalAgentSettings>;
    readonly definitions?: LocalAgentOptions["definitions"];
    readonly logger?: LocalAgentOptions["logger"];
    readonly members?: number;
    readonly web?: (
      url: string,
      request: HttpClientRequest,
    ) => Promise<Partial<HttpClientResponse>>;
    readonly run?: (
      command: readonly string[],
      request: RunProcessOptions,
    ) => Promise<ProcessResult>;
    readonly int?: (below: number) => number;
  } = {},
): Promise<AgentFixture> {
  const catalog = options.catalog ?? new OneNodeCatalog();
  const clock = options.clock ?? new SteppedClock();
  const jobs = new JobSupervisor(clock);
  const empty = { retained: Buffer.alloc(0), totalBytes: 0 };
  const agent = await LocalAgent.start({
    node: NODE,
    settings: { ...SETTINGS, ...options.settings },
    definitions: options.definitions ?? { services: [], checks: [] },
    directory: options.directory ?? "",
    backend: options.backend ?? catalog.backend,
    platform: {
      clock,
      jobs,
      random: { int: options.int ?? (() => 0), bytes: (count) => new Uint8Array(count) },
      network: {} as Network, // no check in these tests opens a connection
      files: new LocalFileSystem(),
      web: {
        request: async (request) => ({
          status: 200,
          statusText: "OK",
          headers: {},
          body: empty,
          ...(await options.web?.(request.url, request)),
        }),
      },
      ...(options.run === undefined
        ? {}
        : {
            processes: {
              shell: (line) => ["sh", "-c", line],
              scriptFile: () => Promise.reject(new Error("no file")),
              run: (request) =>
                options.run?.(request.command, request) ?? Promise.reject(new Error("no program")),
            },
          }),
    },
    logger: options.logger ?? new TestLog().logger,
    members: () => options.members ?? 1,
  });
  await clock.pass(0);
  return { agent, catalog, clock, jobs };
}

export function service(name: string, changes: Partial<ServiceDefinition> = {}): ServiceDefinition {
  return {
    kind: "",
    id: "",
    name,
    tags: undefined,
    address: "",
    taggedAddresses: undefined,
    meta: undefined,
    port: 0,
    socketPath: "",
    weights: undefined,
    token: "",
    enableTagOverride: false,
    proxy: undefined,
    connect: undefined,
    checks: [],
    ...changes,
  };
}

export function check(changes: Partial<CheckDefinition>): CheckDefinition {
  return { ...EMPTY_CHECK_DEFINITION, ...changes };
}

export const KEEP_EXISTING_CHECKS = { replaceExistingChecks: false } as const;
