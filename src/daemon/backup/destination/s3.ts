import { createHash } from "node:crypto";
import { Readable } from "node:stream";
import type { CompletedPart, S3Client } from "@aws-sdk/client-s3";
import { sdk } from "../../../lib/aws/index.ts";
import { assert, crashOnBug } from "../../../lib/util/assert.ts";
import {
  getErrorMessage,
  getSystemErrorCode,
  ignoreNotFound,
  ignoreOperationalError,
  KvorumError,
} from "../../../lib/util/errors.ts";
import type { S3Location } from "../../config/index.ts";
import { S3_PART_BYTES, S3_POLL_INTERVAL_MS } from "../limits.ts";
import { runWithDeadline } from "./deadline.ts";
import type { Destination, DestinationOptions, ObjectContent } from "./interfaces.ts";
import { S3ClientCache } from "./s3-client.ts";

const NOT_FOUND_ERRORS = ["NoSuchKey", "NoSuchBucket"];

interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

interface UploadPart {
  readonly Body: Buffer;
  readonly ContentMD5: string;
}

type S3Request<T> = (client: S3Client, options: { abortSignal: AbortSignal }) => Promise<T>;

/** Stores objects under a prefix of a bucket. The SDK retries throttled and failed requests. */
export class S3Destination implements Destination {
  readonly location: string;
  readonly minPollIntervalMs: number = S3_POLL_INTERVAL_MS;
  readonly canBeUnmounted = false;
  readonly #bucket: string;
  readonly #prefix: string;
  readonly #options: DestinationOptions;
  readonly #clients: S3ClientCache;

  constructor({ bucket, prefix }: S3Location, options: DestinationOptions) {
    this.location = `s3://${bucket}/${prefix}`.slice(0, -1);
    this.#bucket = bucket;
    this.#prefix = prefix;
    this.#options = options;
    this.#clients = new S3ClientCache(options);
  }

  async put(name: string, content: ObjectContent): Promise<void> {
    const address = this.#getAddress(name);
    const parts = splitIntoParts(content);
    // Only the first part is read here. A multipart upload consumes the others.
    for await (const first of parts) {
      if (first.Body.length === S3_PART_BYTES)
        return await this.#putMultipart(address, first, parts);
      const command = new sdk.PutObjectCommand({ ...address, ...first });
      await this.#request((client, options) => client.send(command, options), first.Body.length);
    }
  }

  async *get(name: string): AsyncGenerator<Uint8Array> {
    const command = new sdk.GetObjectCommand(this.#getAddress(name));
    // The request's timeout does not cover the response body. Each chunk has a separate timeout.
    const download = new AbortController();
    let isComplete = false;
    try {
      const { Body } = await this.#request((client) =>
        client.send(command, { abortSignal: download.signal }),
      );
      assert(Body instanceof Readable, "the SDK returns a Node stream");
      const chunks: AsyncIterator<Uint8Array> = Body[Symbol.asyncIterator]();
      for (;;) {
        const chunk = await this.#request(() => chunks.next());
        if (chunk.done === true) break;
        yield chunk.value;
      }
      isComplete = true;
    } finally {
      // Aborting would close a connection that the next request can reuse.
      if (!isComplete) download.abort();
    }
  }

