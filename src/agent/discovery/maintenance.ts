import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  buildMaintenanceCheck,
  getServiceMaintenanceId,
  type LocalCheck,
  type LocalService,
  type MaintenanceRequest,
  NODE_MAINTENANCE_ID,
} from "../../model/index.ts";
import type { LocalState } from "./local-state.ts";
import type { PersistedCheck, RegistrationFileStore } from "./registration-files.ts";

/** Bounds the modes of instances that never return, such as those with a random port. */
const MAX_KEPT_MODES = 1_024;

type PersistedMaintenance = Extract<PersistedCheck, { readonly kind: "maintenance" }>;

export interface MaintenanceManagerDeps {
  readonly nodeName: string;
  readonly local: LocalState;
  readonly registrationFiles: RegistrationFileStore;
  /** Returns the Unix time in milliseconds. */
  readonly wall: () => number;
}

/**
 * Enables and disables maintenance mode for the node or its services. The mode persists across
 * restarts.
 */
export class MaintenanceManager {
  readonly #deps: MaintenanceManagerDeps;
  /** The modes of deregistered instances, by service ID. */
  readonly #kept = new Map<string, PersistedMaintenance>();

  constructor(deps: MaintenanceManagerDeps) {
    this.#deps = deps;
  }

  /**
   * Sets a service's maintenance mode. Throws an error with code `not-found` if the service does
   * not exist, unless the request turns off a mode that was kept for it.
   */
  async service(id: string, request: MaintenanceRequest): Promise<void> {
    const service = this.#deps.local.service(id);
    if (service === undefined && !request.enable && this.#kept.has(id)) return this.#forget(id);
    if (service === undefined)
      throw new KvorumError("not-found", `No service registered with ID ${quoteGoString(id)}`);
    await this.#change(getServiceMaintenanceId(id), service, request);
  }

  async node(request: MaintenanceRequest): Promise<void> {
    await this.#change(NODE_MAINTENANCE_ID, undefined, request);
  }

  /** Returns the kept modes, as the checks that their next instances will get. */
  listKept(): readonly LocalCheck[] {
    return Array.from(this.#kept.values(), ({ serviceId: id, keptFor: service = "", reason }) => ({
      ...buildMaintenanceCheck(this.#deps.nodeName, reason, { id, service }),
      output: "The instance is absent. This mode applies to its next registration.",
    }));
  }

  /** Removes a departing service's maintenance check, and keeps the mode for its successor. */
  async keepForSuccessor(serviceId: string): Promise<void> {
    const { local, registrationFiles, wall } = this.#deps;
    const id = getServiceMaintenanceId(serviceId);
    const check = local.checkEntry(id);
    if (check?.value.type !== "maintenance") return;
    const mode: PersistedMaintenance = {
      kind: "maintenance",
      serviceId,
      keptFor: check.value.serviceName,
      reason: check.value.notes,
      token: check.token,
      at: wall(),
    };
    local.removeCheck(id);
    this.#kept.set(serviceId, mode);
    const newestFirst = [...this.#kept.values()].sort((a, b) => b.at - a.at);
    const forgotten = newestFirst.slice(MAX_KEPT_MODES).map((old) => this.#forget(old.serviceId));
    await Promise.all([registrationFiles.saveCheck(id, mode), ...forgotten]);
  }

  /**
   * Gives a new instance the mode that was kept for its ID and name. With the service's own token,
   * the check reaches the catalog in the same write as the service.
   */
  async resume(service: LocalService, token: string): Promise<void> {
    const mode = this.#kept.get(service.id);
    if (mode === undefined) return;
    if (mode.keptFor !== service.service) return this.#forget(service.id);
    this.#kept.delete(service.id);
    await this.service(service.id, { enable: true, reason: mode.reason, token });
  }

  async #forget(serviceId: string): Promise<void> {
    this.#kept.delete(serviceId);
    await this.#deps.registrationFiles.deleteCheck(getServiceMaintenanceId(serviceId));
  }

  async restore(stored: PersistedMaintenance): Promise<void> {
    const { local, registrationFiles, nodeName } = this.#deps;
    const service = local.service(stored.serviceId);
    if (stored.keptFor !== undefined && service === undefined)
      this.#kept.set(stored.serviceId, stored);
    else if (stored.serviceId !== "" && service === undefined)
      await registrationFiles.deleteCheck(getServiceMaintenanceId(stored.serviceId));
    else
      local.setCheck(
        buildMaintenanceCheck(nodeName, stored.reason, service),
        stored.token,
        stored.at,
      );
  }

  /**
   * Takes over a maintenance that was started in the catalog. Its time is 0, so that any later removal
   * from the catalog ends it. If its instance is absent, it is kept for the next registration.
   */
  async adopt({ checkId, serviceId, serviceName, notes: reason }: LocalCheck): Promise<void> {
    const isAbsent = serviceId !== "" && this.#deps.local.service(serviceId) === undefined;
    const mode: PersistedMaintenance = {
      kind: "maintenance",
      serviceId,
      ...(isAbsent && { keptFor: serviceName }),
      reason,
      token: "",
      at: isAbsent ? this.#deps.wall() : 0,
    };
    // The catalog's request ends with the next write, so the file must exist first.
    await this.#deps.registrationFiles.saveCheck(checkId, mode);
    if (!this.#deps.local.isCheckRemoved(checkId)) return this.restore(mode);
    await this.#deps.registrationFiles.deleteCheck(checkId);
  }

  /**
   * Applies a maintenance request. If maintenance is already enabled, the existing reason is kept.
   */
  async #change(
    id: string,
    service: LocalService | undefined,
    { enable, reason, token }: MaintenanceRequest,
  ): Promise<void> {
    const { local, registrationFiles, nodeName, wall } = this.#deps;
    // The catalog may have a maintenance that this agent has not taken over yet.
    if (!enable && local.check(id) === undefined) return local.removeCatalogCheck(id);
    if (enable && local.check(id) !== undefined) return;
    if (enable) {
      local.setCheck(buildMaintenanceCheck(nodeName, reason, service), token);
      await registrationFiles.saveCheck(id, {
        kind: "maintenance",
        serviceId: service?.id ?? "",
        reason,
        token,
        at: wall(),
      });
    } else {
      local.removeCheck(id);
      await registrationFiles.deleteCheck(id);
    }
  }
}
