/**
 * The Compose project or Kubernetes object that created an object. Objects without an owner are
 * managed through the Docker API.
 */
export interface ObjectOwner {
  readonly FrontEnd: "compose" | "kubernetes";
  /** The kind of the owning object, such as `Deployment` or `project`. */
  readonly Kind: string;
  readonly Name: string;
  /** Distinguishes the owner from an earlier object with the same name. */
  readonly Uid?: string;
}

/** Fields that group an object with others and record which front end manages it. */
export interface OwnershipMetadata {
  /** A Kubernetes namespace or a Compose project. Names remain unique across namespaces. */
  readonly Namespace?: string;
  readonly Owner?: ObjectOwner;
}

export interface ServiceOwner {
  readonly FrontEnd: ObjectOwner["FrontEnd"] | "docker";
  readonly Kind: string;
  readonly Name: string;
  readonly Namespace: string;
}
