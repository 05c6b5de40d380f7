import { crashOnBug } from "../../lib/util/assert.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  buildMaintenanceCheck,
  getMaintenanceCheckId,
  type LocalCheck,
  type LocalService,
  type MaintenanceRequest,
} from "../../model/index.ts";
import type { CheckEntry, LocalState } from "./local-state.ts";
import type {
  PersistedCheck,
  PersistedMaintenanceEnd,
  RegistrationFileStore,
} from "./registration-files.ts";

/**
 * Bounds the modes of instances that never return, such as those with a random port, and likewise
 * the ends that wait for a server.
 */
const MAX_KEPT_MODES = 1_024;

type Mode = Extract<PersistedCheck, { readonly kind: "maintenance" }>;

export interface MaintenanceManagerDeps {
  readonly nodeName: string;
  readonly local: LocalState;
  readonly registrationFiles: RegistrationFileStore;
  /** Returns the Unix time in milliseconds. */
  readonly wall: () => number;
}

/**
 * Holds the agent's copy of the servers' decisions about maintenance, and the requests that the
 * servers have not seen yet. Each request has its time, by which the servers find the latest one.
 */
export class MaintenanceManager {
  readonly #deps: MaintenanceManagerDeps;
  /** By service ID, which is empty for the node. A mode with `keptFor` has no instance. */
  readonly #modes = new Map<string, Mode>();
  /** The ends that no server has acknowledged, by service ID, oldest first. */
  readonly #ends = new Map<string, PersistedMaintenanceEnd>();

  constructor(deps: MaintenanceManagerDeps) {
    this.#deps = deps;
  }

