// A delivery is content that nodes copy from each other by name, without a registry and outside the
// Raft log. The name contains a hash, so the receiver can verify the content.
import { list, nonNegativeIntSchema, record, stringSchema } from "../../lib/util/schema.ts";
import { declareResponseType, defineLeaderQueryMethod } from "../method.ts";
import { listContainers } from "./instances.ts";
import type { TaskSpec } from "./spec.ts";
import type { TransferEndpoint } from "./volume-transfers.ts";

/** The registry in the name of a delivered image. DNS never resolves `.invalid`. */
export const DELIVERED_IMAGE_HOST = "kvorum.invalid";
/** The start of a task's status message while its node receives a delivery. */
export const DELIVERY_PROGRESS_PREFIX = "receiving ";

const DELIVERED_IMAGE = /^kvorum\.invalid\/([\w.-]+):([\w-]+)\.([0-9a-f]{64})$/;
/** A service's name starts with at least this much of its project's name. */
const MAX_PROJECT_LENGTH = 55;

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
export function isInImageProject(serviceName: string, { project }: DeliveredImage): boolean {
  return serviceName.startsWith(project.length < MAX_PROJECT_LENGTH ? `${project}_` : project);
}

/** Returns the names of the deliveries that a node needs before it can run a task. */
export function listDeliveries(spec: TaskSpec): readonly string[] {
  const images = listContainers(spec).map(({ Image = "" }) => Image);
  return [...new Set(images.filter((image) => DELIVERED_IMAGE.test(image)))];
}

export type DeliverySearch =
  | { readonly state: "searching" }
  /** The leader has asked every reachable node in vain. */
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
  "Delivery.Request": defineLeaderQueryMethod(
    {
      nodeId: stringSchema,
      name: stringSchema,
      listener: record<Omit<TransferEndpoint, "host">>({
        port: nonNegativeIntSchema,
        key: stringSchema,
      }),
      avoided: list(stringSchema),
    },
    declareResponseType<DeliverySearch>(),
  ),
  /** Reports the deliveries that a node has, and returns at most `capacity` jobs. */
  "Delivery.Offer": defineLeaderQueryMethod(
    { nodeId: stringSchema, names: list(stringSchema), capacity: nonNegativeIntSchema },
    declareResponseType<readonly DeliveryJob[]>(),
  ),
};
