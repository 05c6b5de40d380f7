// The parts of a machine that the task runner uses besides the Engine API.
import {
  BOOT_ID_PATH,
  CURRENT_VERSION_LINK,
  type DirectoryContent,
  type FileSystem,
  type OutboundHttpClient,
  type PrivateFileWriter,
  type RealPlatform,
} from "../../../src/lib/platform/index.ts";
import { KvorumError } from "../../../src/lib/util/errors.ts";
import type { SimProcess } from "../engine/process.ts";
import type { SimEngine } from "./engine.ts";
import { SimEngineTransport } from "./transport.ts";
import { VOLUMES_ROOT } from "./volume.ts";

const VOLUME_PATH = new RegExp(`^${VOLUMES_ROOT}/([^/]+)/_data$`);

/** Returns the platform services through which a process reaches its machine's containers. */
export function createEnginePlatform(
  engine: SimEngine,
  process: SimProcess,
  files: FileSystem,
): Pick<RealPlatform, "engineTransport" | "files" | "privateFiles" | "web"> {
  return {
    engineTransport: new SimEngineTransport(engine, process),
    files: addMachineFiles(engine, files),
    privateFiles: createPrivateFiles(engine, process),
    web: createProbeClient(engine, process),
  };
}

function waitForIo(process: SimProcess): Promise<void> {
  return new Promise((resolve) => void process.schedule(0.1, "io", resolve));
}

/** Makes the boot ID, the tmpfs and the directories of volumes readable. */
function addMachineFiles(engine: SimEngine, disk: FileSystem): FileSystem {
  const findFile = (path: string): Buffer | undefined =>
    path === BOOT_ID_PATH ? Buffer.from(engine.bootId ?? "") : engine.memoryFiles.get(path);
  const listVolume = (path: string): readonly string[] | undefined =>
    engine.volumes.get(VOLUME_PATH.exec(path)?.[1] ?? "")?.contents;
  return {
    read: async (path) => findFile(path) ?? disk.read(path),
    size: async (path) => (findFile(path) ?? listVolume(path))?.length ?? disk.size(path),
    list: async (path) => listVolume(path) ?? disk.list(path),
    readAt: disk.readAt.bind(disk),
    space: disk.space.bind(disk),
    create: disk.create.bind(disk),
    replace: disk.replace.bind(disk),
    rename: disk.rename.bind(disk),
    remove: disk.remove.bind(disk),
    makeDirectory: disk.makeDirectory.bind(disk),
    lock: disk.lock.bind(disk),
  };
}

/** Keeps all private files in the machine's tmpfs, without owners and modes. */
function createPrivateFiles({ memoryFiles }: SimEngine, process: SimProcess): PrivateFileWriter {
  const listTree = (root: string): readonly string[] =>
    [...memoryFiles.keys()].filter((path) => path === root || path.startsWith(`${root}/`));
  const decode = (root: string, { files }: DirectoryContent): [string, Buffer][] =>
    files.map(({ path, base64 }) => [
      `${root}/${CURRENT_VERSION_LINK}/${path}`,
      Buffer.from(base64, "base64"),
    ]);
  const remove = async (root: string): Promise<void> => {
    await waitForIo(process);
    for (const path of listTree(root)) memoryFiles.delete(path);
  };
  return {
    fixedOwner: undefined,
    createMemoryDirectory: async (name) => `/dev/shm/${name}`,
    shareWithGroup: async () => true,
    makeDirectory: () => waitForIo(process),
    measureRoom: async () => [],
    remove,
    async write(path, content) {
      await waitForIo(process);
      memoryFiles.set(path, Buffer.from(content));
    },
    async replaceDirectory(root, content) {
      await remove(root);
      for (const [path, bytes] of decode(root, content)) memoryFiles.set(path, bytes);
    },
    hasContent: async (root, content) =>
      listTree(root).length === content.files.length &&
      decode(root, content).every(([path, bytes]) => memoryFiles.get(path)?.equals(bytes)),
  };
}

/** Answers HTTP requests to a local container's address, on any port. */
function createProbeClient(engine: SimEngine, process: SimProcess): OutboundHttpClient {
  return {
    async request({ url }) {
      await waitForIo(process);
      const { hostname } = new URL(url);
      const programs = engine
        .listRunning()
        .filter(
          ({ isHelper, networkOwner }) =>
            !isHelper && [...(networkOwner?.addresses.values() ?? [])].includes(hostname),
        );
      if (programs.length === 0) throw new KvorumError("unavailable", `${url}: connection refused`);
      const body = { retained: Buffer.alloc(0), totalBytes: 0 };
      return programs.every(({ isServing }) => isServing)
        ? { status: 200, statusText: "OK", headers: {}, body }
        : { status: 503, statusText: "Service Unavailable", headers: {}, body };
    },
  };
}
