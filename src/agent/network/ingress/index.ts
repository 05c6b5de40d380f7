export { Ingress } from "./ingress.ts";
