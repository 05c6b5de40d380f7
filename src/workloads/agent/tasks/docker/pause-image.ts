import { buffer } from "node:stream/consumers";
import { pack } from "tar-stream";
import { normalizeArchitecture } from "../../../../model/workload/index.ts";

interface Architecture {
  /** ELF's `e_machine`. */
  readonly machine: number;
  /** The machine instructions, in hex. */
  readonly code: readonly string[];
}

const ARCHITECTURES: Readonly<Record<string, Architecture>> = {
  amd64: {
    machine: 62,
    code: [
      "b822000000", // mov eax, 34 (pause)
      "0f05", // syscall
      "ebf7", // jmp to the start
    ],
  },
  arm64: {
    machine: 183,
    code: [
      "000080d2", // mov x0, 0
      "010080d2", // mov x1, 0
      "020080d2", // mov x2, 0
      "030080d2", // mov x3, 0
      "280980d2", // mov x8, 73 (ppoll)
      "010000d4", // svc 0
      "faffff17", // b (branch to the first instruction)
    ],
  },
};

const LOAD_ADDRESS = 0x400000;
const FILE_HEADER_BYTES = 64;
const PROGRAM_HEADER_BYTES = 56;

/**
 * Builds the root filesystem of the sandbox image as a tar archive for `POST /images/create`, so
 * that no registry is needed. The archive contains only `/pause`, a program that sleeps forever.
 * Returns `undefined` for an unsupported architecture.
 */
export async function buildPauseImage(architecture: string): Promise<Buffer | undefined> {
  const known = ARCHITECTURES[normalizeArchitecture(architecture)];
  if (known === undefined) return undefined;
  const archive = pack();
  archive.entry({ name: "pause", mode: 0o555 }, buildExecutable(known));
  archive.finalize();
  return buffer(archive);
}

/** Builds a static ELF-64 executable with one segment. See elf(5). */
function buildExecutable({ machine, code }: Architecture): Buffer {
  const codeAt = FILE_HEADER_BYTES + PROGRAM_HEADER_BYTES;
  const file = Buffer.concat([Buffer.alloc(codeAt), Buffer.from(code.join(""), "hex")]);
  file.write("\x7fELF\x02\x01\x01", "latin1"); // 64 bits, little-endian, version 1
  file.writeUInt16LE(2, 16); // e_type: executable
  file.writeUInt16LE(machine, 18);
  file.writeUInt32LE(1, 20); // e_version
  file.writeUInt32LE(LOAD_ADDRESS + codeAt, 24); // e_entry
  file.writeUInt32LE(FILE_HEADER_BYTES, 32); // e_phoff
  file.writeUInt16LE(FILE_HEADER_BYTES, 52); // e_ehsize
  file.writeUInt16LE(PROGRAM_HEADER_BYTES, 54); // e_phentsize
  file.writeUInt16LE(1, 56); // e_phnum
  const segment = file.subarray(FILE_HEADER_BYTES);
  segment.writeUInt32LE(1, 0); // p_type: load
  segment.writeUInt32LE(5, 4); // p_flags: read, execute
  segment.writeUInt32LE(LOAD_ADDRESS, 16); // p_vaddr
  segment.writeUInt32LE(file.length, 32); // p_filesz
  segment.writeUInt32LE(file.length, 40); // p_memsz
  segment.writeUInt32LE(0x10000, 48); // p_align
  return file;
}
