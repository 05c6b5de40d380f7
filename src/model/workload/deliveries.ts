// A delivery is content that nodes copy from each other by name, without a registry and outside the
// Raft log. The name contains a hash, so the receiver can verify the content.

import { deepEqual } from "../../lib/util/deep-equal.ts";
import { list, nonNegativeIntSchema, record, stringSchema } from "../../lib/util/schema.ts";
import { defineMethod, returns } from "../method.ts";
import { LEADER_QUERY, ORCHESTRATOR_QUERY } from "../method-classes.ts";
import { listContainers } from "./instances.ts";
import type { ContainerSpec, Mount, TaskSpec } from "./spec.ts";
import type { TransferEndpoint } from "./volume-transfers.ts";

/** The registry in the name of a delivered image. DNS never resolves `.invalid`. */
export const DELIVERED_IMAGE_HOST = "kvorum.invalid";
/** The name of delivered files is this prefix and their digest. */
export const DELIVERED_FILES_PREFIX = "files-";

const DELIVERED_IMAGE = /^kvorum\.invalid\/([\w.-]+):([\w-]+)\.([0-9a-f]{64})$/;
/** With a mount's target appended, the container label that holds the digest of its files. */
const FILES_LABEL_PREFIX = "io.kvorum.files:";
/** A service's name starts with at least this much of its project's name. */
const MAX_PROJECT_LENGTH = 48;

export interface DeliveredImage {
  /** The last path component of the original name, for display. */
  readonly repository: string;
  /** The Compose project whose services may receive the image. */
  readonly project: string;
  /** The SHA-256 of the image's configuration in hex, which is the same in every image store. */
  readonly configDigest: string;
}

/** Returns the tag under which nodes store and exchange an image. */
export function formatDeliveredImage(
  image: string,
  { project, configDigest }: Omit<DeliveredImage, "repository">,
): string {
  const repository = image.replace(/^.*\//, "").replace(/:.*/, "");
  const tag = `${project.slice(0, MAX_PROJECT_LENGTH)}.${configDigest}`;
  return `${DELIVERED_IMAGE_HOST}/${repository}:${tag}`;
}

export function parseDeliveredImage(reference: string): DeliveredImage | undefined {
  const [, repository, project = "", configDigest = ""] = DELIVERED_IMAGE.exec(reference) ?? [];
  return repository === undefined ? undefined : { repository, project, configDigest };
}

/** Reports whether a service's name places it in the project that published an image. */
function isInImageProject(serviceName: string, { project }: DeliveredImage): boolean {
  return serviceName.startsWith(project.length < MAX_PROJECT_LENGTH ? `${project}_` : project);
}

/**
 * Returns the name of the delivery that replaces a mount's source. Only a bind mount can have one,
 * so a token without host privileges cannot obtain the files.
 */
export function findDeliveredFiles({ Labels }: ContainerSpec, mount: Mount): string | undefined {
  if (mount.Type !== "bind" || mount.ReadOnly !== true) return undefined;
  const digest = Labels?.[FILES_LABEL_PREFIX + mount.Target] ?? "";
  return /^[0-9a-f]{64}$/.test(digest) ? DELIVERED_FILES_PREFIX + digest : undefined;
}

/** Makes the main and init containers that have a mount use delivered files for it. */
export function withDeliveredFiles(task: TaskSpec, mount: Mount, digest: string): TaskSpec {
  const mark = (container: ContainerSpec): ContainerSpec =>
    container.Mounts?.some(
      ({ Source, Target }) => Source === mount.Source && Target === mount.Target,
    )
      ? {
          ...container,
          Labels: { ...container.Labels, [FILES_LABEL_PREFIX + mount.Target]: digest },
        }
      : container;
  return {
    ...task,
    ContainerSpec: mark(task.ContainerSpec ?? {}),
    ...(task.InitContainers && { InitContainers: task.InitContainers.map(mark) }),
  };
}

/** Returns the names of the deliveries that a node needs before it can run a task. */
export function listDeliveries(spec: TaskSpec): readonly string[] {
  const names = listContainers(spec).flatMap((container) => {
    const { Image = "", Mounts = [] } = container;
    const files = Mounts.flatMap((mount) => findDeliveredFiles(container, mount) ?? []);
    return DELIVERED_IMAGE.test(Image) ? [Image, ...files] : files;
  });
  return [...new Set(names)];
}

/** Like `listDeliveries`, but omits the images of other projects, which a service may not get. */
export function listAllowedDeliveries(serviceName: string, spec: TaskSpec): readonly string[] {
  return listDeliveries(spec).filter((name) => {
    const image = parseDeliveredImage(name);
    return image === undefined || isInImageProject(serviceName, image);
  });
}

/** Whether a delivery survives the loss of a node. `failed` means that no node could copy it. */
export interface DeliveryRedundancy {
  readonly name: string;
  readonly state: "safe" | "copying" | "failed";
  readonly error?: string;
}

export interface SpareCopyFailure {
  readonly name: string;
  readonly error: string;
}

export type DeliverySearch =
  | { readonly state: "searching" }
  /** No reachable node has the delivery. */
  | { readonly state: "missing" }
  | { readonly state: "found"; readonly senderId: string; readonly senderName: string };

/** An order to connect to a receiver and send it a delivery. */
export interface DeliveryJob {
  readonly name: string;
  readonly endpoint: TransferEndpoint;
}

/** RPC methods with which the leader introduces a sender to a receiver. */
export const DELIVERY_METHODS = {
  /**
   * Searches for a node that sends a delivery to the caller's port. The caller repeats the call
   * while it is `searching`. `avoided` lists the senders that have failed.
   */
  "Delivery.Request": defineMethod(
    ORCHESTRATOR_QUERY,
    {
      nodeId: stringSchema,
      name: stringSchema,
      listener: record<Omit<TransferEndpoint, "host">>({
        port: nonNegativeIntSchema,
        key: stringSchema,
      }),
      avoided: list(stringSchema),
    },
    returns<DeliverySearch>(),
  ),
  /** Rejects unless the caller may store files on an agent for delivery. */
  "Delivery.Authorize": defineMethod(
    { ...LEADER_QUERY, activation: "before" },
    {},
    returns<void>(),
  ),
  /** Reports the deliveries that a node has, and returns those that it should get as spare copies. */
  "Delivery.Keep": defineMethod(
    ORCHESTRATOR_QUERY,
    {
      nodeId: stringSchema,
      names: list(stringSchema),
      failures: list(record<SpareCopyFailure>({ name: stringSchema, error: stringSchema })),
    },
    returns<readonly string[]>(),
  ),
  /** Reports the deliveries that a node has, and returns at most `capacity` jobs. */
  "Delivery.Offer": defineMethod(
    ORCHESTRATOR_QUERY,
    { nodeId: stringSchema, names: list(stringSchema), capacity: nonNegativeIntSchema },
    returns<readonly DeliveryJob[]>(),
  ),
};

/** Reports whether two specs have delivered files, and are equal apart from their contents. */
export function differsOnlyInFiles(old: TaskSpec, current: TaskSpec): boolean {
  const main = current.ContainerSpec ?? {};
  const mounts = (main.Mounts ?? []).filter((mount) => findDeliveredFiles(main, mount));
  const clearDigests = (spec: TaskSpec): TaskSpec =>
    mounts.reduce((result, mount) => withDeliveredFiles(result, mount, ""), spec);
  return mounts.length > 0 && deepEqual(clearDigests(old), clearDigests(current));
}
