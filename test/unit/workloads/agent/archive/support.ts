import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { loadFileCalls, type Tree } from "../../../../../src/workloads/agent/archive/index.ts";
import { createDescribe, IS_LINUX } from "../../../../support/missing.ts";

const calls = await loadFileCalls();
const LONG_NAME = "n".repeat(120);

export const describeWithGnuTools = createDescribe(
  IS_LINUX &&
    ["find", "tar"].every((tool) => spawnSync(tool, ["--version"]).stdout?.includes("GNU")),
  "Linux with GNU find and tar, to compare files",
);

/** Creates every kind of file that an archive can hold. */
const SAMPLE_SCRIPT = `
  mkdir -p a/b empty ${LONG_NAME}; echo text > a/b/file; : > a/nothing; seq 100000 > large
  echo long > ${LONG_NAME}/${LONG_NAME}; ln -s ${LONG_NAME}/${LONG_NAME} far; ln -s /etc/passwd out
  ln a/b/file hard; ln ${LONG_NAME}/${LONG_NAME} zhard; echo raw > "$(printf 'caf\\351')"
  for at in 1 3 5 7 9 11; do echo x | dd of=sparse bs=1M seek=$at conv=notrunc status=none; done
  truncate -s 16M sparse; truncate -s 1M hole; chmod 4750 large; chmod 2770 empty; chmod 710 .
  find . -exec touch -h -d '2001-02-03 04:05:06.123456' {} +`;

/** Creates directories that are removed together. */
export class Scratch implements Disposable {
  readonly path: string = mkdtempSync(join(tmpdir(), "kv-archive-"));

  createTree(name: string, script = ""): Tree {
    const tree = { root: join(this.path, name), calls, idOffset: { uid: 0, gid: 0 } };
    mkdirSync(tree.root);
    if (script !== "") runIn(tree, script);
    return tree;
  }

  createSample(): Tree {
    return this.createTree("sample", SAMPLE_SCRIPT);
  }

  [Symbol.dispose](): void {
    execFileSync("chmod", ["-R", "u+rwx", this.path]);
    rmSync(this.path, { recursive: true });
  }
}

export function runIn({ root }: Tree, script: string): Buffer {
  return execFileSync("sh", ["-ec", script], { cwd: root, maxBuffer: 2 ** 26, stdio: "pipe" });
}

/** Describes a tree with programs that share no code with ours. Times are cut to microseconds. */
export function describeTree(tree: Tree, time = "%T@"): string {
  const list = `find . -printf '%p %y %m %U %G %n ${time} %l\\n' | sort`;
  const output = runIn(tree, `${list}; find . -type f -exec cksum {} + | sort`);
  return output.toString("latin1").replaceAll(/(\.\d{6})\d{4} /g, "$1 ");
}

export async function* toChunks(bytes: Uint8Array, size = 30_000): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
}
