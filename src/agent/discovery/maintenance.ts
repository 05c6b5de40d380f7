import { KvorumError } from "../../lib/util/errors.ts";
import { goQuote } from "../../lib/util/go-quote.ts";
import type { LocalCheck, LocalService } from "../../model/index.ts";
import type { LocalState } from "./local-state.ts";
import type { RegistrationFiles } from "./registration-files.ts";

const NODE_MAINTENANCE_ID = "_node_maintenance";
const SERVICE_MAINTENANCE = "_service_maintenance:";

function serviceMaintenanceId(serviceId: string): string {
  return `${SERVICE_MAINTENANCE}${serviceId}`;
}

export function isMaintenance(checkId: string): boolean {
  return checkId === NODE_MAINTENANCE_ID || checkId.startsWith(SERVICE_MAINTENANCE);
}

/** The critical check that takes a node or one service (`service`) out of use. Ids, names and texts are Consul's. */
function maintenanceCheck(node: string, reason: string, service: LocalService | undefined): LocalCheck {
  const what = service === undefined ? "node" : "service";
  return {
    node,
    checkId: service === undefined ? NODE_MAINTENANCE_ID : serviceMaintenanceId(service.id),
    name: service === undefined ? "Node Maintenance Mode" : "Service Maintenance Mode",
    status: "critical",
    notes: reason === "" ? `Maintenance mode is enabled for this ${what}, but no reason was provided. This is a default message.` : reason,
    output: "",
    serviceId: service?.id ?? "",
    serviceName: service?.service ?? "",
    serviceTags: service?.tags ?? [],
    type: "maintenance",
    definition: undefined,
  };
}

export interface MaintenanceRequest {
  readonly enable: boolean;
  /** Empty: Consul's standard text. */
  readonly reason: string;
  readonly token: string;
}

export interface MaintenanceParts {
  readonly nodeName: string;
  readonly local: LocalState;
  readonly registrationFiles: RegistrationFiles;
  /** Milliseconds since 1970. */
  readonly wall: () => number;
}

/** Puts the node or its services into maintenance, and out of it; it outlives restarts. Consul api-docs, agent: enable maintenance mode. */
export class Maintenance {
  readonly #with: MaintenanceParts;

  constructor(parts: MaintenanceParts) {
    this.#with = parts;
  }

  /** Throws `not-found` when there is no such service. */
  async service(id: string, request: MaintenanceRequest): Promise<void> {
    const service = this.#with.local.service(id);
    if (service === undefined) throw new KvorumError("not-found", `No service registered with ID ${goQuote(id)}`);
    await this.#change(serviceMaintenanceId(id), service, request);
  }

  async node(request: MaintenanceRequest): Promise<void> {
    await this.#change(NODE_MAINTENANCE_ID, undefined, request);
  }

  async restore(kept: { readonly serviceId: string; readonly reason: string; readonly token: string; readonly at: number }): Promise<void> {
    const { local, registrationFiles, nodeName } = this.#with;
    const service = local.service(kept.serviceId);
    if (kept.serviceId !== "" && service === undefined) await registrationFiles.forgetCheck(serviceMaintenanceId(kept.serviceId));
    else local.setCheck(maintenanceCheck(nodeName, kept.reason, service), kept.token, kept.at);
  }

  /** One that is in maintenance already keeps its reason. */
  async #change(id: string, service: LocalService | undefined, { enable, reason, token }: MaintenanceRequest): Promise<void> {
    const { local, registrationFiles, nodeName, wall } = this.#with;
    if (enable === (local.check(id) !== undefined)) return;
    if (enable) {
      local.setCheck(maintenanceCheck(nodeName, reason, service), token);
      await registrationFiles.saveCheck(id, { kind: "maintenance", serviceId: service?.id ?? "", reason, token, at: wall() });
    } else {
      local.removeCheck(id);
      await registrationFiles.forgetCheck(id);
    }
  }
}
