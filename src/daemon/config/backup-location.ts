import { normalize } from "node:path";

/** Matches a URL, and also restic's `s3:HOST/BUCKET`, which must not become a local directory. */
const URL_PATTERN = /^(s3:|[a-z][a-z0-9+.-]*:\/\/)/i;
const S3_PATTERN = /^s3:\/\/([\w.-]+)(\/[^?#]*)?$/i;

export interface S3Location {
  readonly kind: "s3";
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
}

type BackupLocation = S3Location | { readonly kind: "directory"; readonly path: string };

/** Parses a path or `s3://BUCKET/PREFIX`. Returns `undefined` for any other URL. */
export function parseBackupLocation(text: string): BackupLocation | undefined {
  if (!URL_PATTERN.test(text.trim()))
    return { kind: "directory", path: normalize(text).replace(/(?<=.)\/$/, "") };
  const [, bucket, path = ""] = S3_PATTERN.exec(text.trim()) ?? [];
  const segments = path.split("/").filter((segment) => segment !== "");
  if (bucket === undefined || segments.includes(".") || segments.includes("..")) return undefined;
  return { kind: "s3", bucket, prefix: segments.map((segment) => `${segment}/`).join("") };
}
