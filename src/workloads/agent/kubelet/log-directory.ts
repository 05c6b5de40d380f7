import { mkdir, readdir, readFile, readlink, rm, symlink, writeFile } from "node:fs/promises";
import { basename, join } from "node:path";
import type { NodePod } from "../../../model/index.ts";
import { ROTATED_SUFFIX } from "./log-file.ts";

/** The file in a pod's directory that names the agent to which the directory belongs. */
const OWNER_FILE = ".kvorum-owner";
const MAX_FILE_NAME_LENGTH = 255;

/** One run of a container of a pod. */
export interface ContainerRun {
  readonly pod: NodePod;
  readonly name: string;
  readonly number: number;
  /** 64 hexadecimal digits. */
  readonly containerId: string;
}

export function getPodDirectoryName({ namespace, name, uid }: NodePod): string {
  return `${namespace}_${name}_${uid}`;
}

/**
 * Maintains the kubelet's names in `pods` and `containers` below a root directory. It never removes
 * the files of a real kubelet or of another agent on the same machine.
 */
export class PodLogDirectory {
  readonly #pods: string;
  readonly #containers: string;
  readonly #owner: string;
  #owned: Promise<Set<string>> | undefined;

  /** `owner` identifies this agent across restarts. */
  constructor(root: string, owner: string) {
    this.#pods = join(root, "pods");
    this.#containers = join(root, "containers");
    this.#owner = owner;
  }

  /** Returns the names of this agent's pod directories. */
  async list(): Promise<readonly string[]> {
    return [...(await this.#getOwned())];
  }

  /**
   * Creates the directory and the link of a run, and returns the path of its log file. Removes the
   * files of all but the previous run.
   */
  async prepare({ pod, name, number, containerId }: ContainerRun): Promise<string> {
    const podName = getPodDirectoryName(pod);
    const directory = join(this.#pods, podName, name);
    await mkdir(directory, { recursive: true, mode: 0o755 });
    await mkdir(this.#containers, { recursive: true, mode: 0o755 });
    await writeFile(join(this.#pods, podName, OWNER_FILE), this.#owner);
    (await this.#getOwned()).add(podName);
    const files = await readdir(directory);
    const path = join(directory, `${number}.log`);
    for (const file of files.filter((each) => Number.parseInt(each, 10) < number - 1)) {
      await rm(join(directory, file), { force: true });
      if (!file.endsWith(ROTATED_SUFFIX)) await this.#removeLinks(pod, join(directory, file));
    }
    if (files.includes(basename(path))) return path;
    const stem = `${pod.name}_${pod.namespace}_${name}-${containerId}`;
    const link = join(this.#containers, `${stem.slice(0, MAX_FILE_NAME_LENGTH - 4)}.log`);
    await rm(link, { force: true });
    await symlink(path, link);
    return path;
  }

  /** Removes a pod's directory and links. */
  async remove(podName: string): Promise<void> {
    const [, name = ""] = podName.split("_");
    await this.#removeLinks({ name }, join(this.#pods, podName, "/"));
    await rm(join(this.#pods, podName), { recursive: true, force: true });
    (await this.#getOwned()).delete(podName);
  }

  async #removeLinks(pod: Pick<NodePod, "name">, targetPrefix: string): Promise<void> {
    const names = await readdir(this.#containers).catch(() => []);
    for (const name of names.filter((each) => each.startsWith(pod.name))) {
      const link = join(this.#containers, name);
      const target = await readlink(link).catch(() => "");
      if (target.startsWith(targetPrefix)) await rm(link, { force: true });
    }
  }

  #getOwned(): Promise<Set<string>> {
    this.#owned ??= this.#findOwned();
    return this.#owned;
  }

  async #findOwned(): Promise<Set<string>> {
    const owned = new Set<string>();
    for (const name of await readdir(this.#pods).catch(() => [])) {
      const owner = await readFile(join(this.#pods, name, OWNER_FILE), "utf8").catch(() => "");
      if (owner === this.#owner) owned.add(name);
    }
    return owned;
  }
}
