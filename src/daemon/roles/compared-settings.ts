import type { Clock } from "../../lib/platform/index.ts";
import { deepEqual } from "../../lib/util/deep-equal.ts";
import type { ComparedSetting, ComparedSettings } from "../../model/index.ts";
import { listComparedSettings, type RuntimeConfig } from "../config/index.ts";
import type { PeerAdmission } from "./access/peer-admission.ts";

/** Keeps the settings that a server compares with the others, and the time of their last change. */
export class ComparedSettingsTracker {
  readonly #started: RuntimeConfig;
  readonly #hasGossipKey: boolean;
  readonly #clock: Pick<Clock, "now">;
  #values: readonly ComparedSetting[] = [];
  #changedAt = 0;

  constructor(
    started: RuntimeConfig,
    admission: Pick<PeerAdmission, "getAcceptedKeys">,
    clock: Pick<Clock, "now">,
  ) {
    this.#started = started;
    this.#hasGossipKey = admission.getAcceptedKeys() !== undefined;
    this.#clock = clock;
    this.reload(started);
  }

  get current(): ComparedSettings {
    return { values: this.#values, ageMs: Math.round(this.#clock.now() - this.#changedAt) };
  }

  reload(reloaded: RuntimeConfig): void {
    const sources = { started: this.#started, reloaded, hasGossipKey: this.#hasGossipKey };
    const values = listComparedSettings(sources);
    if (deepEqual(values, this.#values)) return;
    this.#values = values;
    this.#changedAt = this.#clock.now();
  }
}
