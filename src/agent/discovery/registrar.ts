import { deepEqual } from "../../lib/util/deep-equal.ts";
import { BadRequestError, KvorumError } from "../../lib/util/errors.ts";
import { goQuote } from "../../lib/util/go-quote.ts";
import type { CheckDefinition, LocalCheck, LocalService, ServiceDefinition } from "../../model/index.ts";
import type { CheckRuns } from "./check-runs.ts";
import { isStatus, runsPrograms, typeOf } from "./checks/kind.ts";
import type { Finding } from "./checks/types.ts";
import { checkDefinitionFault, type DefinitionFault, ScriptsDisabledError, serviceDefinitionFault } from "./definition-fault.ts";
import type { LocalState } from "./local-state.ts";
import { isMaintenance, type Maintenance } from "./maintenance.ts";
import type { RegistrationFiles } from "./registration-files.ts";
import { refuseCheck, sidecarFault, validateService } from "./service-rules.ts";
import { checkIds, localService } from "./service-shape.ts";
import { type SidecarPorts, sidecarId, sidecarOf } from "./sidecar.ts";
import type { HeldReport, TtlReports } from "./ttl-reports.ts";

/** Where something was registered: what the configuration says is not kept in files, and goes when the configuration says it no more. */
export type Source = "config" | "remote";

export interface RegistrarOptions {
  readonly nodeName: string;
  readonly local: LocalState;
  readonly runs: CheckRuns;
  readonly registrationFiles: RegistrationFiles;
  readonly reports: TtlReports;
  readonly maintenance: Maintenance;
  readonly wall: () => number;
  readonly sidecarPorts: SidecarPorts;
  /** Whether checks may run programs, by where they come from. */
  readonly programs: Readonly<Record<Source, boolean>>;
}

const PROGRAMS_OFF: Readonly<Record<Source, string>> = {
  config: "Scripts are disabled on this agent; to enable, configure 'enable_script_checks' or 'enable_local_script_checks' to true",
  remote: "Scripts are disabled on this agent from remote calls; to enable, configure 'enable_script_checks' to true",
};

interface Owned {
  readonly source: Source;
  readonly sidecar: boolean;
  /** See `KeptService.isTask`. */
  readonly isTask?: boolean | undefined;
  /** When it was registered, in milliseconds since 1970. */
  readonly at: number;
}
interface OwnedService extends Owned {
  readonly definition: ServiceDefinition;
}

/** Registers services and checks with this agent, and takes them out again. Consul api-docs, agent: services and checks. */
export class Registrar {
  readonly #with: RegistrarOptions;
  readonly #services = new Map<string, OwnedService>();
  readonly #checks = new Map<string, Omit<Owned, "sidecar">>();

  constructor(options: RegistrarOptions) {
    this.#with = options;
  }

