import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { gzip } from "node:zlib";
import { KvorumError } from "../../lib/util/errors.ts";

/** The web UI's script and stylesheet, with content-hashed file names. */
export interface UiFiles {
  readonly script: string;
  readonly style: string;
  readonly files: ReadonlyMap<string, UiFile>;
}
export interface UiFile {
  readonly type: string;
  readonly content: Buffer;
  /** Compresses the content on first use, off the main thread. */
  compress(): Promise<Buffer>;
}

let cached: UiFiles | undefined;

/**
 * Returns the built UI assets, loading them on first use. Throws an error with code `config` if
 * they are missing.
 */
export function getUiFiles(): UiFiles {
  cached ??= loadUiFiles();
  return cached;
}

export function findUiFile(name: string): UiFile | undefined {
  return getUiFiles().files.get(name);
}

function loadUiFiles(): UiFiles {
  const here = dirname(fileURLToPath(import.meta.url));
  // The assets are next to the bundle in a build, or in dist/ when running from source.
  const directory = [join(here, "ui"), join(here, "..", "..", "..", "dist", "ui")].find(
    (path) => existsSync(path) && readdirSync(path).some((name) => name.endsWith(".css")),
  );
  if (directory === undefined)
    throw new KvorumError("config", "The web UI is not built; run npm run build");
  const files = new Map(
    readdirSync(directory).map((name): [string, UiFile] => {
      const content = readFileSync(join(directory, name));
      let zipped: Promise<Buffer> | undefined;
      return [
        name,
        {
          type: `${name.endsWith(".css") ? "text/css" : "text/javascript"}; charset=utf-8`,
          content,
          compress() {
            zipped ??= promisify(gzip)(content);
            return zipped;
          },
        },
      ];
    }),
  );
  const findEntryPoint = (ending: string): string =>
    [...files.keys()].find((name) => name.startsWith("main-") && name.endsWith(ending)) ?? "";
  return { script: findEntryPoint(".js"), style: findEntryPoint(".css"), files };
}
