import { type DockerClient, withFilters } from "../../../../lib/docker-client/index.ts";
import type { FileSystem, Logger, PrivateFileWriter } from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import { isSwarmId } from "../../../../model/workload/index.ts";
import { isTransient } from "../errors.ts";
import { LABEL_NODE_ID } from "../labels.ts";
import { getObjectField, isPooledSandbox } from "./container-state.ts";
import { removeContainer } from "./operations.ts";
import { findTaskId } from "./ownership.ts";
import { getKeeperOwner, isVolumeKeeper } from "./volume-keeper.ts";

export interface OrphanedContainerCleanerOptions {
  readonly engine: DockerClient;
  readonly logger: Logger;
  readonly nodeId: string;
  /** The absolute path of the agent's task directory, which identifies the agent on this host. */
  readonly owner: string;
  readonly platform: {
    readonly files: Pick<FileSystem, "read">;
    readonly privateFiles: PrivateFileWriter;
  };
}

/**
 * Removes the containers that this agent ran under an earlier node ID, for example before its data
 * directory was emptied.
 *
 * Several agents may share one Docker Engine, so each agent must know which node IDs were its own.
 * Container labels cannot store the owner, because they must match Swarm's. The agent therefore
 * records its node IDs on the tmpfs that holds task secrets. A reboot erases these records, which
 * is harmless because it also stops the containers. A volume keeper starts again, so its label
 * names its owner.
 */
export class OrphanedContainerCleaner {
  readonly #options: OrphanedContainerCleanerOptions;
  #removal: Promise<void> | undefined;

  constructor(options: OrphanedContainerCleanerOptions) {
    this.#options = options;
  }

  /**
   * Removes the containers of previous node IDs, once per agent run. Rejects only with transient
   * errors, in which case the next call retries.
   */
  removeContainers(): Promise<void> {
    this.#removal ??= this.#removeAll().catch((error: unknown) => {
      crashOnBug(error);
      if (isTransient(error)) {
        this.#removal = undefined;
        throw error;
      }
      this.#options.logger.warn("Cannot remove the containers of a former node", { error });
    });
    return this.#removal;
  }

  /** Records this agent as the owner of the current node ID. */
  async recordOwner(): Promise<void> {
    const { platform, nodeId, owner } = this.#options;
    const directory = await this.#getNodeDirectory(nodeId);
    if (directory !== undefined)
      await platform.privateFiles.write(`${directory}/owner`, Buffer.from(owner), {
        mode: 0o600,
        uid: -1,
        gid: -1,
      });
  }

  async #removeAll(): Promise<void> {
    const { engine, logger, nodeId, owner, platform } = this.#options;
    const path = withFilters("/containers/json?all=1", { label: [LABEL_NODE_ID] });
    const containers = await engine.list(path);
    await this.recordOwner();
    for (const container of containers)
      if (getKeeperOwner(container) === owner && getNodeId(container) !== nodeId)
        await this.#remove(container);
    for (const previousId of new Set(containers.map(getNodeId))) {
      if (previousId === nodeId || !isSwarmId(previousId)) continue;
      const directory = await this.#getNodeDirectory(previousId);
      if (
        directory === undefined ||
        (await platform.files.read(`${directory}/owner`))?.toString() !== owner
      )
        continue;
      const orphans = containers.filter((container) => getNodeId(container) === previousId);
      logger.info("Removing containers left over from this agent's previous node ID", {
        node: previousId,
        containers: orphans.length,
      });
      await Promise.all(orphans.map((container) => this.#remove(container)));
      await platform.privateFiles.remove(directory);
    }
  }

  async #remove(container: JsonObject): Promise<void> {
    const { engine } = this.#options;
    const isHelper = isPooledSandbox(container) || isVolumeKeeper(container);
    if (!isHelper && (await findTaskId(engine, container)) === undefined) return;
    const id = String(container["Id"]);
    // If the stop fails, the forced removal below kills the container.
    await engine.call({ method: "POST", path: `/containers/${id}/stop` });
    // The anonymous volumes of a project's container may have been adopted.
    const keepsVolumes = "com.docker.stack.namespace" in getObjectField(container, "Labels");
    await removeContainer(engine, id, { keepsVolumes });
  }

  #getNodeDirectory(nodeId: string): Promise<string | undefined> {
    return this.#options.platform.privateFiles.createMemoryDirectory(`kvorum-${nodeId}`);
  }
}

function getNodeId(container: JsonObject): string {
  return String(getObjectField(container, "Labels")[LABEL_NODE_ID]);
}
