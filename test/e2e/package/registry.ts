import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { ROOT, readProjectFile } from "../../architecture/files.ts";

interface LockedPackage {
  /**
   * The package's directory, relative to the checkout. Each version of a package has its own
   * directory.
   */
  readonly path: string;
  readonly version: string;
  readonly os?: readonly string[];
  readonly cpu?: readonly string[];
}

/**
 * An npm registry that serves this checkout's installed packages, so that npm can install offline.
 * Packages for other platforms are listed too, so that npm skips them as usual.
 */
export class LocalRegistry implements AsyncDisposable {
  readonly #server = createServer((request, response) => {
    const [, name = "", version] =
      /^\/(.+?)(?:\/-\/(.+)\.tgz)?$/.exec(decodeURIComponent(request.url ?? "")) ?? [];
    const matches = this.#packages.filter(
      (locked) =>
        locked.path.split("node_modules/").at(-1) === name &&
        (version ?? locked.version) === locked.version,
    );
    const [first] = matches;
    if (first === undefined) {
      response.writeHead(404).end();
    } else if (version === undefined) {
      const versions = Object.fromEntries(
        matches.map((locked) => [locked.version, this.#describe(name, locked)]),
      );
      response
        .setHeader("content-type", "application/json")
        .end(JSON.stringify({ name, "dist-tags": { latest: first.version }, versions }));
    } else {
      response.end(
        execFileSync(
          "tar",
          ["-C", join(ROOT, first.path), "--exclude=./node_modules", "-czf", "-", "."],
          { maxBuffer: 1 << 28 },
        ),
      );
    }
  });
  readonly #packages: readonly LockedPackage[];

  private constructor() {
    const { packages } = JSON.parse(readProjectFile("package-lock.json")) as {
      readonly packages: Readonly<Record<string, LockedPackage>>;
    };
    const all = Object.entries(packages).map(([path, locked]) => ({ ...locked, path }));
    const getId = ({ path, version }: LockedPackage): string =>
      `${path.split("node_modules/").at(-1)}@${version}`;
    const installed = all.filter(({ path }) => existsSync(join(ROOT, path)));
    // An optional package that is not installed can lock a version that is installed elsewhere.
    const installedIds = new Set(installed.map(getId));
    this.#packages = [...installed, ...all.filter((locked) => !installedIds.has(getId(locked)))];
  }

  static async start(): Promise<LocalRegistry> {
    const registry = new LocalRegistry();
    await new Promise<void>((resolve) => registry.#server.listen(0, "127.0.0.1", resolve));
    return registry;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  #describe(name: string, { path: directory, version, os, cpu }: LockedPackage): unknown {
    const path = join(directory, "package.json");
    const manifest = existsSync(join(ROOT, path))
      ? JSON.parse(readProjectFile(path))
      : { name, version, os, cpu };
    return { ...manifest, dist: { tarball: `${this.url}/${name}/-/${version}.tgz` } };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((resolve) => this.#server.close(resolve));
  }
}
