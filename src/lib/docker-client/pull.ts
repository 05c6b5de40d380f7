import { parseJson } from "../util/encoding/json-parse.ts";
import { splitImageReference } from "../util/image-reference.ts";
import { asJsonObject } from "../util/json.ts";
import type { DockerClient } from "./engine.ts";
import { DockerApiError } from "./errors.ts";

/** Timeout for an image pull. Allows for several gigabytes over a slow link. */
const PULL_TIMEOUT_MS = 3_600_000;

export interface PullRequest {
  readonly image: string;
  /** The value of `X-Registry-Auth`, or empty. */
  readonly auth: string;
  readonly Platform?: string | undefined;
}

/** Pulls an image. `onResponse` is called when the engine has contacted the registry. */
export async function pullImage(
  engine: DockerClient,
  { image, auth, Platform: platform }: PullRequest,
  onResponse: (status: number) => void = () => undefined,
): Promise<void> {
  const { name, tag } = splitImageReference(image);
  const query = new URLSearchParams({ fromImage: name, tag, ...(platform && { platform }) });
  const headers = auth === "" ? {} : { "X-Registry-Auth": padBase64(auth) };
  const response = await engine.request({
    method: "POST",
    path: `/images/create?${query}`,
    headers,
    onResponse,
    timeoutMs: PULL_TIMEOUT_MS,
  });
  // The status code is sent before the pull starts, so errors appear in the last lines of the body.
  for (const line of response.body.toString("utf8").trim().split("\n").slice(-2)) {
    const message = asJsonObject(line === "" ? undefined : parseJson(line));
    const error = asJsonObject(message["errorDetail"])["message"] ?? message["error"];
    if (typeof error === "string") throw new DockerApiError(500, error);
  }
}

/** Adds base64 padding, because older engines ignore unpadded credentials. */
function padBase64(auth: string): string {
  const bare = auth.replace(/=+$/, "");
  return bare.padEnd(Math.ceil(bare.length / 4) * 4, "=");
}
