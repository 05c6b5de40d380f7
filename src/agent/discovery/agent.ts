import { type Logger, LostTime } from "../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../lib/util/errors.ts";
import type { JsonValue } from "../../lib/util/json.ts";
import { Scope } from "../../lib/util/scope.ts";
import { Slots } from "../../lib/util/slots.ts";
import { checkRow, FilterCache, FilterError, FilterSyntaxError, type FilterType, serviceRow, type FilterPredicate } from "../../model/filter/index.ts";
import {
  type Check,
  type CheckDefinition,
  type CheckTransition,
  decodeCheckDefinition,
  decodeServiceDefinition,
  definitionJson,
  type LocalCheck,
  type LocalService,
  type ServiceDefinition,
} from "../../model/index.ts";
import { AntiEntropy, type SyncState } from "./anti-entropy.ts";
import { CheckRuns } from "./check-runs.ts";
import type { Finding } from "./checks/types.ts";
import { contentHash } from "./content-hash.ts";
import type { DefinitionFault } from "./definition-fault.ts";
import { CHECK_PATIENCE_MS, FULL_SYNC_INTERVAL_MS, NETWORK_CHECKS_AT_ONCE, PROGRAM_CHECKS_AT_ONCE } from "./limits.ts";
import { LocalState } from "./local-state.ts";
import { Maintenance, type MaintenanceRequest } from "./maintenance.ts";
import type { Definitions, LocalAgentOptions } from "./options.ts";
import { Reaper } from "./reaper.ts";
import { Registrar } from "./registrar.ts";
import { RegistrationFiles } from "./registration-files.ts";
import { TtlReports } from "./ttl-reports.ts";

const FILTER_FAULT = "Failed to create boolean expression evaluator: ";

/** What an agent knows and does about its own node: services, checks, and that the catalog follows. Consul docs, agent. */
export class LocalAgent implements AsyncDisposable {
  readonly #scope: Scope;
  readonly #local: LocalState;
  readonly #registrar: Registrar;
  readonly #maintenance: Maintenance;
  readonly #runs: CheckRuns;
  readonly #sync: AntiEntropy;
  readonly #logger: Logger;
  readonly #filters = new FilterCache();