  async list(): Promise<readonly string[]> {
    const query = { Bucket: this.#bucket, Prefix: this.#prefix, Delimiter: "/" };
    const keys: string[] = [];
    let token: string | undefined;
    do {
      const command = new sdk.ListObjectsV2Command({ ...query, ContinuationToken: token });
      const page = await this.#request((client, options) => client.send(command, options));
      for (const { Key = "" } of page.Contents ?? []) keys.push(Key);
      for (const { Prefix = "" } of page.CommonPrefixes ?? []) keys.push(Prefix.slice(0, -1));
      token = page.NextContinuationToken;
      if (page.IsTruncated === true && !token)
        throw new KvorumError("unavailable", `"${this.location}" does not support ListObjectsV2`);
    } while (token);
    return keys.map((key) => key.slice(this.#prefix.length)).sort();
  }

  async delete(name: string): Promise<void> {
    const command = new sdk.DeleteObjectCommand(this.#getAddress(name));
    // Unlike S3, some compatible servers report a missing object.
    await this.#request((client, options) => client.send(command, options)).catch(ignoreNotFound);
  }

  async #putMultipart(
    address: ObjectAddress,
    first: UploadPart,
    others: AsyncIterable<UploadPart>,
  ): Promise<void> {
    const create = new sdk.CreateMultipartUploadCommand(address);
    const { UploadId } = await this.#request((client, options) => client.send(create, options));
    const upload = { ...address, UploadId };
    const Parts: CompletedPart[] = [];
    const uploadPart = async (part: UploadPart): Promise<void> => {
      const PartNumber = Parts.length + 1;
      const command = new sdk.UploadPartCommand({ ...upload, ...part, PartNumber });
      const { ETag } = await this.#request(
        (client, options) => client.send(command, options),
        part.Body.length,
      );
      Parts.push({ ETag, PartNumber });
    };
    try {
      await uploadPart(first);
      for await (const part of others) if (part.Body.length > 0) await uploadPart(part);
      const complete = new sdk.CompleteMultipartUploadCommand({
        ...upload,
        MultipartUpload: { Parts },
      });
      // S3 can take minutes to assemble a large object.
      const sizeBytes = Parts.length * S3_PART_BYTES;
      await this.#request((client, options) => client.send(complete, options), sizeBytes);
    } catch (error) {
      // S3 charges for the parts until the upload is aborted. The caller needs the first error.
      const abort = new sdk.AbortMultipartUploadCommand(upload);
      await this.#request((client, options) => client.send(abort, options)).catch(
        ignoreOperationalError,
      );
      throw error;
    }
  }

  #getAddress(name: string): ObjectAddress {
    return { Bucket: this.#bucket, Key: this.#prefix + name };
  }

  #request<T>(send: S3Request<T>, uploadBytes = 0): Promise<T> {
    return runWithDeadline(this.#options, this.location, async ({ signal, extend }) => {
      extend(uploadBytes);
      try {
        return await send(await this.#clients.get(), { abortSignal: signal });
      } catch (cause) {
        crashOnBug(cause);
        const isMissing = cause instanceof Error && NOT_FOUND_ERRORS.includes(cause.name);
        // A failure to connect to several addresses has a code but no message.
        const [reason] = (getErrorMessage(cause) || getSystemErrorCode(cause)).split("\n");
        const message = `Cannot access "${this.location}": ${reason}`;
        throw new KvorumError(isMissing ? "not-found" : "unavailable", message, { cause });
      }
    }).catch((error: unknown) => {
      this.#clients.invalidate();
      throw error;
    });
  }
}

/** Yields parts of exactly `S3_PART_BYTES`, and then a shorter one, which may be empty. */
async function* splitIntoParts(content: ObjectContent): AsyncGenerator<UploadPart> {
  let pieces: Uint8Array[] = [];
  let sizeBytes = 0;
  let hash = createHash("md5");
  for await (const chunk of content) {
    for (let offset = 0; offset < chunk.length; ) {
      const piece = chunk.subarray(offset, offset + S3_PART_BYTES - sizeBytes);
      pieces.push(piece);
      hash.update(piece);
      offset += piece.length;
      sizeBytes += piece.length;
      if (sizeBytes < S3_PART_BYTES) continue;
      yield { Body: Buffer.concat(pieces), ContentMD5: hash.digest("base64") };
      pieces = [];
      sizeBytes = 0;
      hash = createHash("md5");
    }
  }
  yield { Body: Buffer.concat(pieces), ContentMD5: hash.digest("base64") };
}
