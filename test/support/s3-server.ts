import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { RunningProgram } from "./processes.ts";
import { findCurrentProgram } from "./programs.ts";
import { until } from "./until.ts";

export const MINIO = findCurrentProgram("minio") ?? "minio";

/** The port is free, because the server runs in the test's own network namespace. */
export const S3_ENV = {
  AWS_ENDPOINT_URL: "http://127.0.0.1:9000",
  AWS_ACCESS_KEY_ID: "kvorum",
  AWS_SECRET_ACCESS_KEY: "kvorum-secret",
};

/** Starts MinIO with a bucket named `backups`. The caller must run under `inNamespace`. */
export async function startS3Server(
  directory: string,
  host = "127.0.0.1",
): Promise<RunningProgram> {
  assert.equal(execFileSync("ip", ["route"]).toString(), "", "the namespace has no route out");
  mkdirSync(join(directory, "s3", "backups"), { recursive: true });
  const server = new RunningProgram({
    command: MINIO,
    args: ["server", "--quiet", "--address", `${host}:9000`, join(directory, "s3")],
    logFile: join(directory, "s3.log"),
    env: {
      HOME: directory,
      MINIO_ROOT_USER: S3_ENV.AWS_ACCESS_KEY_ID,
      MINIO_ROOT_PASSWORD: S3_ENV.AWS_SECRET_ACCESS_KEY,
      MINIO_UPDATE: "off",
      MINIO_BROWSER: "off",
    },
  });
  const health = `${S3_ENV.AWS_ENDPOINT_URL}/minio/health/cluster`;
  await until("MinIO is ready", async () => (await fetch(health)).ok);
  return server;
}
