// The virtual resources of `authentication.k8s.io` and `authorization.k8s.io`, which store nothing.

import type { Context } from "koa";
import { getNestedField } from "../../../lib/util/objects.ts";
import { formatTime } from "../../../model/kubernetes/index.ts";
import {
  createBadRequestError,
  decodeObject,
  getSchemaForKind,
  StatusError,
  toArrayOrEmpty,
  toObjectOrEmpty,
  type UnstructuredObject,
} from "../../../model/kubernetes/schema/index.ts";
import {
  type AccessAttributes,
  API_AUDIENCE,
  type ResourceAttributes,
  TOKEN_ISSUER,
} from "../../../server/workloads/service-accounts/index.ts";
import { type AdmittedRequest, catchUp, requireAccess } from "./authenticate.ts";
import { readObjectBody } from "./body.ts";
import type { KubernetesApiOptions } from "./interfaces.ts";
import { createMethodNotAllowedError, createPathNotFoundError } from "./route.ts";
import { requestToken } from "./token-request.ts";

interface ReviewRequest extends KubernetesApiOptions, AdmittedRequest {
  readonly attributes: ResourceAttributes;
  readonly spec: UnstructuredObject;
}

interface Review {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespaced?: true;
  /** Returns the fields that the response adds to the request. */
  readonly handle: (request: ReviewRequest) => object | Promise<object>;
}

const AUTHENTICATION = "authentication.k8s.io/v1";
const AUTHORIZATION = "authorization.k8s.io/v1";
const JWKS_PATH = "/openid/v1/jwks";

const REVIEWS: readonly Review[] = [
  {
    apiVersion: AUTHENTICATION,
    kind: "SelfSubjectReview",
    handle: ({ caller }) => ({ status: { userInfo: caller.user } }),
  },
  { apiVersion: AUTHENTICATION, kind: "TokenReview", handle: reviewToken },
  {
    apiVersion: AUTHORIZATION,
    kind: "LocalSubjectAccessReview",
    namespaced: true,
    handle: reviewLocalAccess,
  },
  { apiVersion: AUTHORIZATION, kind: "SelfSubjectAccessReview", handle: reviewAccess },
  { apiVersion: AUTHORIZATION, kind: "SelfSubjectRulesReview", handle: reviewRules },
  { apiVersion: AUTHORIZATION, kind: "SubjectAccessReview", handle: reviewSubjectAccess },
];
const TOKEN_REQUEST: Review = {
  apiVersion: AUTHENTICATION,
  kind: "TokenRequest",
  namespaced: true,
  handle: requestToken,
};

/** The API version and the discovery entry of each review. */
export const REVIEW_RESOURCES = REVIEWS.map(({ apiVersion, kind, namespaced = false }) => {
  const singularName = kind.toLowerCase();
  const entry = { name: `${singularName}s`, singularName, namespaced, kind, verbs: ["create"] };
  return [apiVersion, [entry]] as const;
});

/**
 * Serves a review, a token request or the OpenID Connect documents. Returns `undefined` for any
 * other request.
 */
export async function serveAccessApi(
  http: Context,
  options: KubernetesApiOptions,
  admitted: AdmittedRequest,
): Promise<object | undefined> {
  const { caller, attributes, client } = admitted;
  if ("path" in attributes) return findIssuerDocument(http, options);
  const review = findReview(http.path, attributes);
  if (review === undefined) return undefined;
  const { apiVersion, kind, namespaced = false, handle } = review;
  if (namespaced !== (attributes.namespace !== "")) throw createPathNotFoundError();
  if (http.method !== "POST") throw createMethodNotAllowedError();
  if (http.get("accept").includes(";as=") && !http.accepts("json"))
    throw new StatusError(406, "NotAcceptable", `a ${kind} is available only as application/json`);
  const type = getSchemaForKind(apiVersion, kind);
  const input = decodeObject(await readObjectBody({ http, client }, type), type).value;
  await catchUp(options, client.token);
  requireAccess(options, admitted);
  const spec = toObjectOrEmpty(input["spec"]);
  const result = await handle({ ...options, caller, client, attributes, spec });
  const creationTimestamp = formatTime(options.clock.wall());
  const metadata = { ...toObjectOrEmpty(input["metadata"]), creationTimestamp };
  http.status = 201;
  return { ...input, kind, apiVersion, metadata, ...result };
}

