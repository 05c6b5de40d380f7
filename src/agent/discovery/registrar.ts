import type { Clock } from "../../lib/platform/index.ts";
import { crashOnBug } from "../../lib/util/assert.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import {
  type CheckDefinition,
  getSidecarServiceId,
  isMaintenanceCheck,
  isMaintenanceMode,
  type LocalCheck,
  type LocalService,
  resolveCheckIds,
  type ServiceDefinition,
} from "../../model/index.ts";
import { getCheckType, isScriptCheck } from "./checks/kind.ts";
import type { CheckResult } from "./checks/types.ts";
import type { MaintenanceManager, MaintenanceManagerDeps } from "./maintenance.ts";
import { Rollbacks } from "./rollbacks.ts";
import type { RunningChecks } from "./running-checks.ts";
import { toLocalService } from "./service-defaults.ts";
import { ServiceOwners } from "./service-owners.ts";
import {
  assertScriptsAllowed,
  type InvalidDefinitionInfo,
  type RegistrationSource,
  toCheckDefinitionFailure,
  toServiceDefinitionFailure,
  validateCheck,
  validateService,
  validateSidecar,
} from "./service-validation.ts";
import { buildSidecarDefinition, type SidecarPortRange } from "./sidecar.ts";
import type { RestoredTtlCheckState, TtlCheckStateStore } from "./ttl-state-store.ts";

export interface ServiceRegistrarOptions extends MaintenanceManagerDeps {
  readonly clock: Clock;
  readonly runs: RunningChecks;
  readonly reports: TtlCheckStateStore;
  readonly maintenance: MaintenanceManager;
  readonly sidecarPorts: SidecarPortRange;
  /** Whether script checks are allowed, by source. */
  readonly programs: Readonly<Record<RegistrationSource, boolean>>;
}

interface Registration {
  readonly source: RegistrationSource;
  readonly sidecar: boolean;
  /** See `PersistedService.isTask`. */
  readonly isTask?: boolean | undefined;
  /** Registration time, as Unix time in milliseconds. */
  readonly at: number;
}
interface ServiceRegistration extends Registration {
  readonly definition: ServiceDefinition;
}

/** Registers and deregisters this agent's services and checks. */
export class ServiceRegistrar {
  readonly #options: ServiceRegistrarOptions;
  readonly #services = new Map<string, ServiceRegistration>();
  readonly #checks = new Map<string, Omit<Registration, "sidecar">>();
  readonly #owners = new Map<string, ServiceOwners>();
  readonly #rollbacks = new Rollbacks();

  constructor(options: ServiceRegistrarOptions) {
    this.#options = options;
  }

