import { KvorumError } from "../../../lib/util/errors.ts";
import { getResource } from "../../../model/index.ts";
import { formatTime, TOKEN_SECONDS } from "../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  createConflictError,
  createInvalidObjectError,
  createNotFoundError,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import { generateUuid } from "../../../server/index.ts";
import {
  API_AUDIENCE,
  issueToken,
  type ObjectIdentity,
} from "../../../server/workloads/service-accounts/index.ts";
import type { ResourceClient } from "./client.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";

interface TokenRequest extends Pick<KubernetesApiOptions, "authority" | "clock" | "random"> {
  readonly client: ResourceClient;
  /** The service account. */
  readonly attributes: { readonly namespace: string; readonly name: string };
  readonly spec: UnstructuredObject;
}

const DEFAULT_SECONDS = 3_600;

/** Issues a token for `kubectl create token`, and returns the fields of the response. */
export async function requestToken(request: TokenRequest): Promise<object> {
  const { authority, client, clock, random, attributes } = request;
  const { namespace, name } = attributes;
  const target = { kind: "ServiceAccount", namespace, name } as const;
  const wanted = { expirationSeconds: DEFAULT_SECONDS, ...request.spec };
  const spec = toObjectOrEmpty(await client.admitToken(target, wanted));
  const { key, state } = authority;
  if (key === undefined)
    throw new KvorumError("unavailable", "The key that signs tokens does not exist yet; try again");
  const account = getResource(state.resources.rows, "ServiceAccount", namespace, name)?.object;
  if (account === undefined) throw createNotFoundError(target);
  const lifetimeSeconds = Number(spec["expirationSeconds"] ?? DEFAULT_SECONDS);
  if (lifetimeSeconds < TOKEN_SECONDS.min || lifetimeSeconds > TOKEN_SECONDS.max) {
    const limit =
      lifetimeSeconds < TOKEN_SECONDS.min ? "less than 10 minutes" : "larger than 2^32 seconds";
    const message = `Invalid value: ${lifetimeSeconds}: may not specify a duration ${limit}`;
    const cause = { field: "spec.expirationSeconds", reason: "FieldValueInvalid", message };
    throw createInvalidObjectError({ kind: "TokenRequest", name }, [cause]);
  }
  const audiences = toArrayOrEmpty(spec["audiences"] ?? [API_AUDIENCE]).map(String);
  const now = clock.wall();
  const parameters = { id: generateUuid(random), audiences, now, lifetimeSeconds };
  const token = issueToken(key, account, {
    ...parameters,
    ...findBoundObject({ ...request, spec }),
  });
  return {
    metadata: { name, namespace, creationTimestamp: formatTime(now) },
    spec: { ...spec, audiences, expirationSeconds: lifetimeSeconds },
    status: { token, expirationTimestamp: formatTime(now + lifetimeSeconds * 1_000) },
  };
}

/** Returns the object that the token ends with, under the name of its claim. */
function findBoundObject({
  authority,
  attributes,
  spec,
}: TokenRequest): Record<string, ObjectIdentity> {
  if (spec["boundObjectRef"] === undefined) return {};
  const { kind, uid, name: wanted = "" } = toObjectOrEmpty(spec["boundObjectRef"]);
  if (kind !== "Pod" && kind !== "Secret" && kind !== "Node")
    throw createBadRequestError(`cannot bind token to object of type ${kind}`);
  const name = String(wanted);
  const namespace = kind === "Node" ? "" : attributes.namespace;
  const object = getResource(authority.state.resources.rows, kind, namespace, name)?.object;
  if (object === undefined) throw createNotFoundError({ kind, name });
  if (object.kind === "Pod" && (object.spec.serviceAccountName ?? "default") !== attributes.name)
    throw createBadRequestError(
      `cannot bind token for serviceaccount "${attributes.name}" to pod running with different serviceaccount name.`,
    );
  if (uid !== undefined && uid !== object.metadata.uid)
    throw createConflictError(
      { kind, name },
      `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`,
    );
  return { [kind.toLowerCase()]: { name, uid: object.metadata.uid } };
}
