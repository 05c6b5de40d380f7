export { type Kubelet, type KubeletOptions, startKubelet } from "./start.ts";
