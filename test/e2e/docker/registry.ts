import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import { gzipSync } from "node:zlib";

const MANIFEST = "application/vnd.docker.distribution.manifest.v2+json";
const CONFIG = "application/vnd.docker.container.image.v1+json";
const LAYER = "application/vnd.docker.image.rootfs.diff.tar.gzip";

/** An image registry that serves the versions of one image and can require basic authentication. */
export class Registry implements AsyncDisposable {
  /** Digest of the manifest that was pushed last, which the tag `latest` refers to. */
  digest = "";
  readonly #manifests = new Set<string>();
  readonly #blobs = new Map<string, Buffer>();
  readonly #server: Server;

  /** `archive` is the image's root file system, in the format of `docker import`. */
  constructor(archive: string, credentials?: string) {
    this.push(archive);
    this.#server = createServer((request, response) => {
      const reference = request.url?.split("/").at(-1) ?? "";
      const wanted = reference === "latest" ? this.digest : reference;
      const found = this.#blobs.get(wanted);
      if (
        credentials !== undefined &&
        request.headers.authorization !== `Basic ${btoa(credentials)}`
      )
        response.writeHead(401, { "WWW-Authenticate": 'Basic realm="test"' }).end();
      else if (request.url === "/v2/") response.end("{}");
      else if (found === undefined) response.writeHead(404).end();
      else {
        const type = this.#manifests.has(wanted) ? MANIFEST : "application/octet-stream";
        response.writeHead(200, {
          "Content-Type": type,
          "Content-Length": found.length,
          "Docker-Content-Digest": wanted,
        });
        response.end(request.method === "HEAD" ? undefined : found);
      }
    });
  }

  /** Adds a version of the image. Earlier ones remain available by digest. */
  push(archive: string): void {
    const files = readFileSync(archive);
    const config = {
      architecture: "amd64",
      os: "linux",
      config: { Cmd: ["sh"] },
      rootfs: { type: "layers", diff_ids: [computeDigest(files)] },
    };
    const manifest = {
      schemaVersion: 2,
      mediaType: MANIFEST,
      config: this.#add(CONFIG, Buffer.from(JSON.stringify(config))),
      layers: [this.#add(LAYER, gzipSync(files, { level: 0 }))],
    };
    this.digest = this.#add(MANIFEST, Buffer.from(JSON.stringify(manifest))).digest;
    this.#manifests.add(this.digest);
  }

  /** Starts listening and returns the port. */
  async listen(address: string, port = 0): Promise<number> {
    this.#server.listen(port, address);
    await once(this.#server, "listening");
    const bound = this.#server.address();
    return typeof bound === "object" && bound !== null ? bound.port : 0;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #add(
    mediaType: string,
    content: Buffer,
  ): { readonly mediaType: string; readonly size: number; readonly digest: string } {
    const digest = computeDigest(content);
    this.#blobs.set(digest, content);
    return { mediaType, size: content.length, digest };
  }
}

function computeDigest(content: Buffer): string {
  return `sha256:${createHash("sha256").update(content).digest("hex")}`;
}
