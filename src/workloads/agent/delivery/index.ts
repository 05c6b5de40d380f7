export { DeliveredFileStore, isDeliveryVolume } from "./file-store.ts";
export { DeliveredImageStore } from "./image-store.ts";
export { DeliveryReceiver } from "./receiver.ts";
export { DeliverySender } from "./sender.ts";
export { fetchSpareCopies } from "./spare-copies.ts";
export { DeliverySweeper } from "./sweeper.ts";
