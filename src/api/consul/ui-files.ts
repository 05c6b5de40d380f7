import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { KvorumError } from "../../lib/util/errors.ts";

/** The script and the style of the pages, by names that change with their content. */
export interface UiFiles {
  readonly script: string;
  readonly style: string;
  readonly files: ReadonlyMap<string, UiFile>;
}
export interface UiFile {
  readonly type: string;
  readonly content: Buffer;
  readonly zipped: Buffer;
}

let known: UiFiles | undefined;

/** The files that the build has made, read when somebody first looks at a page. Throws `config` when they are not there. */
export function uiFiles(): UiFiles {
  known ??= read();
  return known;
}

export function uiFile(name: string): UiFile | undefined {
  return uiFiles().files.get(name);
}

function read(): UiFiles {
  const here = dirname(fileURLToPath(import.meta.url));
  // Beside the program when it is built, in dist/ when the source runs as it is.
  const folder = [join(here, "ui"), join(here, "..", "..", "dist", "ui")].find(
    (path) => existsSync(path) && readdirSync(path).some((name) => name.endsWith(".css")),
  );
  if (folder === undefined) throw new KvorumError("config", "The web pages are not built: npm run build makes them");
  const files = new Map(
    readdirSync(folder).map((name): [string, UiFile] => {
      const content = readFileSync(join(folder, name));
      return [name, { type: `${name.endsWith(".css") ? "text/css" : "text/javascript"}; charset=utf-8`, content, zipped: gzipSync(content) }];
    }),
  );
  const named = (ending: string): string => [...files.keys()].find((name) => name.endsWith(ending)) ?? "";
  return { script: named(".js"), style: named(".css"), files };
}
