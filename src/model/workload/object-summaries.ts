// The rows of `Workload.Summarize`, which are also the JSON of the web UI's lists.
import type { Explanation } from "../explanations.ts";
import type { Kind } from "../kubernetes/index.ts";
import type { RouteOptions } from "./network/route-options.ts";
import type { ServiceOwner } from "./ownership.ts";

export type ObjectSummary = SharedObjectSummary | RouteSummary | KindSummary;

/** A truncated list of names, with the total count. */
export interface NameSample {
  readonly Names: readonly string[];
  readonly Total: number;
}

/** A secret, config or network, without its data. */
export interface SharedObjectSummary {
  readonly Type: "secrets" | "configs" | "networks";
  readonly ID: string;
  readonly Name: string;
  readonly Owner: ServiceOwner;
  /** Unix time in milliseconds. */
  readonly CreatedAt: number;
  readonly Services: NameSample;
  /** The hosts whose routes use a secret, or the standalone containers on a network. */
  readonly OtherUsers: NameSample;
  readonly Network?: {
    readonly Driver: string;
    readonly Subnets: readonly string[];
    readonly Attachable: boolean;
    readonly Internal: boolean;
    /** True for the networks of published ports and of pods. */
    readonly System: boolean;
  };
}

/** One HTTP rule or published port. */
export interface RouteSummary {
  readonly Type: "routes";
  readonly ID: string;
  /** The host name or the port number. `*` means any. */
  readonly Name: string;
  readonly Kind: "http" | "port" | "host-port";
  /** `HOST/PATH` or `PORT/PROTOCOL`. */
  readonly Address: string;
  readonly Owner: ServiceOwner;
  /** An endpoint is a Kubernetes Service, named `NAME.NAMESPACE`. */
  readonly Backend: {
    readonly Kind: "service" | "endpoint";
    readonly Name: string;
    readonly Port: number | string;
  };
  readonly BackendMissing: boolean;
  /** Why the backend cannot serve requests. */
  readonly BackendFault?: Explanation;
  readonly Options: RouteOptions;
  /** `Options.Closed` as a code with parameters. */
  readonly Closure?: Explanation;
  /** Set if another route takes the rule's requests. */
  readonly Conflict?: Explanation;
  readonly Certificate?: CertificateSummary;
  readonly CertificateProblems: readonly Explanation[];
  /** Set while ACME has yet to issue or renew the certificate. */
  readonly Order?: { readonly Attempts: number; readonly RetryAt: number };
  readonly Status: "critical" | "warning" | "passing";
}

/** The public facts of the certificate that a host serves. Times are Unix milliseconds. */
export interface CertificateSummary {
  readonly Issuer: string;
  readonly Names: string;
  readonly ExpiresAt: number;
  readonly CoversHost: boolean;
  /** A certificate comes either from a secret, or from ACME, which renews it. */
  readonly Secret?: string;
  readonly RenewAt?: number;
}

/** The number of Kubernetes objects of one kind in one namespace. */
export interface KindSummary {
  readonly Type: "kinds";
  /** The stored kind. For a custom resource, `Title` is the kind in its manifests. */
  readonly Name: Kind;
  readonly Title: string;
  readonly Namespace: string;
  readonly Count: number;
}
