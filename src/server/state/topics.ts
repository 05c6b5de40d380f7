/**
 * Watchable topics for everything other than KV keys. Writers notify the topics that readers watch.
 */
export const WATCH_TOPICS = {
  /** The change log's `progressIndex`. */
  changeLog: "change log",
  nodes: "nodes",
  /** A node and its services. */
  node: (folded: string): string => `node ${folded}`,
  services: "services",
  /** Service names and instance tags. */
  serviceNames: "names of services",
  /** Instances of a service, their nodes and checks. */
  service: (folded: string): string => `service ${folded}`,
  /** Instances of a service and their nodes. */
  instances: (folded: string): string => `instances ${folded}`,
  /** Instances of all services, their nodes and checks. */
  allInstances: "instances",
  connect: (folded: string): string => `connect ${folded}`,
  checks: "checks",
  checksOfNode: (folded: string): string => `checks of node ${folded}`,
  checksOfService: (folded: string): string => `checks of service ${folded}`,
  checksInState: (status: string): string => `checks in state ${status}`,
  sessions: "sessions",
  session: (id: string): string => `session ${id}`,
  sessionsOfNode: (folded: string): string => `sessions of node ${folded}`,
  queries: "queries",
  coordinates: "coordinates",
  coordinatesOfNode: (folded: string): string => `coordinates of node ${folded}`,
  autopilot: "autopilot",
  /** An object table. */
  objects: (table: string): string => `table ${table}`,
  /**
   * Notified when a management token of the legacy type is created, which normally happens during
   * ACL bootstrap.
   */
  aclBootstrap: "bootstrap of access control",
  /**
   * The topic for a swarm node's assignments. Uses `join` because it produces a flat V8 string,
   * which speeds up the tree lookup that is done for every task.
   */
  assignments: (nodeId: string): string => ["assignments of ", nodeId].join(""),
  /** Networks that standalone containers can attach to. */
  attachable: "attachable networks",
  /** A swarm network and its members. */
  network: (id: string): string => `network ${id}`,
  /** The addresses and tunnel keys of swarm nodes. */
  nodePlaces: "places of nodes",
  /** The Kubernetes objects of one kind. */
  resources: (kind: string): string => `resources ${kind}`,
} as const;