  private constructor(options: LocalAgentOptions) {
    const { node, settings, backend, platform, logger } = options;
    this.#scope = new Scope();
    this.#logger = logger;
    const local = this.#scope.use(
      new LocalState({ ...platform, checkUpdateIntervalMs: settings.checkUpdateIntervalMs, discardCheckOutput: settings.discardCheckOutput }),
    );
    const registrationFiles = this.#scope.use(new RegistrationFiles({ folder: options.folder, files: platform.files, logger }));
    const dependencies = {
      clock: platform.clock,
      lost: this.#scope.use(new LostTime(platform.clock)),
      random: platform.random,
      network: platform.network,
      web: platform.web,
      processes: platform.processes,
      grpc: platform.grpc,
      identity: options.identity,
      logger,
      local,
      backend,
      nodeName: node.node,
      networkSlots: new Slots({ count: NETWORK_CHECKS_AT_ONCE, patienceMs: CHECK_PATIENCE_MS, clock: platform.clock }),
      programSlots: new Slots({ count: PROGRAM_CHECKS_AT_ONCE, patienceMs: CHECK_PATIENCE_MS, clock: platform.clock }),
      dockerHost: options.dockerHost ?? "",
    };
    this.#runs = this.#scope.use(new CheckRuns(dependencies, { outputMaxBytes: settings.checkOutputMaxBytes, deregisterMinMs: settings.deregisterMinMs }));
    this.#maintenance = new Maintenance({ nodeName: node.node, local, registrationFiles, wall: () => platform.clock.wall() });
    const reports = this.#scope.use(new TtlReports({ clock: platform.clock, registrationFiles }));
    this.#registrar = new Registrar({
      reports,
      nodeName: node.node,
      maintenance: this.#maintenance,
      local,
      runs: this.#runs,
      registrationFiles,
      wall: () => platform.clock.wall(),
      sidecarPorts: settings.sidecarPorts,
      programs: { config: settings.localPrograms, remote: settings.remotePrograms },
    });
    this.#sync = this.#scope.use(
      new AntiEntropy({
        node,
        local,
        backend,
        platform,
        logger: logger.named("anti_entropy"),
        members: options.members,
        intervalMs: settings.fullSyncIntervalMs > 0 ? settings.fullSyncIntervalMs : FULL_SYNC_INTERVAL_MS,
        serviceToken: options.serviceToken ?? (() => ""),
        drop: (what) => this.#drop(what),
      }),
    );
    const deregister = (id: string): Promise<void> => this.#registrar.deregisterService(id);
    this.#scope.use(new Reaper({ clock: platform.clock, logger, local, runs: this.#runs, deregister, intervalMs: settings.reapIntervalMs }));
    this.#local = local;
  }

  /** Loads what the configuration says and what was registered before, then begins to bring the catalog in step. Rejects with `config` for what ends Consul's start. */
  static async start(options: LocalAgentOptions): Promise<LocalAgent> {
    const agent = new LocalAgent(options);
    const fatal = (await agent.configure(options.definitions)).find(({ endsStart }) => endsStart);
    if (fatal !== undefined) {
      await agent[Symbol.asyncDispose]();
      throw new KvorumError("config", fatal.message);
    }
    await agent.#registrar.restore();
    agent.#sync.start();
    return agent;
  }

  /** Takes the definitions of a configuration in place of those before. What is at fault there is told in the log and passed over; gives those faults. */
  async configure({ services, checks }: Definitions): Promise<readonly DefinitionFault[]> {
    const faults: DefinitionFault[] = [];
    const decoded = {
      services: decodeAll<ServiceDefinition>(services, (each) => decodeServiceDefinition(definitionJson(each, "service")), faults),
      checks: decodeAll<CheckDefinition>(checks, (each) => decodeCheckDefinition(definitionJson(each, "check")), faults),
    };
    faults.push(...(await this.#registrar.configure(decoded.services, decoded.checks)));
    for (const fault of faults) this.#logger.error("Ignoring a definition from the configuration", { error: fault.message });
    return faults;
  }

  /** What a reload changes besides: the node's metadata, which the catalog follows, and whether outputs are kept. */
  describe({ meta, discardCheckOutput }: { readonly meta: Readonly<Record<string, string>>; readonly discardCheckOutput: boolean }): void {
    this.#local.discardOutput = discardCheckOutput;
    this.#sync.describe(meta);
  }

  /** Those that meet a filter expression; empty: all. Throws `internal` with Consul's words when it is at fault. */
  services(filter = ""): readonly LocalService[] {
    const test = this.#filter(filter, serviceRow);
    const all = this.#local.services();
    return test === undefined ? all : all.filter((service) => test(indexed(service)));
  }

  service(id: string): { readonly service: LocalService; readonly hash: string } | undefined {
    const service = this.#local.service(id);
    return service === undefined ? undefined : { service, hash: contentHash(service) };
  }

  checks(filter = ""): readonly LocalCheck[] {
    const all = this.#local.checks();
    const test = this.#filterOfChecks(filter, all.length > 0);
    return test === undefined ? all : all.filter((check) => test(indexed(check)));
  }

  /** What the health of an instance rests on: its own checks and those of the node. */
  checksOf(serviceId: string): readonly LocalCheck[] {
    return this.#local.checks().filter((check) => check.serviceId === serviceId || check.serviceId === "");
  }

  /** The last changes of a check's status, oldest first; `undefined`: no such check. */
  transitions(checkId: string): readonly CheckTransition[] | undefined {
    return this.#local.checkEntry(checkId)?.transitions;
  }

  registerService(definition: ServiceDefinition, how: { readonly replaceExistingChecks: boolean; readonly isTask?: boolean }): Promise<void> {
    return this.#registrar.registerService(definition, { source: "remote", ...how });
  }

  /** Reports whether the task runner registered a service; `undefined` if that was not recorded. */
  isTask(id: string): boolean | undefined {
    return this.#registrar.isTask(id);
  }

  deregisterService(id: string): Promise<void> {
    return this.#registrar.deregisterService(id);
  }

  registerCheck(definition: CheckDefinition): Promise<void> {
    return this.#registrar.registerCheck(definition, "remote");
  }

  deregisterCheck(id: string): Promise<void> {
    return this.#registrar.deregisterCheck(id);
  }

  report(checkId: string, status: Finding["status"], text: string): Promise<void> {
    return this.#registrar.report(checkId, status, text);
  }

  serviceMaintenance(id: string, request: MaintenanceRequest): Promise<void> {
    return this.#maintenance.service(id, request);
  }

  nodeMaintenance(request: MaintenanceRequest): Promise<void> {
    return this.#maintenance.node(request);
  }

  /** Somebody says that this was taken out of the catalog (a check, where the service's id is empty): whether that concerns what is here, the catalog knows. */
  doubt(what: { readonly serviceId: string; readonly checkId: string }): void {
    this.#local.doubt(what);
  }

  /** A server has come, or a leader was elected. */
  serverUp(): void {
    this.#sync.serverUp();
  }

  /** Calls once when this service is changed or removed. */
  onService(id: string, run: () => void): Disposable {
    return this.#local.onService(id, run);
  }

  get syncState(): SyncState {
    return this.#sync.state;
  }

  /** How much there is of what, as `info` shows it. */
  get counts(): { readonly services: number; readonly checks: number; readonly ttls: number; readonly monitors: number } {
    return { services: this.services().length, checks: this.checks().length, ...this.#runs.counts };
  }

  /** Somebody took this out of the catalog for good: it goes here as well, with its files, and is nothing that the catalog would have to be rid of. */
  async #drop({ serviceId, checkId }: { readonly serviceId: string; readonly checkId: string }): Promise<void> {
    this.#logger.info("Deregistered: it was removed from the catalog", { service: serviceId, check: checkId });
    const gone = serviceId === "" ? this.#registrar.deregisterCheck(checkId) : this.#registrar.deregisterService(serviceId);
    if (serviceId === "") this.#local.checkRemoved(checkId);
    else this.#local.serviceRemoved(serviceId);
    await gone;
  }

  #filter<T>(expression: string, kind: FilterType<T>): FilterPredicate<T> | undefined {
    try {
      return this.#filters.get(expression, kind);
    } catch (error) {
      if (error instanceof FilterError) throw new KvorumError("internal", error.message, { cause: error });
      throw error;
    }
  }

  /** Consul 1.8.7 finds only here what does not fit while it looks at the checks: where there are none nothing is wrong, and its message is shorter. */
  #filterOfChecks(expression: string, any: boolean): FilterPredicate<Check> | undefined {
    try {
      return this.#filters.get(expression, checkRow);
    } catch (error) {
      if (!(error instanceof FilterError)) throw error;
      if (error instanceof FilterSyntaxError) throw new KvorumError("internal", error.message, { cause: error });
      if (any) throw new KvorumError("internal", error.message.replace(FILTER_FAULT, ""), { cause: error });
      return undefined;
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#scope[Symbol.asyncDispose]();
  }
}

/** Rows of filters have the catalog's indexes, which nothing here has. */
function indexed<T extends object>(row: T): T & { readonly createIndex: number; readonly modifyIndex: number } {
  return { ...row, createIndex: 0, modifyIndex: 0 };
}

function decodeAll<T>(given: readonly JsonValue[], decode: (value: JsonValue) => T, faults: DefinitionFault[]): readonly T[] {
  return given.flatMap((each) => {
    try {
      return [decode(each)];
    } catch (error) {
      faults.push({ message: messageOf(error), endsStart: false });
      return [];
    }
  });
}
