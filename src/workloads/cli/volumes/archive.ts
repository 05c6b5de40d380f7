import { open } from "node:fs/promises";
import type { Readable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import type { DockerCommand } from "../../../cli/docker/command.ts";
import { writeOutputFile } from "../../../cli/output-file.ts";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { toFileError } from "../../../lib/util/file-error.ts";
import { hasTransferEnded, type TransferStatus } from "../../../model/workload/index.ts";
import { formatBinaryBytes } from "../docker/pretty/values.ts";
import { confirmIdPrefix } from "./id-prefix.ts";
import { ProgressBar } from "./progress-bar.ts";
import { openVolumeRequest, pollTransfer, printWarnings, readJson } from "./transfer-api.ts";

const READ_BYTES = 256 * 1024;
/** The exit code of a shell command that SIGINT ended. */
const INTERRUPTED = 130;

export const volumeExportCommand: DockerCommand = {
  usage: "volume export [OPTIONS] VOLUME [FILE]",
  writes: true,
  help: `Write a volume's contents to a tar archive

Without FILE, or with "-", the archive goes to standard output. A FILE that ends in .gz or .tgz is
compressed. FILE is replaced only by a complete archive.

Tasks keep running, so the archive of a database can be inconsistent unless you use --stop.
VOLUME can be a stale copy, as NAME@NODE.`,
  flags: [{ name: "stop", kind: "bool", help: "Stop the volume's tasks during the export" }],
  async execute(call) {
    const [volume = "", path = "-"] = call.args;
    if (path === "-" && process.stdout.isTTY)
      throw new BadRequestError("cannot write an archive to a terminal; specify a FILE");
    using bar = new ProgressBar();
    let bytes = 0;
    const interrupted = new AbortController();
    // An interrupt must remove the temporary file.
    using _ = path === "-" ? undefined : call.terminal.onInterrupt(() => interrupted.abort());
    let isBroken = false;
    const download = async function* (): AsyncGenerator<Uint8Array> {
      bar.show(`${volume}: preparing`);
      const query = { stop: call.flags.bool("stop") };
      const options = { query, signal: interrupted.signal };
      const response = await openVolumeRequest(call, ["POST", "export", volume], options);
      const totalBytes = Number(response.headers["x-kvorum-volume-bytes"]);
      try {
        for await (const chunk of response) {
          bytes += chunk.length;
          bar.show(volume, bytes, totalBytes);
          yield chunk;
        }
      } catch (error) {
        isBroken = error === response.errored;
        throw error;
      }
    };
    try {
      await (path === "-"
        ? pipeline(download, process.stdout, { end: false })
        : writeFile(path, download()));
    } catch (error) {
      if (interrupted.signal.aborted) return INTERRUPTED;
      const isFileError = error instanceof Error && "syscall" in error;
      if (!isBroken)
        throw isFileError
          ? toFileError(error, "write", path === "-" ? "/dev/stdout" : path)
          : error;
    }
    bar.clear();
    let status = await pollTransfer(call, volume);
    while (status.kind === "export" && !hasTransferEnded(status))
      status = await pollTransfer(call, volume);
    printWarnings(call, status.warnings);
    if (isBroken)
      call.terminal.error(`Error: the export is incomplete: ${status.error ?? "connection lost"}`);
    else if (path !== "-" && path !== "/dev/stdout")
      call.terminal.print(`Exported ${volume} (${formatBinaryBytes(bytes)}) to ${path}`);
    return isBroken ? 1 : 0;
  },
};

export const volumeImportCommand: DockerCommand = {
  usage: "volume import [OPTIONS] VOLUME [FILE]",
  writes: true,
  help: `Replace a volume's contents with a tar or tar.gz archive

Without FILE, or with "-", the archive comes from standard input. The volume's tasks stop meanwhile.
The current files are deleted only after the whole archive has been extracted, so the node needs
room for both. An archive with devices, absolute paths or ".." is rejected.`,
  flags: [
    { name: "node", kind: "string", value: "node", help: "The node for a volume that has none" },
    {
      name: "keep-setuid",
      kind: "bool",
      help: "Keep setuid, setgid and capabilities on files. With ACLs, this needs the host rule",
    },
  ],
  async execute(call) {
    const { flags, terminal } = call;
    const [volume = "", path = "-"] = call.args;
    if (path === "-" && process.stdin.isTTY)
      throw new BadRequestError("cannot read an archive from a terminal; specify a FILE");
    if (!(await confirmIdPrefix(call, volume))) return 1;
    const { source, totalBytes } =
      path === "-" ? { source: process.stdin, totalBytes: 0 } : await openFile(path);
    using bar = new ProgressBar();
    let bytes = 0;
    const upload = async function* (): AsyncGenerator<Uint8Array> {
      for await (const chunk of source) {
        bytes += chunk.length;
        bar.show(volume, bytes, totalBytes);
        yield chunk;
      }
    };
    const query = {
      node: flags.string("node") || undefined,
      "keep-setuid": flags.bool("keep-setuid"),
    };
    const response = openVolumeRequest(call, ["PUT", "import", volume], { query, body: upload() });
    const { warnings, node } = await readJson<TransferStatus>(response).finally(() =>
      source.destroy(),
    );
    bar.clear();
    printWarnings(call, warnings);
    terminal.print(`Imported ${formatBinaryBytes(bytes)} into ${volume} on ${node}`);
    return 0;
  },
};

async function openFile(path: string): Promise<{ source: Readable; totalBytes: number }> {
  try {
    const file = await open(path);
    const stats = await file.stat();
    if (stats.isDirectory()) throw new BadRequestError(`${path} is a directory, not an archive`);
    return { source: file.createReadStream({ highWaterMark: READ_BYTES }), totalBytes: stats.size };
  } catch (error) {
    throw toFileError(error, "open", path);
  }
}

function writeFile(path: string, chunks: AsyncIterable<Uint8Array>): Promise<void> {
  return writeOutputFile(path, (file) =>
    /\.t?gz$/.test(path) ? pipeline(chunks, createGzip(), file) : pipeline(chunks, file),
  );
}