  /**
   * Registers a service with its checks and sidecar. Resolves once it is persisted; the catalog is
   * synced later. If it is invalid, throws an error with code `bad-request` or `internal` with
   * Consul's message and changes nothing. If it cannot be saved, it is taken back.
   */
  async registerService(
    requested: ServiceDefinition,
    options: {
      readonly source: RegistrationSource;
      readonly replaceExistingChecks?: boolean;
      readonly isTask?: boolean;
      readonly owner?: string;
    },
  ): Promise<void> {
    validateService(requested);
    const sidecar = this.#buildSidecar(requested);
    const checks = [...requested.checks, ...(sidecar?.checks ?? [])];
    assertScriptsAllowed(checks, options.source, this.#options.programs[options.source]);
    const before = [requested, sidecar ?? []].flat().map((each) => this.#captureService(each));
    this.#recordOwner(requested, options.owner);
    const connect = requested.connect && { native: requested.connect.native, sidecar: undefined };
    // Add the service and its sidecar synchronously, so that no other registration can take the
    // sidecar's port.
    const added = [this.#addService({ ...requested, connect }, { ...options, sidecar: false })];
    if (sidecar !== undefined) added.push(this.#addService(sidecar, { ...options, sidecar: true }));
    const rollbacks = before.map(({ id, undo }) =>
      this.#rollbacks.prepare(() => this.#services.get(id), undo),
    );
    try {
      await Promise.all(added);
    } catch (error) {
      // A task keeps running, and its runner registers it again after a restart.
      if (!options.isTask) for (const rollBack of rollbacks) rollBack();
      throw error;
    }
  }

  /** Returns a function that puts back the service and the checks that a definition will replace. */
  #captureService(definition: ServiceDefinition): {
    readonly id: string;
    readonly undo: () => void;
  } {
    const id = definition.id || definition.name;
    const registration = this.#services.get(id);
    const owners = this.#owners.get(id)?.clone();
    const ownCheckIds = this.#options.local.getChecksByService(id).map(({ checkId }) => checkId);
    const undoChecks = [...new Set([...ownCheckIds, ...resolveCheckIds(id, definition.checks)])]
      .filter((checkId) => !isMaintenanceCheck(checkId))
      .map((checkId) => this.#captureCheck(checkId));
    // These writes can fail like the first one, whose error the caller receives.
    const undo = (): void => {
      if (registration === undefined) {
        this.#deregister(id, { keepsMaintenance: true }).catch(crashOnBug);
      } else {
        this.#setService(registration.definition, registration);
        this.#services.set(id, registration);
        if (owners === undefined) this.#owners.delete(id);
        else this.#owners.set(id, owners);
      }
      for (const undoCheck of undoChecks) undoCheck();
      if (this.#isPersisted(id)) this.#persistService(id).catch(crashOnBug);
    };
    return { id, undo };
  }

  /** Returns a function that puts a check back as it is now, or removes it if there is none. */
  #captureCheck(id: string): () => void {
    const { local, runs } = this.#options;
    const registration = this.#checks.get(id);
    const definition = runs.definition(id);
    const old = local.check(id);
    return () => {
      if (registration === undefined || definition === undefined || this.#isOrphan(definition)) {
        this.#removeCheck(id).catch(crashOnBug);
        return;
      }
      const service = local.service(definition.serviceId);
      this.#addCheck(definition, {
        source: registration.source,
        service,
        old: local.check(id) ?? old,
      });
      this.#checks.set(id, registration);
    };
  }

  /**
   * Deregisters a service with its checks and sidecar. An unknown ID is ignored. Throws an error
   * with code `internal` if the ID is empty. With `owner`, the service stays if it has another one,
   * and its maintenance mode outlasts it. Without one, the mode ends, as in Consul.
   */
  async deregisterService(id: string, owner = ""): Promise<void> {
    if (id === "") throw new KvorumError("internal", "ServiceID missing");
    if (owner !== "") {
      this.#owners.get(id)?.release(owner);
      if (this.hasLiveOwner(id)) return this.#persistService(id);
    }
    await this.#deregister(id, { keepsMaintenance: owner !== "" });
  }

  /** Removes a service whose check has stayed critical, as if its owners had deregistered it. */
  expireService(id: string): Promise<void> {
    return this.#deregister(id, { keepsMaintenance: this.#owners.has(id) });
  }

  async #deregister(id: string, options: { readonly keepsMaintenance: boolean }): Promise<void> {
    const kept = options.keepsMaintenance ? [this.#options.maintenance.keepForSuccessor(id)] : [];
    const sidecar = getSidecarServiceId(id);
    const removed = [...kept, this.#removeService(id)];
    if (this.#services.get(sidecar)?.sidecar === true) removed.push(this.#removeService(sidecar));
    await Promise.all(removed);
  }

  /** Reports whether a process that registered the service still sends heartbeats. */
  hasLiveOwner(id: string): boolean {
    return this.#owners.get(id)?.hasLiveOwner === true;
  }

  /**
   * Reports whether the service was registered by the task runner. Returns `undefined` if the
   * service's origin was not recorded.
   */
  isTask(id: string): boolean | undefined {
    return this.#services.get(id)?.isTask;
  }

  /**
   * Registers a check for the node or an existing service. Throws an error with code `bad-request`
   * or `internal` with Consul's message.
   */
  async registerCheck(requested: CheckDefinition, source: RegistrationSource): Promise<void> {
    validateCheck(requested);
    assertScriptsAllowed([requested], source, this.#options.programs[source]);
    const service = this.#options.local.service(requested.serviceId);
    if (requested.serviceId !== "" && service === undefined)
      throw new KvorumError(
        "internal",
        `ServiceID ${quoteGoString(requested.serviceId)} does not exist`,
      );
    const id = requested.id || requested.name;
    const undo = this.#captureCheck(id);
    this.#addCheck({ ...requested, id }, { source, service, old: this.#options.local.check(id) });
    const rollBack = this.#rollbacks.prepare(() => this.#checks.get(id), undo);
    try {
      await this.#persistCheck(id);
    } catch (error) {
      rollBack();
      throw error;
    }
  }

  /**
   * Deregisters a check. An unknown ID is ignored. Throws an error with code `internal` if the ID
   * is empty.
   */
  async deregisterCheck(id: string): Promise<void> {
    if (id === "") throw new KvorumError("internal", "CheckID missing");
    const serviceId = this.#options.local.check(id)?.serviceId ?? "";
    await this.#removeCheck(id);
    if (this.#isPersisted(serviceId)) await this.#persistService(serviceId);
  }

  /**
   * Updates a TTL check. Throws an error with code `internal` if there is no TTL check with this
   * ID, or with code `conflict` if `owner` must register its service again.
   */
  async report(id: string, status: CheckResult["status"], text: string, owner = ""): Promise<void> {
    const check = this.#options.runs.ttl(id);
    if (check === undefined)
      throw new KvorumError(
        "internal",
        `CheckID ${quoteGoString(id)} does not have associated TTL`,
      );
    const output = check.report(status, text);
    const recorded = this.#options.reports.record(id, { status, output, ttlMs: check.ttlMs });
    if (owner === "") return recorded;
    await Promise.all([recorded, this.#renewOwner(id, owner, check.ttlMs)]);
  }

  /** Adds the owner of a new definition. A registration without an owner ends all leases. */
  #recordOwner(definition: ServiceDefinition, owner = ""): void {
    const id = definition.id || definition.name;
    if (owner === "") this.#owners.delete(id);
    else this.#updateOwners(id, (owners) => owners.register(owner, definition.checks));
  }

  async #renewOwner(checkId: string, owner: string, ttlMs: number): Promise<void> {
    const id = this.#options.local.check(checkId)?.serviceId ?? "";
    if (!this.#isPersisted(id))
      throw new BadRequestError("Only a service that was registered over HTTP can have an owner");
    const hasChanged = this.#updateOwners(id, (owners) => owners.renew(owner, ttlMs));
    if (hasChanged) await this.#persistService(id);
    // The owner that wrote the definition has left, as after a rollback, so its port and tags may
    // be outdated. The error makes the remaining owner register its own definition.
    if (this.#owners.get(id)?.hasLostAuthor)
      throw new KvorumError(
        "conflict",
        `The owner that registered ${quoteGoString(id)} has left. Register the service again`,
      );
  }

  /** Applies a change to a service's owners. Creates no entry if the change throws. */
  #updateOwners<T>(id: string, change: (owners: ServiceOwners) => T): T {
    const owners = this.#owners.get(id) ?? new ServiceOwners(this.#options.clock);
    const result = change(owners);
    this.#owners.set(id, owners);
    return result;
  }

  /** Restores the persisted registrations. Definitions in the configuration take precedence. */
  async restore(): Promise<void> {
    const { registrationFiles } = this.#options;
    const reports = new Map(
      (await this.#options.reports.load()).map((report) => [report.checkId, report]),
    );
    const add = (definition: CheckDefinition, at: number): void => {
      if (isScriptCheck(definition) && !this.#options.programs.remote) return;
      const service = this.#options.local.service(definition.serviceId);
      const old = this.#options.local.check(definition.id);
      this.#addCheck(definition, {
        source: "remote",
        service,
        old,
        restored: { at, report: reports.get(definition.id) },
      });
    };
    for (const stored of await registrationFiles.services()) {
      const { definition, checks, sidecar, isTask, at, checksAt, owners } = stored;
      const id = definition.id || definition.name;
      if (this.#services.get(id)?.source === "config") {
        await registrationFiles.deleteService(id);
        continue;
      }
      this.#setService(definition, { source: "remote", sidecar, isTask, at, removalCutoff: at });
      if (owners) this.#updateOwners(id, (restored) => restored.restore(owners, checks));
      for (const [index, check] of checks.entries()) add(check, checksAt[index] ?? at);
    }
    const storedChecks = await registrationFiles.checks();
    await this.#options.maintenance.restore(
      storedChecks.filter((stored) => stored.kind === "maintenance"),
    );
    for (const stored of storedChecks) {
      if (stored.kind === "maintenance") continue;
      if (
        this.#checks.get(stored.definition.id)?.source === "config" ||
        this.#isOrphan(stored.definition)
      )
        await registrationFiles.deleteCheck(stored.definition.id);
      else add(stored.definition, stored.at);
    }
    for (const report of reports.values()) this.#resume(report);
  }

  /**
   * Restores the last status of a TTL check that is defined in a configuration file. The status
   * stays valid for the rest of its TTL.
   */
  #resume(report: RestoredTtlCheckState): void {
    const definition = this.#options.runs.definition(report.checkId);
    if (definition === undefined || definition.ttlMs === 0) return;
    if (this.#checks.get(report.checkId)?.source !== "config") return;
    this.#addCheck(definition, {
      source: "config",
      service: this.#options.local.service(definition.serviceId),
      old: undefined,
      restored: { at: this.#options.wall(), report },
    });
  }

  /**
   * Registers the configured definitions and removes those that are no longer configured. Skips
   * invalid definitions and returns their errors.
   */
  async configure(
    services: readonly ServiceDefinition[],
    checks: readonly CheckDefinition[],
  ): Promise<readonly InvalidDefinitionInfo[]> {
    const errors: InvalidDefinitionInfo[] = [];
    const before = {
      services: this.#getConfiguredIds(this.#services),
      checks: this.#getConfiguredIds(this.#checks),
    };
    const stored = { services: new Set<string>(), checks: new Set<string>() };
    for (const service of services) {
      const id = service.id || service.name;
      await this.registerService(service, { source: "config" }).catch((error: unknown) =>
        errors.push(toServiceDefinitionFailure(service.name, error)),
      );
      stored.services.add(id).add(getSidecarServiceId(id));
      for (const checkId of resolveCheckIds(id, service.checks)) stored.checks.add(checkId);
    }
    for (const check of checks) {
      await this.registerCheck(check, "config").catch((error: unknown) =>
        errors.push(toCheckDefinitionFailure(check.name, error)),
      );
      stored.checks.add(check.id || check.name);
    }
    // A client may have re-registered an entry through the API in the meantime.
    for (const id of before.services)
      if (!stored.services.has(id) && this.isConfigured({ serviceId: id }))
        await this.#removeService(id);
    for (const id of before.checks) {
      const parent = this.#options.local.check(id)?.serviceId ?? "";
      if (
        !stored.checks.has(id) &&
        this.isConfigured({ checkId: id }) &&
        this.#services.get(parent)?.sidecar !== true
      )
        await this.#removeCheck(id);
    }
    return errors;
  }

  /** Reports whether a service or check comes from a configuration file. */
  isConfigured(target: { readonly serviceId: string } | { readonly checkId: string }): boolean {
    const registration =
      "serviceId" in target
        ? this.#services.get(target.serviceId)
        : this.#checks.get(target.checkId);
    return registration?.source === "config";
  }

  #getConfiguredIds(
    registration: ReadonlyMap<string, Pick<Registration, "source">>,
  ): readonly string[] {
    return [...registration].filter(([, { source }]) => source === "config").map(([id]) => id);
  }

  #buildSidecar(requested: ServiceDefinition): ServiceDefinition | undefined {
    const raw = requested.connect?.sidecar;
    if (raw === undefined) return undefined;
    const error = validateSidecar(raw);
    if (error !== undefined) throw new KvorumError("internal", `Bad request: ${error}`);
    return buildSidecarDefinition(
      requested,
      this.#options.local.services(),
      this.#options.sidecarPorts,
    );
  }

  /**
   * Adds a service to the local state. For a restored registration, the agent ignores catalog
   * deregistrations that happened before the time `removalCutoff`.
   */
  #setService(
    definition: ServiceDefinition,
    { removalCutoff, ...options }: Registration & { readonly removalCutoff?: number },
  ): LocalService {
    const service = toLocalService(definition, this.#options.nodeName);
    this.#options.local.setService(service, definition.token, removalCutoff);
    this.#services.set(service.id, { ...options, definition });
    return service;
  }

  async #addService(
    definition: ServiceDefinition,
    options: Omit<Registration, "at"> & { readonly replaceExistingChecks?: boolean },
  ): Promise<void> {
    const { local, wall } = this.#options;
    const before = local.getChecksByService(definition.id || definition.name);
    const service = this.#setService(definition, {
      source: options.source,
      sidecar: options.sidecar,
      isTask: options.isTask ?? false,
      at: wall(),
    });
    const { id } = service;
    const ids = resolveCheckIds(id, definition.checks);
    // Look up the existing checks before adding any. Otherwise, if the definition repeats a check
    // ID, the second check would inherit the status of the first.
    const old = new Map(ids.map((checkId) => [checkId, local.check(checkId)]));
    definition.checks.forEach((check, at) => {
      const checkId = ids[at] ?? id;
      const name = check.name || `Service '${service.service}' check`;
      const token = check.token || definition.token;
      this.#addCheck(
        { ...check, id: checkId, serviceId: id, name, token },
        { source: options.source, service, old: old.get(checkId) },
      );
    });
    const saved = [this.#options.maintenance.resume(service, definition.token)];
    for (const check of before) {
      if (ids.includes(check.checkId)) continue;
      if (options.replaceExistingChecks === true && !isMaintenanceCheck(check.checkId))
        saved.push(this.#removeCheck(check.checkId));
    }
    if (this.#isPersisted(id)) saved.push(this.#persistService(id));
    await Promise.all(saved);
  }

  /** Reports whether a service is persisted. Its file also contains its checks. */
  #isPersisted(serviceId: string): boolean {
    return this.#services.get(serviceId)?.source === "remote";
  }

  async #persistService(id: string): Promise<void> {
    const { local, runs, registrationFiles } = this.#options;
    const registration = this.#services.get(id);
    if (registration === undefined) return;
    const checks = local
      .getChecksByService(id)
      .flatMap(({ checkId }) => runs.definition(checkId) ?? []);
    const checksAt = checks.map((check) => this.#checks.get(check.id)?.at ?? registration.at);
    const owners = this.#owners.get(id)?.toPersisted();
    await registrationFiles.saveService(id, { ...registration, checks, checksAt, owners });
  }

  async #persistCheck(id: string): Promise<void> {
    const definition = this.#options.runs.definition(id);
    const registration = this.#checks.get(id);
    if (definition === undefined || registration?.source !== "remote") return;
    if (this.#isPersisted(definition.serviceId)) await this.#persistService(definition.serviceId);
    else
      await this.#options.registrationFiles.saveCheck(id, {
        kind: "check",
        definition,
        at: registration.at,
      });
  }

  /** Reports whether the check's service no longer exists. */
  #isOrphan({ serviceId }: CheckDefinition): boolean {
    return serviceId !== "" && this.#options.local.service(serviceId) === undefined;
  }

  async #removeService(id: string): Promise<void> {
    const { local, registrationFiles } = this.#options;
    const removed = local.getChecksByService(id).map((check) => this.#removeCheck(check.checkId));
    local.removeService(id);
    this.#services.delete(id);
    this.#owners.delete(id);
    await Promise.all([...removed, registrationFiles.deleteService(id)]);
  }

  #addCheck(
    definition: CheckDefinition,
    options: {
      readonly source: RegistrationSource;
      readonly service: LocalService | undefined;
      readonly old: LocalCheck | undefined;
      readonly restored?: {
        readonly at: number;
        readonly report: RestoredTtlCheckState | undefined;
      };
    },
  ): void {
    const { local, runs, nodeName, wall } = this.#options;
    const { id } = definition;
    const { old } = options;
    const report = options.restored?.report;
    // After a restart, a check is critical until it has run or inherits the catalog's status.
    const first =
      options.restored === undefined && definition.status !== "" ? definition.status : "critical";
    const check: LocalCheck = {
      node: nodeName,
      checkId: id,
      name: definition.name,
      status: report?.status ?? old?.status ?? first,
      notes: definition.notes,
      output: report?.output ?? old?.output ?? "",
      serviceId: definition.serviceId,
      serviceName: options.service?.service ?? "",
      serviceTags: options.service?.tags ?? [],
      type: getCheckType(definition),
      definition: undefined,
    };
    const same = options.source === "config" && deepEqual(runs.definition(id), definition);
    local.setCheck(check, definition.token, options.restored?.at);
    this.#checks.set(id, { source: options.source, at: options.restored?.at ?? wall() });
    // The wall clock may have changed since the update, so cap the remaining time at the TTL.
    if (!same || report !== undefined)
      runs.start(
        id,
        definition.serviceId,
        definition,
        report && Math.min(report.remainingMs, definition.ttlMs),
      );
  }

  async #removeCheck(id: string): Promise<void> {
    const { local, runs, registrationFiles, maintenance } = this.#options;
    const check = local.check(id);
    if (check !== undefined && isMaintenanceMode(check)) return maintenance.end(check.serviceId);
    runs.stop(id);
    local.removeCheck(id);
    this.#checks.delete(id);
    this.#options.reports.forget(id);
    await registrationFiles.deleteCheck(id);
  }
}
