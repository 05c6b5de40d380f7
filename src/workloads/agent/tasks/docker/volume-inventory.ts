import {
  type DockerClient,
  followDockerEvents,
  withFilters,
} from "../../../../lib/docker-client/index.ts";
import type { Clock, FileSystem, Job, Logger } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { asJsonObjects, type JsonObject } from "../../../../lib/util/json.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import {
  ENGINE_VOLUME_LABELS,
  type EngineVolume,
  getVolumeLocalName,
  isDockerAnonymousName,
  isNodeLocalDriver,
  MAX_REPORTED_VOLUMES,
  MAX_VOLUME_LABEL_LENGTH,
  type NodeAssignments,
  type PathState,
  type TaskRow,
  type VolumeInventory,
} from "../../../../model/workload/index.ts";
import type { TaskDispatcherClient } from "../interfaces.ts";
import { LABEL_NODE_ID, LABEL_TASK_ID } from "../labels.ts";
import {
  VOLUME_SCAN_DEBOUNCE_MS,
  VOLUME_SCAN_INTERVAL_MS,
  VOLUME_SCAN_RETRY_MS,
  VOLUME_SIZE_DELAY_MS,
  VOLUME_SIZE_PAUSE_FACTOR,
  VOLUME_SIZE_TIMEOUT_MS,
} from "../limits.ts";
import { getObjectField } from "./container-state.ts";
import { wrapDockerErrors } from "./errors.ts";
import type { EngineMonitor } from "./monitor.ts";
import type { VolumeKeeper } from "./volume-keeper.ts";
import { watchVolumeSpace } from "./volume-space.ts";
import { AnonymousVolumeTracker, listForeignWriters, mountsDockerVolumes } from "./volume-users.ts";

export interface VolumeInventoryOptions {
  readonly engine: DockerClient;
  readonly nodeId: string;
  readonly port: Pick<TaskDispatcherClient, "report">;
  readonly files: Pick<FileSystem, "space" | "size" | "list">;
  readonly clock: Clock;
  readonly monitor: Pick<EngineMonitor, "addJob">;
  readonly logger: Logger;
  /** Receives the node's volume assignments and the engine's events. */
  readonly keeper?: Pick<VolumeKeeper, "follow" | "scheduleSync">;
  /** Omits a volume from the inventory, such as an unfinished copy. */
  readonly isHidden?: ((localName: string) => boolean) | undefined;
}

type ScanResult = Omit<VolumeInventory, "paths">;

/**
 * Tells the leader which volumes this node's engine holds, whenever they change, and their sizes
 * from time to time.
 */
