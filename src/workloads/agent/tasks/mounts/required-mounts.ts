import { crashOnBug } from "../../../../lib/util/assert.ts";
import { coalesceConcurrentCalls } from "../../../../lib/util/async/coalesce-runs.ts";
import { quoteShellWord } from "../../../../lib/util/shell.ts";
import { type Explanation, explain, joinExplanations } from "../../../../model/index.ts";
import {
  findMountAdoption,
  isEndedState,
  type Labels,
  listRequiredMounts,
  SERVICE_OPTION_LABELS,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { StartDeferredError, type TaskError } from "../errors.ts";
import type { FileSystemIdentity, HostMountReader } from "./host-mounts.ts";
import type { MountRecordStore } from "./mount-records.ts";

const LABEL = SERVICE_OPTION_LABELS.requiredMounts;

interface RequiredMountOptions {
  readonly host: HostMountReader;
  readonly records: MountRecordStore;
  /** Whether the engine is reached through a Unix socket. */
  readonly hasLocalEngine: boolean;
  readonly getHostname: () => Promise<string>;
}

/** Compares the mount points that services declare with the file systems first seen there. */
export class RequiredMountChecker {
  readonly #options: RequiredMountOptions;
  readonly #recordPending = coalesceConcurrentCalls(() => this.#recordNewMounts());
  /** The mount points declared by new or changed tasks, until `#recordNewMounts` checks them. */
  readonly #arrived = new Set<string>();
  #adoptions: Labels = {};

  constructor(options: RequiredMountOptions) {
    this.#options = options;
  }

  /**
   * Applies new adoptions, and records the mount points of tasks whose label was added while they
   * ran. Neither can wait for the next start, which may follow the loss of the disk.
   */
  async follow(tasks: readonly TaskRow[], adoptions: Labels | undefined): Promise<void> {
    this.#adoptions = adoptions ?? this.#adoptions;
    for (const { serviceLabels, status } of tasks)
      if (!isEndedState(status.state))
        for (const point of listRequiredMounts(serviceLabels)) this.#arrived.add(point);
    if (this.#arrived.size > 0 || adoptions !== undefined)
      await this.#recordPending().catch(crashOnBug);
  }

  /** Rejects with `StartDeferredError` if a task must wait for a mount. */
  async checkTask(task: TaskRow, { needsEngine = true } = {}): Promise<void> {
    const points = listRequiredMounts(task.serviceLabels);
    const error = await this.findProblem(points, { needsEngine });
    if (error !== undefined) throw error;
  }

  /** Returns an error with a remedy for the first mount point that is not as it was recorded. */
  async findProblem(
    points: readonly string[],
    { needsEngine = true } = {},
  ): Promise<TaskError | undefined> {
    const { host, hasLocalEngine } = this.#options;
    for (const point of points) {
      const isVisible = !needsEngine || (hasLocalEngine && (await host.seesEngine()));
      const problem = await (isVisible ? this.#check(point) : this.#explainUnknown(point));
      if (problem !== undefined)
        return new StartDeferredError(problem, { reason: "creating", isWaitingForData: true });
    }
    return undefined;
  }

  async #recordNewMounts(): Promise<void> {
    const records = await this.#options.records.load();
    const unrecorded = [...this.#arrived].filter((point) => !records.has(point));
    this.#arrived.clear();
    const adopted = [...records.values()]
      .filter((one) => (findMountAdoption(this.#adoptions, one.point)?.at ?? 0) > one.adoptedAt)
      .map(({ point }) => point);
    for (const point of [...unrecorded, ...adopted]) await this.#check(point);
  }

  async #check(point: string): Promise<Explanation | undefined> {
    const { host, records, getHostname } = this.#options;
    const adoption = findMountAdoption(this.#adoptions, point);
    const path = await host.locate(point);
    if (path === undefined) return this.#explainUnknown(point);
    const found = await host.identify(path);
    const record = (await records.load()).get(point);
    const adoptedAt = Math.max(adoption?.at ?? 0, record?.adoptedAt ?? 0);
    const isAdopted = adoptedAt > (record?.adoptedAt ?? 0);
    const expected = record?.identity;

    if (found !== undefined) {
      if (isAdopted || expected === undefined) {
        await records.put({ point, identity: found, adoptedAt });
        return undefined;
      }
      if (!isSameFileSystem(expected, found))
        return explainReplaced(point, await getHostname(), { expected, found });
      // Either ID may have been unavailable before.
      const { origin, uuid = found.uuid, fsid = found.fsid } = expected;
      await records.put({ point, identity: { origin, uuid, fsid }, adoptedAt });
      return undefined;
    }

    const wasAccepted = record !== undefined && expected === undefined;
    if (wasAccepted || (isAdopted && adoption?.allowsUnmounted === true)) {
      await records.put({ point, adoptedAt });
      return undefined;
    }
    // An adoption must not accept a disk that is mounted later.
    if (record !== undefined) await records.put({ ...record, adoptedAt });
    return explainUnmounted(point, await getHostname());
  }

  async #explainUnknown(point: string): Promise<Explanation> {
    const node = await this.#options.getHostname();
    return joinExplanations([
      explain("mount-unknown", { text: point, node }),
      explain("fix-mount-unknown", { label: LABEL }),
    ]);
  }
}

/** Requires that the IDs which are known on both sides match, and that there is one if any was. */
function isSameFileSystem(expected: FileSystemIdentity, found: FileSystemIdentity): boolean {
  const recorded = (["uuid", "fsid"] as const).filter((id) => expected[id] !== undefined);
  const comparable = recorded.filter((id) => found[id] !== undefined);
  if (expected.origin !== found.origin || (recorded.length > 0 && comparable.length === 0))
    return false;
  return comparable.every((id) => expected[id] === found[id]);
}

function explainUnmounted(point: string, node: string): Explanation {
  const command = `kvorum volume adopt --empty ${quoteShellWord(`${point}@${node}`)}`;
  return joinExplanations([
    explain("mount-missing", { text: point, node, label: LABEL }),
    explain("fix-unmounted", { text: point, command }),
  ]);
}

function explainReplaced(
  point: string,
  node: string,
  { expected, found }: Readonly<Record<"expected" | "found", FileSystemIdentity>>,
): Explanation {
  const describe = ({ origin, uuid, fsid }: FileSystemIdentity): string => {
    if (uuid !== undefined) return `${origin}, UUID ${uuid}`;
    return fsid === undefined ? origin : `${origin}, ID ${fsid}`;
  };
  const command = `kvorum volume adopt ${quoteShellWord(`${point}@${node}`)}`;
  return joinExplanations([
    explain("mount-replaced", { text: point, node, from: describe(expected), to: describe(found) }),
    explain("fix-mount-replaced", { command }),
  ]);
}