function findReview(path: string, attributes: ResourceAttributes): Review | undefined {
  const { resource, subresource, name } = attributes;
  if (resource === "serviceaccounts" && subresource === "token" && path.startsWith("/api/v1/"))
    return TOKEN_REQUEST;
  if (name !== "") return undefined;
  return REVIEWS.find(
    ({ apiVersion, kind }) =>
      path.startsWith(`/apis/${apiVersion}/`) && resource === `${kind.toLowerCase()}s`,
  );
}

/** Returns a document with which other programs can verify tokens without a review. */
function findIssuerDocument(
  http: Context,
  { authority }: KubernetesApiOptions,
): object | undefined {
  const path = http.method === "GET" ? http.path.replace(/\/$/, "") : "";
  if (path === JWKS_PATH) return { keys: authority.key ? [authority.key.publicJwk] : [] };
  if (path !== "/.well-known/openid-configuration") return undefined;
  return {
    issuer: TOKEN_ISSUER,
    jwks_uri: `https://${http.host}${JWKS_PATH}`,
    response_types_supported: ["id_token"],
    subject_types_supported: ["public"],
    id_token_signing_alg_values_supported: ["ES256"],
  };
}

function reviewToken({ authority, getAdminToken, spec }: ReviewRequest): object {
  const { token, audiences = [API_AUDIENCE] } = spec;
  if (typeof token !== "string")
    throw createBadRequestError("token is required for TokenReview in authentication");
  const wanted = toArrayOrEmpty(audiences).map(String);
  // The administrator's token and ACL tokens are valid only for the API itself.
  const caller = wanted.includes(API_AUDIENCE) && authority.authenticate(token, getAdminToken());
  if (caller && caller.acl !== undefined)
    return { status: { authenticated: true, user: caller.user, audiences: [API_AUDIENCE] } };
  const result = authority.reviewToken(token, wanted);
  const status =
    typeof result === "string" ? { user: {}, error: result } : { authenticated: true, ...result };
  return { status };
}

function reviewAccess({ authority, caller, spec }: ReviewRequest): object {
  const { isAllowed, reason } = authority.authorize(caller, parseAttributes(spec));
  return { status: { allowed: isAllowed, ...(reason && { reason }) } };
}

function reviewSubjectAccess(request: ReviewRequest): object {
  const { user = "", groups } = request.spec;
  if (user === "" && groups === undefined)
    throw createBadRequestError("spec.user: at least one of user or group must be specified");
  const subject = { username: String(user), groups: toArrayOrEmpty(groups).map(String) };
  return reviewAccess({ ...request, caller: { user: subject } });
}

function reviewLocalAccess(request: ReviewRequest): object {
  const { spec, attributes } = request;
  if (getNestedField(spec, "resourceAttributes.namespace") !== attributes.namespace)
    throw createBadRequestError("spec.resourceAttributes.namespace must match the URL's namespace");
  return reviewSubjectAccess(request);
}

function reviewRules({ authority, caller, spec: { namespace } }: ReviewRequest): object {
  if (typeof namespace !== "string") throw createBadRequestError("no namespace on request");
  const rules = authority.listRules(caller, namespace);
  return {
    status: {
      resourceRules: rules.filter(({ resources }) => resources !== undefined),
      nonResourceRules: rules.filter(({ nonResourceURLs }) => nonResourceURLs !== undefined),
      incomplete: false,
    },
  };
}

function parseAttributes(spec: UnstructuredObject): AccessAttributes {
  const { resourceAttributes, nonResourceAttributes } = spec;
  if ((resourceAttributes === undefined) === (nonResourceAttributes === undefined))
    throw createBadRequestError(
      "exactly one of spec.nonResourceAttributes or spec.resourceAttributes must be specified",
    );
  const fields = toObjectOrEmpty(resourceAttributes ?? nonResourceAttributes);
  const read = (name: string): string => String(fields[name] ?? "");
  if (resourceAttributes === undefined) return { verb: read("verb"), path: read("path") };
  return {
    verb: read("verb"),
    group: read("group"),
    resource: read("resource"),
    subresource: read("subresource"),
    namespace: read("namespace"),
    name: read("name"),
  };
}