  /**
   * Registers a service with its checks and its sidecar. Throws `bad-request` or `internal` with Consul's texts, and has changed nothing then.
   * Resolves when it is kept; the catalog follows.
   */
  async registerService(
    asked: ServiceDefinition,
    how: { readonly source: Source; readonly replaceExistingChecks?: boolean; readonly isTask?: boolean },
  ): Promise<void> {
    validateService(asked);
    const sidecar = this.#sidecar(asked);
    for (const check of [...asked.checks, ...(sidecar?.checks ?? [])]) this.#refusePrograms(check, how.source);
    const connect = asked.connect && { native: asked.connect.native, sidecar: undefined };
    // Both in one turn: the sidecar's port is taken then, and nobody comes between.
    const added = [this.#addService({ ...asked, connect }, { ...how, sidecar: false })];
    if (sidecar !== undefined) added.push(this.#addService(sidecar, { ...how, sidecar: true }));
    await Promise.all(added);
  }

  /** Takes a service out, with its checks and the sidecar that came with it. One that is not there is fine. Throws `internal` without an id. */
  async deregisterService(id: string): Promise<void> {
    if (id === "") throw new KvorumError("internal", "ServiceID missing");
    const sidecar = sidecarId(id);
    const removed = [this.#removeService(id)];
    if (this.#services.get(sidecar)?.sidecar === true) removed.push(this.#removeService(sidecar));
    await Promise.all(removed);
  }

  /** Reports whether the task runner registered a service; `undefined` if that was not recorded. */
  isTask(id: string): boolean | undefined {
    return this.#services.get(id)?.isTask;
  }

  /** Registers a check of the node, or of a service that is there. Throws `bad-request` or `internal` with Consul's texts. */
  async registerCheck(asked: CheckDefinition, source: Source): Promise<void> {
    if (asked.name === "") throw new BadRequestError("Missing check name");
    if (asked.status !== "" && !isStatus(asked.status)) throw new BadRequestError("Bad check status");
    refuseCheck(asked);
    this.#refusePrograms(asked, source);
    const service = this.#with.local.service(asked.serviceId);
    if (asked.serviceId !== "" && service === undefined) throw new KvorumError("internal", `ServiceID ${goQuote(asked.serviceId)} does not exist`);
    const id = asked.id || asked.name;
    this.#addCheck({ ...asked, id }, { source, service, old: this.#with.local.check(id) });
    await this.#keepCheck(id);
  }

  /** One that is not there is fine. Throws `internal` when there is no id. */
  async deregisterCheck(id: string): Promise<void> {
    if (id === "") throw new KvorumError("internal", "CheckID missing");
    const serviceId = this.#with.local.check(id)?.serviceId ?? "";
    await this.#removeCheck(id);
    if (this.#isKept(serviceId)) await this.#keepService(serviceId);
  }

  /** What the owner of a TTL check says of it. Throws `internal` when there is no such check. */
  async report(id: string, status: Finding["status"], text: string): Promise<void> {
    const check = this.#with.runs.ttl(id);
    if (check === undefined) throw new KvorumError("internal", `CheckID ${goQuote(id)} does not have associated TTL`);
    const output = check.report(status, text);
    await this.#with.reports.take(id, { status, output, ttlMs: check.ttlMs });
  }

  /** Restores what was registered before the last stop. What the configuration has too is the configuration's. */
  async restore(): Promise<void> {
    const { registrationFiles } = this.#with;
    const reports = new Map((await this.#with.reports.load()).map((report) => [report.checkId, report]));
    const add = (definition: CheckDefinition, at: number): void => {
      if (runsPrograms(definition) && !this.#with.programs.remote) return;
      const service = this.#with.local.service(definition.serviceId);
      const old = this.#with.local.check(definition.id);
      this.#addCheck(definition, { source: "remote", service, old, restored: { at, report: reports.get(definition.id) } });
    };
    for (const { definition, checks, sidecar, isTask, at, checksAt } of await registrationFiles.services()) {
      const id = definition.id || definition.name;
      if (this.#services.get(id)?.source === "config") {
        await registrationFiles.forgetService(id);
        continue;
      }
      this.#setService(definition, { source: "remote", sidecar, isTask, at, heeds: at });
      for (const [which, check] of checks.entries()) add(check, checksAt[which] ?? at);
    }
    for (const kept of await registrationFiles.checks()) {
      if (kept.kind === "maintenance") await this.#with.maintenance.restore(kept);
      else if (this.#checks.get(kept.definition.id)?.source === "config" || this.#isOrphan(kept.definition))
        await registrationFiles.forgetCheck(kept.definition.id);
      else add(kept.definition, kept.at);
    }
    for (const report of reports.values()) this.#resume(report);
  }

  /** Lets a report of the node's TTL check of the configuration hold for the rest of its time; those of services begin anew, as in Consul. */
  #resume(report: HeldReport): void {
    const definition = this.#with.runs.definition(report.checkId);
    if (definition === undefined || definition.ttlMs === 0 || definition.serviceId !== "") return;
    if (this.#checks.get(report.checkId)?.source !== "config") return;
    this.#addCheck(definition, { source: "config", service: undefined, old: undefined, restored: { at: this.#with.wall(), report } });
  }

  /** Makes what the configuration says so; what it said before and says no more goes. A definition at fault is passed over, and gives its message. */
  async configure(services: readonly ServiceDefinition[], checks: readonly CheckDefinition[]): Promise<readonly DefinitionFault[]> {
    const faults: DefinitionFault[] = [];
    const before = { services: this.#ofConfig(this.#services), checks: this.#ofConfig(this.#checks) };
    const kept = { services: new Set<string>(), checks: new Set<string>() };
    for (const service of services) {
      const id = service.id || service.name;
      await this.registerService(service, { source: "config" }).catch((error: unknown) => faults.push(serviceDefinitionFault(service.name, error)));
      kept.services.add(id).add(sidecarId(id));
      for (const checkId of checkIds(id, service.checks)) kept.checks.add(checkId);
    }
    for (const check of checks) {
      await this.registerCheck(check, "config").catch((error: unknown) => faults.push(checkDefinitionFault(check.name, error)));
      kept.checks.add(check.id || check.name);
    }
    const isStillOf = (owned: Pick<Owned, "source"> | undefined): boolean => owned?.source === "config"; // a client may have registered it meanwhile
    for (const id of before.services) if (!kept.services.has(id) && isStillOf(this.#services.get(id))) await this.#removeService(id);
    for (const id of before.checks) {
      const parent = this.#with.local.check(id)?.serviceId ?? "";
      if (!kept.checks.has(id) && isStillOf(this.#checks.get(id)) && this.#services.get(parent)?.sidecar !== true) await this.#removeCheck(id);
    }
    return faults;
  }

  #ofConfig(owned: ReadonlyMap<string, Pick<Owned, "source">>): readonly string[] {
    return [...owned].filter(([, { source }]) => source === "config").map(([id]) => id);
  }

  #sidecar(asked: ServiceDefinition): ServiceDefinition | undefined {
    const said = asked.connect?.sidecar;
    if (said === undefined) return undefined;
    const fault = sidecarFault(said);
    if (fault !== undefined) throw new KvorumError("internal", `Bad request: ${fault}`);
    return sidecarOf(asked, this.#with.local.services(), this.#with.sidecarPorts);
  }

  /** `heeds` as the local state has it: for what is no new registration. */
  #setService(definition: ServiceDefinition, { heeds, ...how }: Owned & { readonly heeds?: number }): LocalService {
    const service = localService(definition, this.#with.nodeName);
    this.#with.local.setService(service, definition.token, heeds);
    this.#services.set(service.id, { ...how, definition });
    return service;
  }

  async #addService(definition: ServiceDefinition, how: Omit<Owned, "at"> & { readonly replaceExistingChecks?: boolean }): Promise<void> {
    const { local, wall } = this.#with;
    const before = local.checksOf(definition.id || definition.name);
    const service = this.#setService(definition, { source: how.source, sidecar: how.sidecar, isTask: how.isTask ?? false, at: wall() });
    const { id } = service;
    const ids = checkIds(id, definition.checks);
    const old = new Map(ids.map((checkId) => [checkId, local.check(checkId)])); // of several checks of one id the last counts, not what the first began with
    definition.checks.forEach((check, at) => {
      const checkId = ids[at] ?? id;
      const name = check.name || `Service '${service.service}' check`;
      const token = check.token || definition.token;
      this.#addCheck({ ...check, id: checkId, serviceId: id, name, token }, { source: how.source, service, old: old.get(checkId) });
    });
    const saved: Promise<void>[] = [];
    for (const check of before) {
      if (ids.includes(check.checkId)) continue;
      if (how.replaceExistingChecks === true && !isMaintenance(check.checkId)) saved.push(this.#removeCheck(check.checkId));
    }
    if (this.#isKept(id)) saved.push(this.#keepService(id));
    await Promise.all(saved);
  }

  /** Whether a service has a file, which then holds its checks as well. */
  #isKept(serviceId: string): boolean {
    return this.#services.get(serviceId)?.source === "remote";
  }

  async #keepService(id: string): Promise<void> {
    const { local, runs, registrationFiles } = this.#with;
    const owned = this.#services.get(id);
    if (owned === undefined) return;
    const checks = local.checksOf(id).flatMap(({ checkId }) => runs.definition(checkId) ?? []);
    const checksAt = checks.map((check) => this.#checks.get(check.id)?.at ?? owned.at);
    await registrationFiles.saveService(id, { ...owned, checks, checksAt });
  }

  async #keepCheck(id: string): Promise<void> {
    const definition = this.#with.runs.definition(id);
    const owned = this.#checks.get(id);
    if (definition === undefined || owned?.source !== "remote") return;
    if (this.#isKept(definition.serviceId)) await this.#keepService(definition.serviceId);
    else await this.#with.registrationFiles.saveCheck(id, { kind: "check", definition, at: owned.at });
  }

  /** A check of a service that is not there any more. */
  #isOrphan({ serviceId }: CheckDefinition): boolean {
    return serviceId !== "" && this.#with.local.service(serviceId) === undefined;
  }

  async #removeService(id: string): Promise<void> {
    const { local, registrationFiles } = this.#with;
    const removed = local.checksOf(id).map((check) => this.#removeCheck(check.checkId));
    local.removeService(id);
    this.#services.delete(id);
    await Promise.all([...removed, registrationFiles.forgetService(id)]);
  }

  #addCheck(
    definition: CheckDefinition,
    how: {
      readonly source: Source;
      readonly service: LocalService | undefined;
      readonly old: LocalCheck | undefined;
      readonly restored?: { readonly at: number; readonly report: HeldReport | undefined };
    },
  ): void {
    const { local, runs, nodeName, wall } = this.#with;
    const { id } = definition;
    const { old } = how;
    const report = how.restored?.report;
    // After a restart nothing is well until it has been looked at.
    const first = how.restored === undefined && definition.status !== "" ? definition.status : "critical";
    const check: LocalCheck = {
      node: nodeName,
      checkId: id,
      name: definition.name,
      status: report?.status ?? old?.status ?? first,
      notes: definition.notes,
      output: report?.output ?? old?.output ?? "",
      serviceId: definition.serviceId,
      serviceName: how.service?.service ?? "",
      serviceTags: how.service?.tags ?? [],
      type: typeOf(definition),
      definition: undefined,
    };
    const same = how.source === "config" && deepEqual(runs.definition(id), definition);
    local.setCheck(check, definition.token, how.restored?.at);
    this.#checks.set(id, { source: how.source, at: how.restored?.at ?? wall() });
    // The time of day may have changed since the report: it never holds for longer than the TTL.
    if (!same || report !== undefined) runs.start(id, definition.serviceId, definition, report && Math.min(report.remainingMs, definition.ttlMs));
  }

  async #removeCheck(id: string): Promise<void> {
    const { local, runs, registrationFiles } = this.#with;
    runs.stop(id);
    local.removeCheck(id);
    this.#checks.delete(id);
    this.#with.reports.forget(id);
    await registrationFiles.forgetCheck(id);
  }

  #refusePrograms(check: CheckDefinition, source: Source): void {
    if (runsPrograms(check) && !this.#with.programs[source]) throw new ScriptsDisabledError("internal", PROGRAMS_OFF[source]);
  }
}
