export { HttpIngressProxy } from "./ingress.ts";