export class VolumeInventoryReporter {
  readonly #options: VolumeInventoryOptions;
  readonly #job: Job;
  readonly #signal: AbortSignal;
  #assignedNames: ReadonlySet<string> = new Set();
  #searchedPaths: readonly string[] = [];
  /** The tasks whose anonymous volumes Docker names, or `undefined` before the first assignments. */
  #tasks: readonly TaskRow[] | undefined;
  readonly #anonymous = new AnonymousVolumeTracker();
  /** The volumes in which files have been seen. They are not listed again. */
  #withFiles = new Set<string>();
  #listed: readonly JsonObject[] = [];
  #scanned: ScanResult | undefined;
  /** The inventory that the leader has confirmed. */
  #stored: VolumeInventory | undefined;
  /**
   * Lists the volumes again, and resolves once the leader has the result or the attempt has failed.
   * A failed attempt is repeated in the background.
   */
  readonly refresh: () => Promise<void> = coalesceConcurrentCalls(() =>
    this.#job
      .run(() => this.#report())
      .catch((error: unknown) => {
        crashOnBug(error);
        this.#refreshWithin(VOLUME_SCAN_RETRY_MS);
      }),
  );
  #timer: Disposable | undefined;
  #timerDueAt = Number.POSITIVE_INFINITY;
  /** The monotonic times at which sizes are wanted, and before which the engine is left alone. */
  #measureAt = Number.POSITIVE_INFINITY;
  #restUntil = 0;

  constructor(scope: Scope, options: VolumeInventoryOptions) {
    const { engine, clock } = options;
    this.#options = options;
    this.#signal = scope.signal;
    this.#job = options.monitor.addJob("volume inventory");
    scope.defer(() => this.#timer?.[Symbol.dispose]());
    const space = {
      ...options,
      job: options.monitor.addJob("volume space check"),
      listVolumes: () => this.#listed.filter((volume) => this.#assignedNames.has(getName(volume))),
      report: (fullVolumes: readonly string[]) =>
        options.port.report({ nodeId: options.nodeId, statuses: [], fullVolumes }),
    };
    // A disk that hangs must not keep the agent from stopping.
    watchVolumeSpace(space, scope.signal).catch(crashOnBug);
    scope.spawn("volume events", (signal) =>
      followDockerEvents(engine, {
        clock,
        signal,
        filters: {
          type: ["volume", "container"],
          event: ["create", "destroy", "mount", "unmount", "start", "die"],
        },
        onEvent: ({ action, attributes }) => {
          // An operator may decide by its size whether a volume that fell idle can be deleted.
          if (action === "unmount") this.#requestSizes();
          options.keeper?.scheduleSync();
          if (attributes[LABEL_NODE_ID] !== options.nodeId)
            this.#refreshWithin(VOLUME_SCAN_DEBOUNCE_MS);
        },
        onConnected: () => {
          options.keeper?.scheduleSync();
          this.#refreshWithin(0);
        },
        onLost: () => undefined,
      }),
    );
    this.#refreshWithin(0);
  }

  /** Takes note of the node's tasks and volumes, and of the directories that the leader asks about. */
  follow({
    tasks,
    volumes = [],
    searchedPaths = [],
  }: Pick<NodeAssignments, "tasks" | "volumes" | "searchedPaths">): void {
    this.#options.keeper?.follow(volumes);
    const names = new Set(volumes.map(getVolumeLocalName));
    const isNewAnonymous = (name: string): boolean =>
      isDockerAnonymousName(name) && !this.#assignedNames.has(name);
    const isNewSearch = this.#tasks === undefined || !deepEqual(searchedPaths, this.#searchedPaths);
    if (isNewSearch || [...names].some(isNewAnonymous)) this.#refreshWithin(0);
    this.#tasks = tasks.filter(mountsDockerVolumes);
    this.#assignedNames = names;
    this.#searchedPaths = searchedPaths;
  }

  /** Reports whether Docker must not delete an anonymous volume together with its container. */
  mustKeep(name: string): boolean {
    return (
      isDockerAnonymousName(name) &&
      (this.#assignedNames.has(name) || this.#anonymous.isKnown(name))
    );
  }

  #refreshWithin(ms: number): void {
    const { clock } = this.#options;
    if (this.#signal.aborted || this.#timerDueAt <= clock.now() + ms) return;
    this.#timer?.[Symbol.dispose]();
    this.#timerDueAt = clock.now() + ms;
    this.#timer = clock.after(ms, () => {
      this.#timerDueAt = Number.POSITIVE_INFINITY;
      void this.refresh();
    });
  }

  async #report(): Promise<void> {
    const { port, nodeId } = this.#options;
    // Without the tasks, the leader would conclude that they have no anonymous volumes.
    if (this.#signal.aborted || this.#tasks === undefined) return;
    const searchedPaths = this.#searchedPaths;
    // While the engine is unavailable, its volumes stay as they were.
    const isScanned = await this.#attempt(async () => {
      this.#scanned = await this.#scan(searchedPaths);
    });
    const scanned = this.#scanned;
    const isSent = await this.#attempt(async () => {
      if (scanned === undefined) return;
      const inventory = { ...scanned, ...(await this.#searchPaths(searchedPaths)) };
      if (deepEqual(inventory, this.#stored)) return;
      if (!deepEqual(inventory.volumes, this.#stored?.volumes)) this.#requestSizes();
      this.#stored = undefined;
      const { hasInventory } = await port.report({ nodeId, statuses: [], inventory });
      if (hasInventory === true) this.#stored = inventory;
    });
    // A node without an engine learns of one through the event stream.
    const mustRetry = scanned !== undefined && !(isScanned && isSent && this.#stored);
    this.#refreshWithin(mustRetry ? VOLUME_SCAN_RETRY_MS : VOLUME_SCAN_INTERVAL_MS);
    this.#measureWhenDue();
  }

  async #attempt(step: () => Promise<void>): Promise<boolean> {
    try {
      await step();
      return true;
    } catch (error) {
      crashOnBug(error);
      this.#job.recordFailure(error);
      this.#options.logger.debug("Failed to report the volumes of this node; retrying", { error });
      return false;
    }
  }

  async #scan(searchedPaths: readonly string[]): Promise<ScanResult> {
    const listed = await this.#listVolumes("/volumes");
    if (listed === undefined) return { volumes: [], isPartial: true };
    const isAssigned = (volume: JsonObject): boolean => this.#assignedNames.has(getName(volume));
    const containers = listed.length + searchedPaths.length > 0 ? await this.#listContainers() : [];
    this.#anonymous.update(containers, new Set(listed.map(getName)), this.#tasks ?? []);
    const isIdentified = (volume: JsonObject): boolean =>
      !isDockerAnonymousName(getName(volume)) ||
      this.#anonymous.getOrigin(getName(volume)) !== undefined ||
      getObjectField(volume, "Labels")[ENGINE_VOLUME_LABELS.id] !== undefined;
    const all = listed
      .filter((volume) => isAssigned(volume) || isIdentified(volume))
      .filter((volume) => holdsLastingData(volume) && !this.#options.isHidden?.(getName(volume)))
      .sort((a, b) => Number(isAssigned(b)) - Number(isAssigned(a)) || compareNames(a, b));
    const kept = all.slice(0, MAX_REPORTED_VOLUMES).sort(compareNames);
    this.#listed = kept;
    const empty = await this.#listEmpty(kept);
    const names = new Set([...kept.map(getName), ...searchedPaths]);
    const writers = listForeignWriters(containers, names, this.#options.nodeId);
    return {
      volumes: kept.map((volume) => ({
        ...toEngineVolume(volume, empty.has(getName(volume))),
        ...this.#anonymous.getOrigin(getName(volume)),
      })),
      ...(writers.length > 0 && { writers }),
      ...(all.length > kept.length && { isPartial: true }),
    };
  }

  /** Returns the names of the volumes that have no container and, as far as the agent can see, no files. */
  async #listEmpty(volumes: readonly JsonObject[]): Promise<ReadonlySet<string>> {
    const identify = (volume: JsonObject): string => `${getName(volume)} ${volume["CreatedAt"]}`;
    const known = this.#withFiles;
    this.#withFiles = new Set(volumes.map(identify).filter((key) => known.has(key)));
    const unknown = volumes.filter((volume) => !known.has(identify(volume)) && !hasOptions(volume));
    const empty = new Set<string>();
    if (unknown.length === 0) return empty;
    const path = withFilters("/volumes", { dangling: ["true"] });
    const unused = new Set((await this.#listVolumes(path))?.map(getName));
    for (const volume of unknown.filter((one) => unused.has(getName(one)))) {
      const state = await this.#inspectPath(String(volume["Mountpoint"]));
      if (state === "empty") empty.add(getName(volume));
      else this.#withFiles.add(identify(volume));
    }
    return empty;
  }

  #listContainers(): Promise<readonly JsonObject[]> {
    return this.#options.engine.list("/containers/json?all=1", { signal: this.#signal });
  }

  /** Returns `undefined` if a socket proxy forbids the request. */
  async #listVolumes(path: string, timeoutMs?: number): Promise<readonly JsonObject[] | undefined> {
    const call = { method: "GET", path, signal: this.#signal, ...(timeoutMs && { timeoutMs }) };
    const response = await wrapDockerErrors(() => this.#options.engine.object(call), {
      ignoredStatuses: [403, 404, 501],
    });
    const volumes = response?.["Volumes"];
    return response && asJsonObjects(volumes);
  }

  async #searchPaths(searchedPaths: readonly string[]): Promise<Pick<VolumeInventory, "paths">> {
    const paths: Record<string, PathState> = {};
    for (const path of searchedPaths) paths[path] = await this.#inspectPath(path);
    return Object.keys(paths).length === 0 ? {} : { paths };
  }

  /** A file, and a directory that the agent may not read, both count as data. */
  async #inspectPath(path: string): Promise<PathState> {
    const { files } = this.#options;
    try {
      if ((await files.size(path)) === undefined) return "absent";
      return (await files.list(path)).length === 0 ? "empty" : "data";
    } catch (error) {
      crashOnBug(error);
      return "data";
    }
  }

  #requestSizes(): void {
    this.#measureAt = Math.min(this.#measureAt, this.#options.clock.now() + VOLUME_SIZE_DELAY_MS);
  }