  /**
   * Sets a service's maintenance mode. Throws an error with code `not-found` if the service does
   * not exist, unless the request turns off a mode that was kept for it.
   */
  async service(id: string, request: MaintenanceRequest): Promise<void> {
    const endsKeptMode = !request.enable && this.#modes.has(id);
    if (id === "" || (this.#deps.local.service(id) === undefined && !endsKeptMode))
      throw new KvorumError("not-found", `No service registered with ID ${quoteGoString(id)}`);
    await (request.enable ? this.#start(id, request) : this.end(id, request.token));
  }

  node(request: MaintenanceRequest): Promise<void> {
    return request.enable ? this.#start("", request) : this.end("", request.token);
  }

  /** Requests the end of a maintenance, even of one that this agent has not heard of. */
  async end(serviceId: string, token = ""): Promise<void> {
    const { local, registrationFiles, wall } = this.#deps;
    const end = {
      serviceId,
      token: token || (this.#modes.get(serviceId)?.token ?? ""),
      at: wall(),
    };
    this.#ends.delete(serviceId);
    this.#ends.set(serviceId, end);
    const [oldest] = this.#ends.values();
    if (oldest !== undefined && this.#ends.size > MAX_KEPT_MODES) this.confirmEnd(oldest);
    this.#remove(serviceId);
    local.requestSync();
    // In this order, a crash cannot leave the agent with neither the mode nor its end.
    await registrationFiles.saveMaintenanceEnd(end);
    if (!this.#modes.has(serviceId)) await this.#deleteFile(serviceId);
  }

  listEnds(): readonly PersistedMaintenanceEnd[] {
    return [...this.#ends.values()];
  }

  /** Reports whether the agent has a mode or an unacknowledged end for an instance or the node. */
  knows(serviceId: string): boolean {
    return this.#modes.has(serviceId) || this.#ends.has(serviceId);
  }

  isKept(serviceId: string): boolean {
    return this.#modes.get(serviceId)?.keptFor !== undefined;
  }

  /** Returns the kept modes, as the checks that their next instances will get. */
  listKept(): readonly LocalCheck[] {
    return this.#listKeptModes().map(({ serviceId: id, keptFor: service = "", reason }) => ({
      ...buildMaintenanceCheck(this.#deps.nodeName, reason, { id, service }),
      output: "The instance is absent. This mode applies to its next registration.",
    }));
  }

  /** Removes a departing service's maintenance check, and keeps the mode for its successor. */
  async keepForSuccessor(serviceId: string): Promise<void> {
    const mode = this.#modes.get(serviceId);
    const keptFor = this.#deps.local.service(serviceId)?.service;
    if (mode === undefined || keptFor === undefined) return;
    this.#remove(serviceId);
    const saved = this.#save({ ...mode, keptFor });
    const evicted = this.#listKeptModes().slice(0, -MAX_KEPT_MODES);
    await Promise.all([saved, ...evicted.map((old) => this.end(old.serviceId))]);
  }

  /**
   * Gives a new instance the mode that was kept for its ID and name. With the service's own token,
   * the check reaches the catalog in the same write as the service.
   */
  async resume({ id, service }: LocalService, token: string): Promise<void> {
    const mode = this.#modes.get(id);
    if (mode?.keptFor === undefined) return;
    if (mode.keptFor === service) await this.#save({ ...mode, keptFor: undefined, token });
    else await this.drop(id);
  }

  /** Loads the saved modes and ends. The registrations must have been restored before. */
  async restore(modes: readonly Mode[]): Promise<void> {
    const { local, registrationFiles } = this.#deps;
    for (const end of await registrationFiles.maintenanceEnds()) this.#ends.set(end.serviceId, end);
    for (const { keptFor, ...mode } of modes) {
      const { serviceId } = mode;
      const end = this.#ends.get(serviceId);
      const isAbsent = serviceId !== "" && local.service(serviceId) === undefined;
      if ((end !== undefined && end.at >= mode.at) || (isAbsent && keptFor === undefined)) {
        await this.#deleteFile(serviceId);
        continue;
      }
      if (end !== undefined) this.confirmEnd(end);
      this.#set(isAbsent ? { ...mode, keptFor } : mode);
    }
  }

  /**
   * Copies a maintenance that the leader had at the time `readAt`. If its instance is absent, it is
   * kept for the next registration.
   */
  adopt({ serviceId, serviceName, notes: reason }: LocalCheck, readAt: number): void {
    if (this.knows(serviceId)) return;
    const isAbsent = serviceId !== "" && this.#deps.local.service(serviceId) === undefined;
    const mode = { kind: "maintenance", serviceId, reason, token: "", at: readAt } as const;
    const absence = isAbsent && { keptFor: serviceName };
    // The servers have the decision, so a failed disk loses nothing.
    this.#save({ ...mode, ...absence, isStored: true }).catch(crashOnBug);
  }

  /** Records that the servers have accepted a start, which a restart then does not request again. */
  confirmStart({ value }: CheckEntry): void {
    const mode = this.#modes.get(value.serviceId);
    if (mode === undefined || mode.isStored === true) return;
    const stored = { ...mode, isStored: true };
    this.#modes.set(value.serviceId, stored);
    this.#deps.registrationFiles.saveCheck(value.checkId, stored).catch(crashOnBug);
  }

  confirmEnd(end: PersistedMaintenanceEnd): void {
    if (this.#ends.get(end.serviceId) !== end) return;
    this.#ends.delete(end.serviceId);
    this.#deps.registrationFiles.deleteMaintenanceEnd(end.serviceId).catch(crashOnBug);
  }

  /** Forgets a mode that the servers have ended. */
  drop(serviceId: string): Promise<void> {
    this.#remove(serviceId);
    return this.#deleteFile(serviceId);
  }

  /** Forgets the copy of an absent instance's mode, which the servers say has changed. */
  dropKeptCopy(serviceId: string): void {
    if (this.isKept(serviceId) && this.#modes.get(serviceId)?.isStored === true)
      this.drop(serviceId).catch(crashOnBug);
  }

  /** A repeated start keeps the first reason, but overrides any end that was requested meanwhile. */
  async #start(serviceId: string, { reason, token }: MaintenanceRequest): Promise<void> {
    const { registrationFiles, wall } = this.#deps;
    this.#ends.delete(serviceId);
    const firstReason = this.#modes.get(serviceId)?.reason ?? reason;
    await this.#save({ kind: "maintenance", serviceId, reason: firstReason, token, at: wall() });
    if (!this.#ends.has(serviceId)) await registrationFiles.deleteMaintenanceEnd(serviceId);
  }

  #save(mode: Mode): Promise<void> {
    this.#set(mode);
    return this.#deps.registrationFiles.saveCheck(getMaintenanceCheckId(mode.serviceId), mode);
  }

  #set(mode: Mode): void {
    const { local, nodeName } = this.#deps;
    this.#modes.set(mode.serviceId, mode);
    if (mode.keptFor !== undefined) return;
    const check = buildMaintenanceCheck(nodeName, mode.reason, local.service(mode.serviceId));
    local.setCheck(check, mode.token, mode.at, mode.isStored);
  }

  /** Removes the mode and its local check. Only `end` tells the servers. */
  #remove(serviceId: string): void {
    const checkId = getMaintenanceCheckId(serviceId);
    if (!this.#modes.delete(serviceId)) return;
    this.#deps.local.removeCheck(checkId);
    this.#deps.local.checkRemoved(checkId);
  }

  #deleteFile(serviceId: string): Promise<void> {
    return this.#deps.registrationFiles.deleteCheck(getMaintenanceCheckId(serviceId));
  }

  /** Returns the modes of absent instances, in the order in which those have left. */
  #listKeptModes(): readonly Mode[] {
    return [...this.#modes.values()].filter(({ keptFor }) => keptFor !== undefined);
  }
}
