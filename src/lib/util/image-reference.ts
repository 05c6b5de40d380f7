const HOST =
  /^(?:[a-zA-Z0-9]|[a-zA-Z0-9][a-zA-Z0-9-]*[a-zA-Z0-9])(?:\.(?:[a-zA-Z0-9]|[a-zA-Z0-9][a-zA-Z0-9-]*[a-zA-Z0-9]))*(?::[0-9]+)?$/;
const PART = /^[a-z0-9]+(?:(?:\.|_|__|-+)[a-z0-9]+)*$/;
const TAG = /^[\w][\w.-]{0,127}$/;
const DIGEST = /^[A-Za-z][A-Za-z0-9]*(?:[-_+.][A-Za-z][A-Za-z0-9]*)*:[0-9a-fA-F]{32,}$/;
const ID = /^[a-f0-9]{64}$/;
const MAX_NAME = 255;

/**
 * The image names that make a task run as a plain process. The Docker CLI adds the `latest` tag, so
 * both forms are accepted.
 */
const PROCESS_IMAGES = new Set(["process", "process:latest"]);

/**
 * Returns whether the text is a valid image reference, `[HOST[:PORT]/]PATH[:TAG][@DIGEST]`,
 * according to the Docker Distribution reference grammar.
 */
export function isImageReference(text: string): boolean {
  if (ID.test(text)) return false;
  const [named = "", digest, ...more] = text.split("@");
  if (more.length > 0 || (digest !== undefined && !isDigest(digest))) return false;
  const colon = named.lastIndexOf(":");
  const tagged = colon > named.lastIndexOf("/");
  if (tagged && !TAG.test(named.slice(colon + 1))) return false;
  const parts = (tagged ? named.slice(0, colon) : named).split("/");
  const [first = ""] = parts;
  const hosted = parts.length > 1 && (/[.:]/.test(first) || first === "localhost");
  if (hosted && !HOST.test(first)) return false;
  const path = hosted ? parts.slice(1) : parts;
  // If the reference has no registry, the implied `docker.io` prefix counts toward the length
  // limit.
  const fullName = `${hosted ? first : "docker.io"}/${hosted || path.length > 1 ? "" : "library/"}${path.join("/")}`;
  return path.every((part) => PART.test(part)) && fullName.length <= MAX_NAME;
}

/** Returns whether the text is a digest with a known algorithm and the matching length. */
function isDigest(text: string): boolean {
  if (!DIGEST.test(text)) return false;
  const [algorithm, hex = ""] = text.split(":");
  const lengths: Readonly<Record<string, number>> = { sha256: 64, sha384: 96, sha512: 128 };
  const length = lengths[algorithm ?? ""];
  return length !== undefined && hex.length === length && hex === hex.toLowerCase();
}

/**
 * Appends `:latest` to an image reference without a tag or digest, as Docker does. The special
 * image name `process` is returned unchanged.
 */
export function withDefaultTag(image: string): string {
  return image === "process" || image.includes("@") || /:[^/]*$/.test(image)
    ? image
    : `${image}:latest`;
}

/**
 * Splits an image reference into name and tag or digest. Defaults to `latest`, because the engine
 * would otherwise pull all tags.
 */
export function splitImageReference(image: string): {
  readonly name: string;
  readonly tag: string;
} {
  const [plain = image, digest] = image.split("@");
  if (digest !== undefined) return { name: plain, tag: digest };
  const colon = plain.lastIndexOf(":");
  return colon > plain.lastIndexOf("/")
    ? { name: plain.slice(0, colon), tag: plain.slice(colon + 1) }
    : { name: plain, tag: "latest" };
}

export function isProcessImage(image: string): boolean {
  return PROCESS_IMAGES.has(image);
}