  /** Measures the volumes if that is due, and otherwise makes sure of a refresh when it is. */
  #measureWhenDue(): void {
    if (!this.#stored?.volumes.length) return;
    const waitMs = Math.max(this.#measureAt, this.#restUntil) - this.#options.clock.now();
    if (waitMs > 0) this.#refreshWithin(waitMs);
    else void this.#measure();
  }

  /** The engine visits every file to measure a volume, so the pauses grow with the time it takes. */
  async #measure(): Promise<void> {
    const { clock, port, nodeId } = this.#options;
    const startedAt = clock.now();
    this.#measureAt = startedAt + VOLUME_SCAN_INTERVAL_MS;
    this.#restUntil = Number.POSITIVE_INFINITY;
    await this.#attempt(async () => {
      const measured = await this.#listVolumes("/system/df?type=volume", VOLUME_SIZE_TIMEOUT_MS);
      const names = new Set(this.#stored?.volumes.map(({ localName }) => localName));
      const volumeSizes = (measured ?? [])
        .map((one) => ({
          localName: getName(one),
          bytes: Number(getObjectField(one, "UsageData")["Size"]),
        }))
        .filter(({ localName, bytes }) => names.has(localName) && bytes >= 0);
      await port.report({ nodeId, statuses: [], volumeSizes });
    });
    this.#restUntil = clock.now() + (clock.now() - startedAt) * VOLUME_SIZE_PAUSE_FACTOR;
    this.#measureWhenDue();
  }
}

