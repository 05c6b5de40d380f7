/** Names of what can be watched beside keys; a writer changes what a reader watches. */
export const TOPIC = {
  nodes: "nodes",
  /** The row of a node, and its services. */
  node: (folded: string): string => `node ${folded}`,
  services: "services",
  /** Names of services, and tags of their instances. */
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
  /** A generic table. */
  objects: (table: string): string => `table ${table}`,
  /** When access control got its last management token of the old kind: the first one, above all. */
  aclBootstrap: "bootstrap of access control",
  /** What a node of the orchestrator has to run. Joined, which gives a flat string: it is a key of a tree, and is looked up with each task. */
  assignments: (nodeId: string): string => ["assignments of ", nodeId].join(""),
  /** Networks that containers can be attached to by hand. */
  attachable: "attachable networks",
  /** A network of the orchestrator, and who is on it. */
  network: (id: string): string => `network ${id}`,
  /** How the orchestrator's nodes reach each other. */
  nodePlaces: "places of nodes",
} as const;
