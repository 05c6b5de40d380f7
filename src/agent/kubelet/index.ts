export { type Kubelet, startKubelet } from "./start.ts";