function getName(volume: JsonObject): string {
  return String(volume["Name"]);
}

function compareNames(a: JsonObject, b: JsonObject): number {
  return getName(a) < getName(b) ? -1 : 1;
}

function hasOptions(volume: JsonObject): boolean {
  return Object.keys(getObjectField(volume, "Options")).length > 0;
}

/** Reports whether a volume keeps data on this node beyond the end of a task. */
function holdsLastingData(volume: JsonObject): boolean {
  const type = String(getObjectField(volume, "Options")["type"] ?? "");
  const isScratch = getObjectField(volume, "Labels")[LABEL_TASK_ID] !== undefined;
  return isNodeLocalDriver(String(volume["Driver"]), type) && !isScratch;
}

function toEngineVolume(volume: JsonObject, isEmpty: boolean): EngineVolume {
  const labels = getObjectField(volume, "Labels");
  const read = (key: string): string => String(labels[key] ?? "").slice(0, MAX_VOLUME_LABEL_LENGTH);
  const readNumber = (key: string): number => Number(/^\d{1,9}$/.exec(read(key))?.[0] ?? 0);
  const project = read("com.docker.compose.project");
  const stack = read("com.docker.stack.namespace");
  const fields = {
    id: read(ENGINE_VOLUME_LABELS.id),
    // A claim finds its data by this name, and must never get a host directory that way.
    name: hasOptions(volume) ? "" : read(ENGINE_VOLUME_LABELS.name),
    owner:
      read(ENGINE_VOLUME_LABELS.owner) ||
      (project && `project ${project}`) ||
      (stack && `stack ${stack}`),
    generation: readNumber(ENGINE_VOLUME_LABELS.generation),
    service: read(ENGINE_VOLUME_LABELS.service),
    slot: readNumber(ENGINE_VOLUME_LABELS.slot),
    target: read(ENGINE_VOLUME_LABELS.target),
    namespaceUid: read(ENGINE_VOLUME_LABELS.namespaceUid),
    isEmpty,
  };
  const present = Object.entries(fields).filter(([, value]) => Boolean(value));
  return { localName: getName(volume), ...Object.fromEntries(present) };
}
